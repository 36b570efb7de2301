package where

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/itchyny/gojq"
)

// functions returns the functions that builtins.jq, the wrappers and a rewritten query call.
func (e *evaluator) functions() []gojq.CompilerOption {
	all := []gojq.CompilerOption{
		withInput("_where_is_made", func(v any) any { return e.isMade(v) }),
		withInput("_where_has_made", func(v any) any { return e.hasMade(v) }),
		withInput("_where_least", func(v any) any { return e.keepExtreme(v, true) }),
		withInput("_where_greatest", func(v any) any { return e.keepExtreme(v, false) }),
		withInput("_where_number", e.number),
		withInput("_where_seconds", e.seconds),
		withInput("_where_ordinary", e.ordinary),
		withInput("_where_checked", e.checkValue),
		withInput("_where_path", e.checkPath),
		withInput("_where_matrix", e.checkMatrix),
		withInput("_where_pieces", e.checkPieces),
		withInput("_where_replacement", e.checkReplacement),
		withArguments("_where_are_arrays", 1, func(v any, a []any) any { return isArray(a[0]) && isArray(v) }),
		withArguments("_where_joined", 1, func(v any, a []any) any { return e.checkJoin(v, a[0]) }),
		withArguments("_where_round", 1, func(v any, a []any) any { return e.round(a[0].(string), v) }),
		withArguments("_where_keys", 1, func(v any, a []any) any { return e.sortKeys(v, asArray(a[0])) }),
		withArguments("_where_literal", 1, func(_ any, a []any) any { return json.Number(a[0].(string)) }),
		withArguments("_where_contains", 1, func(v any, a []any) any { return e.contains(v, a[0], 0) }),
		withArguments("_where_bsearch", 1, func(v any, a []any) any { return e.bsearch(asArray(v), a[0]) }),
		withArguments("_where_indices", 2, func(v any, a []any) any { return e.indices(asArray(v), a[0], a[1].(int)) }),
	}
	for op, name := range operatorNames {
		if name != "" {
			all = append(all, withArguments(name, 2, e.operator(gojq.Operator(op))))
		}
	}
	return all
}

func withInput(name string, f func(any) any) gojq.CompilerOption {
	return withArguments(name, 0, func(v any, _ []any) any { return f(v) })
}

func withArguments(name string, count int, f func(any, []any) any) gojq.CompilerOption {
	return gojq.WithFunction(name, count, count, f)
}

func isArray(v any) bool {
	_, ok := v.([]any)
	return ok
}

func asArray(v any) []any {
	array, _ := v.([]any)
	return array
}

func (e *evaluator) operator(op gojq.Operator) func(any, []any) any {
	if rel, ok := relationOf(op); ok {
		return func(_ any, a []any) any { return e.holds(rel, a[0], a[1]) }
	}
	return func(_ any, a []any) any { return e.calculate(op, a[0], a[1]) }
}

func (e *evaluator) isMade(v any) bool { return e.made.kindOf(v) != ordinary }

// hasMade reports whether an element of an array or object is a made text.
func (e *evaluator) hasMade(v any) bool {
	object, _ := v.(map[string]any)
	for _, element := range object {
		if e.isMade(element) {
			return true
		}
	}
	return !e.made.isEmpty() && slices.ContainsFunc(asArray(v), e.isMade)
}

// ordinary returns a made text as an ordinary string. It checks other values, which are about to become one.
func (e *evaluator) ordinary(v any) any {
	if e.isMade(v) {
		text, _ := textOf(v)
		return strings.Clone(text)
	}
	return e.checkValue(v)
}
