package where

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/itchyny/gojq"
)

// A direct is a query with exactly one output, as a function. It knows only fields, constants, comparisons, logic and tests
// of strings. If ok is false, gojq must run the query, and will probably return an error.
type direct func(input any) (output any, ok bool)

// directCondition returns a function whose output is true if the query has such an output, or nil.
func (c *Condition) directCondition(q *gojq.Query) direct {
	if t := plainTerm(q); t != nil && isCall(t.Func, "select", 1) { // its output is the record, which is true
		q = t.Func.Args[0]
	}
	return c.directQuery(q)
}

// directQuery returns the function for a query, or nil if the query isn't simple enough.
func (c *Condition) directQuery(q *gojq.Query) direct {
	switch {
	case q == nil || len(q.FuncDefs) > 0 || len(q.Patterns) > 0:
		return nil
	case q.Term != nil:
		return c.directTerm(q.Term)
	}
	left, right := c.directQuery(q.Left), c.directQuery(q.Right)
	switch {
	case left == nil || right == nil:
		return nil
	case q.Op == gojq.OpPipe:
		return pipe(left, right)
	case q.Op == gojq.OpAnd || q.Op == gojq.OpOr:
		return logic(left, right, q.Op == gojq.OpOr)
	}
	return c.comparison(left, right, q.Op)
}

func (c *Condition) directTerm(t *gojq.Term) (f direct) {
	switch {
	case t.Type == gojq.TermTypeIdentity:
		f = func(v any) (any, bool) { return v, true }
	case t.Type == gojq.TermTypeIndex:
		f = directField(t.Index)
	case t.Type == gojq.TermTypeQuery:
		f = c.directQuery(t.Query)
	case t.Type == gojq.TermTypeNull:
		f = constant(nil)
	case t.Type == gojq.TermTypeTrue || t.Type == gojq.TermTypeFalse:
		f = constant(t.Type == gojq.TermTypeTrue)
	case t.Type == gojq.TermTypeNumber:
		f = constant(literalValue([]byte(t.Number)))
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
		return func(v any) (any, bool) { return !isTrue(v), true }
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
	return func(v any) (any, bool) {
		text, ok := v.(string)
		return test(text, t.Str.Str), ok
	}
}

func constant(v any) direct { return func(any) (any, bool) { return v, true } }

func directField(index *gojq.Index) direct {
	name, ok := fieldName(index)
	if !ok {
		return nil
	}
	return func(v any) (any, bool) {
		object, ok := v.(map[string]any)
		return object[name], ok || v == nil
	}
}

func pipe(first, second direct) direct {
	if first == nil || second == nil {
		return nil
	}
	return func(v any) (any, bool) {
		if v, ok := first(v); ok {
			return second(v)
		}
		return nil, false
	}
}

// logic returns "or" if true is decisive, and otherwise "and".
func logic(left, right direct, decisive bool) direct {
	return func(v any) (any, bool) {
		output, ok := left(v)
		if ok && isTrue(output) != decisive {
			output, ok = right(v)
		}
		return isTrue(output), ok
	}
}

func (c *Condition) comparison(left, right direct, op gojq.Operator) direct {
	less, equal, greater := op == gojq.OpLt || op == gojq.OpLe || op == gojq.OpNe,
		op == gojq.OpEq || op == gojq.OpLe || op == gojq.OpGe,
		op == gojq.OpGt || op == gojq.OpGe || op == gojq.OpNe
	if !less && !equal && !greater {
		return nil
	}
	return func(v any) (any, bool) {
		l, leftOK := left(v)
		r, rightOK := right(v)
		if isNumberInString(l, r) || isNumberInString(r, l) {
			c.isMixed.Store(true)
		}
		order := gojq.Compare(l, r)
		return order < 0 && less || order == 0 && equal || order > 0 && greater, leftOK && rightOK
	}
}

// isNumberInString reports whether a is a string with a number, and b a number.
func isNumberInString(a, b any) bool {
	text, ok := a.(string)
	if !ok || gojq.TypeOf(b) != "number" {
		return false
	}
	_, err := strconv.ParseFloat(text, 64)
	return err == nil
}
