package where

import (
	"encoding/json"
	"reflect"

	"github.com/itchyny/gojq"
)

// operatorNames has the functions that replace operators. gojq lets a query replace its functions, but not its operators.
var operatorNames = [...]string{
	gojq.OpAdd: "_where_add", gojq.OpSub: "_where_subtract", gojq.OpMul: "_where_multiply", gojq.OpDiv: "_where_divide", gojq.OpMod: "_where_modulo",
	gojq.OpEq: "_where_eq", gojq.OpNe: "_where_ne", gojq.OpLt: "_where_lt", gojq.OpLe: "_where_le", gojq.OpGt: "_where_gt", gojq.OpGe: "_where_ge",
}

// updateOperators has the arithmetic of operators such as +=.
var updateOperators = [...]gojq.Operator{
	gojq.OpUpdateAdd: gojq.OpAdd, gojq.OpUpdateSub: gojq.OpSub, gojq.OpUpdateMul: gojq.OpMul, gojq.OpUpdateDiv: gojq.OpDiv, gojq.OpUpdateMod: gojq.OpMod,
}

// rewrite changes a query so that it calls the functions of an evaluator.
func rewrite(q *gojq.Query) {
	eachNode(reflect.ValueOf(q), func(node any) {
		switch node := node.(type) {
		case *gojq.Query:
			rewriteAssignment(node)
			rewriteOperator(node)
		case *gojq.Term:
			rewriteTerm(node)
			rewriteIndexes(node)
		case *gojq.String:
			rewriteInterpolations(node)
		}
	})
}

// eachNode calls visit for each pointer in a syntax tree, children first. With reflection, it can't miss a construct.
func eachNode(v reflect.Value, visit func(any)) {
	switch k := v.Kind(); {
	case k == reflect.Pointer && !v.IsNil():
		eachNode(v.Elem(), visit)
		visit(v.Interface())
	case k == reflect.Struct:
		for i := range v.NumField() {
			eachNode(v.Field(i), visit)
		}
	case k == reflect.Slice:
		for i := range v.Len() {
			eachNode(v.Index(i), visit)
		}
	}
}

func rewriteOperator(q *gojq.Query) {
	if int(q.Op) < len(operatorNames) && operatorNames[q.Op] != "" {
		*q = gojq.Query{FuncDefs: q.FuncDefs, Term: call(operatorNames[q.Op], q.Left, q.Right).Term}
	}
}

func rewriteAssignment(q *gojq.Query) {
	isUpdate := int(q.Op) < len(updateOperators) && updateOperators[q.Op] != 0
	isAssignment := isUpdate || q.Op == gojq.OpAssign || q.Op == gojq.OpModify || q.Op == gojq.OpUpdateAlt
	if isAssignment && directQuery(q.Left) == nil { // a direct one has only names in its path
		q.Left = call("_where_assigned", q.Left)
	}
	if !isUpdate {
		return
	}
	// LEFT += RIGHT becomes RIGHT as $x | LEFT |= . + $x.
	const operand = "$_where_operand"
	identity := &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeIdentity}}
	update := &gojq.Query{Left: q.Left, Op: gojq.OpModify, Right: call(operatorNames[updateOperators[q.Op]], identity, call(operand))}
	rewritten := bound(q.Right, operand, update)
	rewritten.FuncDefs = q.FuncDefs
	*q = *rewritten
}

func rewriteTerm(t *gojq.Term) {
	switch {
	case t.Type == gojq.TermTypeNumber:
		if _, isLong := literalNumber(t.Number).(json.Number); isLong {
			digits := &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeString, Str: &gojq.String{Str: t.Number}}}
			*t = parenthesized(call("_where_literal", digits), t.SuffixList)
		}
	case t.Type == gojq.TermTypeUnary && t.Unary.Op == gojq.OpSub && t.Unary.Term.Type != gojq.TermTypeNumber:
		negative := piped(&gojq.Query{Term: t.Unary.Term}, call("_where_negate"))
		*t = parenthesized(negative, t.SuffixList)
	case t.Type == gojq.TermTypeFormat:
		format := &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeFormat, Format: t.Format}}
		*t = parenthesized(piped(filterBefore(t.Format), format), t.SuffixList)
	}
}

func rewriteInterpolations(s *gojq.String) {
	for _, part := range s.Queries {
		if part.Term.Str == nil {
			*part.Term = parenthesized(piped(part.Term.Query, filterBefore(s.Format)), nil)
		}
	}
}

// filterBefore returns the filter for the input of a format such as @base64. Unlike a function, a format can't get a wrapper.
func filterBefore(format string) *gojq.Query {
	if format == "" || format == "@text" {
		return call("_where_ordinary")
	}
	return call("_where_checked")
}

func call(name string, arguments ...*gojq.Query) *gojq.Query {
	return &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeFunc, Func: &gojq.Func{Name: name, Args: arguments}}}
}

func piped(first, second *gojq.Query) *gojq.Query {
	return &gojq.Query{Left: first, Op: gojq.OpPipe, Right: second}
}
