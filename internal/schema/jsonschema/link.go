package jsonschema

import (
	"errors"
	"net/url"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"klogfs/internal/schema"
)

// Linked is a valid schema, whose references can be followed.
type Linked struct {
	Root Place

	compiler *library.Compiler
	loader   loader
	// documents has the JSON by its address.
	documents map[string]any
}

// A Place is a subschema. Address is a URL with a JSON pointer.
type Place struct {
	Address string
	Draft   int
	JSON    any
}

// Link returns an error if a schema is invalid. It only parses patterns: a short one can compile to megabytes.
func Link(s *schema.Schema) (_ *Linked, err error) {
	defer recoverTo(&err)
	l := &Linked{compiler: library.NewCompiler(), loader: loader{s}, documents: map[string]any{}}
	l.compiler.DefaultDraft(library.Draft7)
	l.compiler.UseLoader(l.loader)
	l.compiler.UseRegexpEngine(func(source string) (library.Regexp, error) {
		_, err := syntax.Parse(translate(source, linear).text, syntax.Perl)
		if err != nil {
			_, err = compileBacktracking(source)
		}
		return regexp.MustCompile(""), err
	})
	root, err := l.compiler.Compile(base)
	if err != nil {
		return nil, errors.New(oneLine(err.Error()))
	}
	l.Root, err = l.placeOf(root)
	return l, err
}

// Targets returns the subschemas that $ref, $dynamicRef and $recursiveRef name at a place. It ignores the dynamic scope.
func (l *Linked) Targets(from Place) (targets []Place, err error) {
	keywords, _ := from.JSON.(map[string]any)
	if keywords["$ref"] == nil && keywords["$dynamicRef"] == nil && keywords["$recursiveRef"] == nil {
		return nil, nil
	}
	defer recoverTo(&err)
	s, err := l.compiler.Compile(from.Address)
	if err != nil {
		return nil, errors.New(oneLine(err.Error()))
	}
	all := []*library.Schema{s.Ref, s.RecursiveRef}
	if s.DynamicRef != nil {
		all = append(all, s.DynamicRef.Ref)
	}
	for _, target := range all {
		if target == nil {
			continue
		}
		p, err := l.placeOf(target)
		if err != nil {
			return nil, err
		}
		targets = append(targets, p)
	}
	return targets, nil
}

var (
	escaper   = strings.NewReplacer("~", "~0", "/", "~1")
	unescaper = strings.NewReplacer("~1", "/", "~0", "~")
)

func (l *Linked) placeOf(s *library.Schema) (_ Place, err error) {
	address, pointer, _ := strings.Cut(s.Location, "#")
	if l.documents[address] == nil {
		l.documents[address], err = l.loader.Load(address)
	}
	if err != nil {
		return Place{}, err
	}
	pointer, err = url.PathUnescape(pointer)
	p := Place{Address: address + "#", Draft: s.DraftVersion, JSON: l.documents[address]}
	for _, step := range strings.Split(pointer, "/")[1:] {
		p = p.Child(unescaper.Replace(step))
	}
	return p, err
}

// Child returns the place of a member, or of an element with a number. It must exist.
func (p Place) Child(step string) Place {
	p.Address += "/" + url.PathEscape(escaper.Replace(step))
	if elements, isList := p.JSON.([]any); isList {
		i, _ := strconv.Atoi(step)
		p.JSON = elements[i]
	} else {
		p.JSON = p.JSON.(map[string]any)[step]
	}
	return p
}

// Path returns the address for a message.
func (p Place) Path() string {
	path, _ := url.PathUnescape(strings.TrimPrefix(p.Address, base)) // Child has escaped it
	return path
}
