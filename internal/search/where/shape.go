package where

import (
	"slices"
	"strings"

	"github.com/itchyny/gojq"
)

// A shape says which parts of a value an expression can see. An object needs only the fields of its shape, unless the shape
// is whole. A value of any other type is always complete.
//
// The nil shape stands for a value that is complete anyway, such as a result of a function. Its methods do nothing.
type shape struct {
	name    string
	fields  []*shape
	isWhole bool
	// object is used again for each record. Only the shapes of an input have it.
	object map[string]any
}

// field returns the shape of a field, and adds it if it is new.
func (s *shape) field(name string) *shape {
	if s == nil {
		return nil
	}
	for _, f := range s.fields {
		if f.name == name {
			return f
		}
	}
	s.fields = append(s.fields, &shape{name: name})
	return s.fields[len(s.fields)-1]
}

func (s *shape) needWhole() {
	if s != nil {
		s.isWhole = true
	}
}

// seesMoreThan reports whether an expression can see other parts of a value than one field.
func (s *shape) seesMoreThan(field string) bool {
	return s == nil || s.isWhole || slices.ContainsFunc(s.fields, func(f *shape) bool { return f.name != field })
}

// need notes that the outputs of some queries must be complete. The queries may be nil.
func (s *shape) need(queries ...*gojq.Query) {
	for _, q := range queries {
		if q != nil {
			s.follow(q).needWhole()
		}
	}
}

// follow notes what a query can see of an input with this shape, and returns the shape of its outputs. Where it doesn't know
// a construct, the whole input is needed.
func (s *shape) follow(q *gojq.Query) *shape {
	switch {
	case len(q.FuncDefs) > 0: // they may replace the functions that followCall knows
		s.needWhole()
	case q.Term != nil:
		return s.followTerm(q.Term)
	case q.Op == gojq.OpPipe && len(q.Patterns) == 0:
		return s.follow(q.Left).follow(q.Right)
	case q.Op == gojq.OpPipe && len(q.Patterns) == 1 && q.Patterns[0].Name != "": // LEFT as $name | RIGHT
		s.need(q.Left)
		return s.follow(q.Right)
	case (q.Op == gojq.OpEq || q.Op == gojq.OpNe) && isNull(q.Right):
		s.follow(q.Left)
	case q.Op >= gojq.OpComma && q.Op <= gojq.OpAlt: // arithmetic, comparisons and logic
		s.need(q.Left, q.Right)
	default:
		s.needWhole()
	}
	return nil
}

func (s *shape) followTerm(t *gojq.Term) (out *shape) {
	switch t.Type {
	case gojq.TermTypeNull, gojq.TermTypeTrue, gojq.TermTypeFalse, gojq.TermTypeNumber:
	case gojq.TermTypeIdentity:
		out = s
	case gojq.TermTypeIndex:
		out = s.followIndex(s, t.Index)
	case gojq.TermTypeFunc:
		out = s.followCall(t.Func)
	case gojq.TermTypeQuery:
		out = s.follow(t.Query)
	case gojq.TermTypeString:
		s.need(t.Str.Queries...)
	case gojq.TermTypeArray:
		s.need(t.Array.Query)
	case gojq.TermTypeUnary:
		s.followTerm(t.Unary.Term).needWhole()
	case gojq.TermTypeTry:
		s.need(t.Try.Body)
	case gojq.TermTypeIf:
		s.need(t.If.Cond, t.If.Then, t.If.Else)
		for _, branch := range t.If.Elif {
			s.need(branch.Cond, branch.Then)
		}
		if t.If.Else == nil {
			out = s
		}
	default:
		s.needWhole()
	}
	for _, suffix := range t.SuffixList {
		if suffix.Index != nil {
			out = s.followIndex(out, suffix.Index)
		} else if suffix.Iter {
			out.needWhole()
			out = nil
		}
	}
	return out
}

// followIndex returns the shape of an element of a value. The queries in the brackets get the input of the term, which is s.
func (s *shape) followIndex(of *shape, index *gojq.Index) *shape {
	if name, ok := fieldName(index); ok {
		return of.field(name)
	}
	if s.need(index.Start, index.End); index.Str != nil {
		s.need(index.Str.Queries...)
	}
	of.needWhole()
	return nil
}

func (s *shape) followCall(f *gojq.Func) *shape {
	switch {
	case isCall(f, "select", 1):
		s.need(f.Args[0])
		return s
	case isCall(f, "any", 2), isCall(f, "all", 2), isCall(f, "isempty", 1), isCall(f, "first", 1):
		s.need(f.Args[0]) // a second argument gets the outputs of the first
	case isCall(f, "now", 0), isCall(f, "empty", 0), strings.HasPrefix(f.Name, "$"):
	default:
		s.needWhole()
	}
	return nil
}

func isNull(q *gojq.Query) bool {
	t := plainTerm(q)
	return t != nil && t.Type == gojq.TermTypeNull
}

func isCall(f *gojq.Func, name string, arguments int) bool {
	return f != nil && f.Name == name && len(f.Args) == arguments
}

// fieldName returns the name in .name, ."name" or .["name"].
func fieldName(index *gojq.Index) (name string, ok bool) {
	text := index.Str
	if t := plainTerm(index.Start); t != nil && t.Type == gojq.TermTypeString && !index.IsSlice {
		text = t.Str
	}
	if text != nil {
		return text.Str, len(text.Queries) == 0
	}
	return index.Name, index.Name != ""
}

// plainTerm returns the term of a query that has nothing else, or nil.
func plainTerm(q *gojq.Query) *gojq.Term {
	if q == nil || len(q.FuncDefs) > 0 || q.Term == nil || len(q.Term.SuffixList) > 0 {
		return nil
	}
	return q.Term
}
