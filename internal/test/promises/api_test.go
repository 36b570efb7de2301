package promises

import (
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestGoAPI holds the exported API of the public packages.
func TestGoAPI(t *testing.T) {
	const list = "api.txt"
	loaded := loadPackages(t)
	var public []*types.Package
	for _, path := range loaded.public {
		pkg, err := loaded.Import(path)
		check(t, err)
		public = append(public, pkg)
	}
	hold(t, list, describeAPI(public, readList(t, filepath.Join(dataDir(t), list))))
}

// formatVersions are the constants whose values may change. TestEveryFormatVersionHasArchives watches them.
var formatVersions = []string{"MarkerVersion", "MirrorVersion"}

// api describes packages as their users see them.
//
// Users don't see where a type is declared, so the description doesn't say it. Instead, each type of the module gets
// one name. That is the name under which the saved list describes it, as long as this still leads to the type. A type
// that users can reach but not name is named after a place that has it: {fs.Options.Remote#1} is the first type in that field.
type api struct {
	facts facts
	names map[*types.TypeName]string
	// pending has the types that have a name, but no description yet.
	pending []*types.Named
	// allowed reports whether a type may get a name.
	allowed func(name string) bool
}

// describeAPI returns the facts about some packages, with the names of types that saved uses.
func describeAPI(public []*types.Package, saved facts) facts {
	described := map[string]bool{}
	for line := range saved {
		if words := strings.Fields(line); len(words) > 1 && words[1] == "type" {
			described[words[0]] = true
		}
	}
	// The first pass only hands out the saved names.
	a := &api{facts: facts{}, names: map[*types.TypeName]string{}, allowed: func(name string) bool { return described[name] }}
	a.describe(public)
	a.facts, a.allowed = facts{}, func(string) bool { return true }
	for declared := range a.names {
		a.pending = append(a.pending, declared.Type().(*types.Named))
	}
	slices.SortFunc(a.pending, func(x, y *types.Named) int { return strings.Compare(a.names[x.Obj()], a.names[y.Obj()]) })
	a.describe(public)
	return a.facts
}

func (a *api) describe(public []*types.Package) {
	var exported []types.Object
	for _, pkg := range public {
		a.facts.add("%s package %s", shortPath(pkg), pkg.Name())
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				exported = append(exported, object)
			}
		}
	}
	for _, aliases := range []bool{false, true} { // a new type is named after its declaration, if that is public
		for _, object := range exported {
			if name, ok := object.(*types.TypeName); ok && name.IsAlias() == aliases && denoted(name) != nil {
				a.name(denoted(name), qualified(name))
			}
		}
	}
	for _, object := range exported {
		a.describeObject(object)
	}
	for ; len(a.pending) > 0; a.pending = a.pending[1:] {
		a.describeType(a.pending[0])
	}
}

func shortPath(pkg *types.Package) string { return strings.TrimPrefix(pkg.Path(), module+"/") }

func qualified(object types.Object) string { return shortPath(object.Pkg()) + "." + object.Name() }

// denoted returns the type of the module that a declaration or an alias stands for. It returns nil for other types, and for
// an alias that chooses type arguments.
func denoted(name *types.TypeName) *types.Named {
	named, ok := types.Unalias(name.Type()).(*types.Named)
	if !ok || named.Obj().Pkg() == nil || !isOwn(named.Obj().Pkg().Path()) {
		return nil
	}
	for i := range named.TypeArgs().Len() {
		if param, ok := named.TypeArgs().At(i).(*types.TypeParam); !ok || param.Index() != i {
			return nil
		}
	}
	return named.Origin()
}

// name returns the name of a type of the module. If it has none yet, it gets the proposed one.
func (a *api) name(t *types.Named, proposed string) string {
	if a.names[t.Obj()] == "" && a.allowed(proposed) {
		a.names[t.Obj()] = proposed
		a.pending = append(a.pending, t.Origin())
	}
	return a.names[t.Obj()]
}

