package promises

import (
	"fmt"
	"go/types"
	"strings"
)

// printer prints the types in one declaration. Unlike types.TypeString, it leaves out what may change: the names
// of parameters, aliases, and the packages that declare the module's types.
type printer struct {
	api *api
	// place is the name of the declaration, and count how many types of the module were printed in it.
	place string
	count int
	// function is set for a function of a package, and inParams while its parameters are printed. A caller gets no
	// value from these, so their types promise nothing unless they have a public name.
	function, inParams bool
}

func (a *api) printer(place string) *printer {
	return &printer{api: a, place: strings.NewReplacer("{", "", "}", "").Replace(place)}
}

func (p *printer) text(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].Name() // byte is uint8
	case *types.Named:
		return p.named(t)
	case *types.TypeParam:
		return fmt.Sprint("T", t.Index())
	case *types.Pointer:
		return "*" + p.text(t.Elem())
	case *types.Slice:
		return "[]" + p.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), p.text(t.Elem()))
	case *types.Map:
		return "map[" + p.text(t.Key()) + "]" + p.text(t.Elem())
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + p.text(t.Elem())
	case *types.Signature:
		return "func" + p.signature(t)
	case *types.Struct:
		return "struct{" + join(t.NumFields(), "; ", func(i int) string { return t.Field(i).Name() + " " + p.text(t.Field(i).Type()) }) + "}"
	case *types.Interface:
		return p.literalInterface(t)
	case *types.Union:
		return join(t.Len(), " | ", func(i int) string {
			return map[bool]string{true: "~"}[t.Term(i).Tilde()] + p.text(t.Term(i).Type())
		})
	}
	panic(fmt.Sprintf("%s has a %T, which can't be printed", p.place, t))
}

func (p *printer) named(t *types.Named) string {
	name := t.Obj().Name()
	switch pkg := t.Obj().Pkg(); {
	case pkg == nil: // error or comparable
	case isOwn(pkg.Path()) && p.inParams && !p.api.isPublic(t):
		name = "{internal}"
	case isOwn(pkg.Path()):
		p.count++
		name = p.api.name(t, fmt.Sprintf("{%s#%d}", p.place, p.count))
	default:
		name = pkg.Path() + "." + name
	}
	if args := t.TypeArgs(); args.Len() > 0 {
		name += "[" + join(args.Len(), ", ", func(i int) string { return p.text(args.At(i)) }) + "]"
	}
	return name
}

func (p *printer) literalInterface(t *types.Interface) string {
	var parts []string
	for method := range t.Methods() {
		parts = append(parts, method.Name()+p.signature(method.Signature()))
	}
	if !t.IsMethodSet() {
		for embedded := range t.EmbeddedTypes() {
			parts = append(parts, p.text(embedded))
		}
	}
	return "interface{" + strings.Join(parts, "; ") + "}"
}

func (p *printer) signature(s *types.Signature) string {
	params, results := s.Params(), s.Results()
	outermost := p.function
	if outermost {
		p.function, p.inParams = false, true
	}
	text := "(" + join(params.Len(), ", ", func(i int) string {
		param := p.text(params.At(i).Type())
		if s.Variadic() && i == params.Len()-1 {
			return "..." + strings.TrimPrefix(param, "[]")
		}
		return param
	}) + ")"
	if outermost {
		p.inParams = false
	}
	list := join(results.Len(), ", ", func(i int) string { return p.text(results.At(i).Type()) })
	if results.Len() > 1 {
		list = "(" + list + ")"
	}
	return strings.TrimSpace(text + " " + list)
}

func (p *printer) typeParams(params *types.TypeParamList) string {
	if params.Len() == 0 {
		return ""
	}
	return "[" + join(params.Len(), ", ", func(i int) string { return p.text(params.At(i)) + " " + p.text(params.At(i).Constraint()) }) + "]"
}

func join(n int, separator string, part func(i int) string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = part(i)
	}
	return strings.Join(parts, separator)
}
