package where

import (
	"regexp"
	"strings"

	"github.com/itchyny/gojq"
)

// A direct is a query with exactly one output, as a function. It knows only fields, constants, comparisons, logic and tests
// of strings. If ok is false, gojq must run the query, and will probably return an error.
type direct func(e *evaluator, input any) (output any, ok bool)

// directCondition returns a function whose output is true if the query has such an output, or nil.
func directCondition(q *gojq.Query) direct {
	if t := plainTerm(q); t != nil && isCall(t.Func, "select", 1) { // its output is the record, which is true
		q = t.Func.Args[0]
	}
	return directQuery(q)
}

// directQuery returns the function for a query, or nil if the query isn't simple enough.
func directQuery(q *gojq.Query) direct {
	switch {
	case q == nil || len(q.FuncDefs) > 0 || len(q.Patterns) > 0:
		return nil
	case q.Term != nil:
		return directTerm(q.Term)
	}
	left, right := directQuery(q.Left), directQuery(q.Right)
	switch {
	case left == nil || right == nil:
		return nil
	case q.Op == gojq.OpPipe:
		return pipe(left, right)
	case q.Op == gojq.OpAnd || q.Op == gojq.OpOr:
		return logic(left, right, q.Op == gojq.OpOr)
	}
	return comparison(left, right, q.Op)
}

func directTerm(t *gojq.Term) (f direct) {
	switch {
	case t.Type == gojq.TermTypeIdentity:
		f = func(_ *evaluator, v any) (any, bool) { return v, true }
	case t.Type == gojq.TermTypeIndex:
		f = directField(t.Index)
	case t.Type == gojq.TermTypeQuery:
		f = directQuery(t.Query)
	case t.Type == gojq.TermTypeNull:
		f = constant(nil)
	case t.Type == gojq.TermTypeTrue || t.Type == gojq.TermTypeFalse:
		f = constant(t.Type == gojq.TermTypeTrue)
	case t.Type == gojq.TermTypeNumber:
		f = constant(literalNumber(t.Number))
	case t.Type == gojq.TermTypeString && len(t.Str.Queries) == 0:
		f = constant(t.Str.Str)
	case t.Type == gojq.TermTypeFunc:
		f = directCall(t.Func)
	}
	for _, suffix := range t.SuffixList {
		if suffix.Index == nil {
			return nil
		}
		f = pipe(f, directField(suffix.Index))
	}
	return f
}

func directCall(f *gojq.Func) direct {
	if isCall(f, "not", 0) {
		return func(_ *evaluator, v any) (any, bool) { return !isTrue(v), true }
	}
	if len(f.Args) != 1 {
		return nil
	}
	t := plainTerm(f.Args[0])
	if t == nil || t.Type != gojq.TermTypeString || len(t.Str.Queries) > 0 {
		return nil
	}
	test := map[string]func(text, part string) bool{"startswith": strings.HasPrefix, "endswith": strings.HasSuffix, "contains": strings.Contains}[f.Name]
	if pattern, err := regexp.Compile(t.Str.Str); f.Name == "test" && err == nil {
		test = func(text, _ string) bool { return pattern.MatchString(text) }
	}
	if test == nil {
		return nil
	}
	return func(_ *evaluator, v any) (any, bool) {
		text, ok := v.(string)
		return test(text, t.Str.Str), ok
	}
}

func constant(v any) direct { return func(*evaluator, any) (any, bool) { return v, true } }

func directField(index *gojq.Index) direct {
	name, ok := fieldName(index)
	if !ok {
		return nil
	}
	return func(_ *evaluator, v any) (any, bool) {
		switch object := v.(type) {
		case *lazyRecord:
			return object.get(name), true
		case *lazyObject:
			return object.get(name), true
		case map[string]any:
			return object[name], true
		}
		return nil, v == nil
	}
}

func pipe(first, second direct) direct {
	if first == nil || second == nil {
		return nil
	}
	return func(e *evaluator, v any) (any, bool) {
		if v, ok := first(e, v); ok {
			return second(e, v)
		}
		return nil, false
	}
}

// logic returns "or" if true is decisive, and otherwise "and".
func logic(left, right direct, decisive bool) direct {
	return func(e *evaluator, v any) (any, bool) {
		output, ok := left(e, v)
		if ok && isTrue(output) != decisive {
			output, ok = right(e, v)
		}
		return isTrue(output), ok
	}
}

func comparison(left, right direct, op gojq.Operator) direct {
	rel, ok := relationOf(op)
	if !ok {
		return nil
	}
	return func(e *evaluator, v any) (any, bool) {
		r, ok := right(e, v) // as in gojq, so that both give the same warnings
		if !ok {
			return nil, false
		}
		l, ok := left(e, v)
		return ok && e.holds(rel, built(l), built(r)), ok
	}
}