// isPublic reports whether users can name a type of the module.
func (a *api) isPublic(t *types.Named) bool {
	name := a.names[t.Obj()]
	return name != "" && !strings.HasPrefix(name, "{")
}

func (a *api) describeObject(object types.Object) {
	name := qualified(object)
	p := a.printer(name)
	switch object := object.(type) {
	case *types.Const:
		value := " = " + object.Val().ExactString()
		if slices.Contains(formatVersions, object.Name()) {
			value = ""
		}
		a.facts.add("%s const %s%s", name, p.text(object.Type()), value)
	case *types.Var:
		a.facts.add("%s var %s", name, p.text(object.Type()))
	case *types.Func:
		p.function = true
		a.facts.add("%s func%s%s", name, p.typeParams(object.Signature().TypeParams()), p.signature(object.Signature()))
	case *types.TypeName:
		if t := denoted(object); t == nil || a.names[t.Obj()] != name {
			a.facts.add("%s = %s", name, p.text(object.Type()))
		}
	}
}

func (a *api) describeType(t *types.Named) {
	name := a.names[t.Obj()]
	p, kind := a.printer(name), ""
	switch u := t.Underlying().(type) {
	case *types.Struct:
		kind = "struct"
		a.describeFields(name, t)
	case *types.Interface:
		kind = "interface"
		if !u.IsMethodSet() {
			kind = p.text(u)
		}
		a.describeImplementation(name, u)
	default:
		kind = p.text(u)
	}
	a.facts.add("%s type %s", name, strings.TrimSpace(p.typeParams(t.TypeParams())+" "+kind))
	if types.Comparable(t) {
		a.facts.add("%s is comparable", name)
	}
	// A method of T is one of *T, too. So a receiver may change from *T to T, but not back.
	for _, receiver := range []types.Type{t, types.NewPointer(t)} {
		kind := map[bool]string{true: "method", false: "pointer method"}[receiver == t]
		for selection := range types.NewMethodSet(receiver).Methods() {
			if method := selection.Obj(); method.Exported() {
				member := name + "." + method.Name()
				a.facts.add("%s %s%s", member, kind, a.printer(member).signature(selection.Type().(*types.Signature)))
			}
		}
	}
}

// describeImplementation adds a fact that changes if an interface gains a method, unless users can't implement it.
func (a *api) describeImplementation(name string, t *types.Interface) {
	var methods []string
	for method := range t.Methods() {
		if !method.Exported() {
			return
		}
		methods = append(methods, method.Name())
	}
	a.facts.add("%s is implemented by {%s}", name, strings.Join(methods, ", "))
}

func (a *api) describeFields(name string, t *types.Named) {
	for _, candidate := range fieldNames(t, map[types.Type]bool{}) {
		object, index, _ := types.LookupFieldOrMethod(t, true, nil, candidate)
		if field, ok := object.(*types.Var); ok {
			kind := "field"
			if len(index) > 1 {
				kind = "promoted field" // which a composite literal can't set
			}
			member := name + "." + candidate
			a.facts.add("%s %s %s", member, kind, a.printer(member).text(field.Type()))
		}
	}
}

// fieldNames returns the exported names of the fields of a struct and of all that it embeds.
func fieldNames(t types.Type, seen map[types.Type]bool) []string {
	s, ok := pointee(t).Underlying().(*types.Struct)
	if !ok || seen[s] {
		return nil
	}
	seen[s] = true
	var names []string
	for field := range s.Fields() {
		if field.Exported() {
			names = append(names, field.Name())
		}
		if field.Embedded() {
			names = append(names, fieldNames(field.Type(), seen)...)
		}
	}
	return names
}

// pointee returns what t points to, or t if it is no pointer.
func pointee(t types.Type) types.Type {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		return pointer.Elem()
	}
	return t
}
