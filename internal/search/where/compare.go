package where

import (
	"cmp"
	"maps"
	"slices"

	"github.com/itchyny/gojq"
)

// An order is -1, 0 or 1. With NaN, it is unordered or its negative: NaN is sorted first, but is neither less nor greater.
const unordered = 2

// A relation is an operator such as <=. It says for which orders that is true.
type relation struct{ less, equal, greater bool }

var relations = [...]relation{
	gojq.OpEq: {equal: true},
	gojq.OpNe: {less: true, greater: true},
	gojq.OpLt: {less: true},
	gojq.OpLe: {less: true, equal: true},
	gojq.OpGt: {greater: true},
	gojq.OpGe: {greater: true, equal: true},
}

func relationOf(op gojq.Operator) (relation, bool) {
	if int(op) >= len(relations) {
		return relation{}, false
	}
	return relations[op], relations[op] != relation{}
}

// holds reports whether a relation holds between two values.
func (e *evaluator) holds(rel relation, l, r any) bool {
	needsOrder := rel.less != rel.greater
	if order, ok := compareSmallIntegers(l, r); ok {
		return rel.has(order)
	}
	if needsOrder {
		if order, ok := compareZonedTimes(l, r); ok {
			return rel.has(order)
		}
	}
	holds := rel.has(e.compare(l, r, comparing{needsOrder: needsOrder}))
	if needsOrder {
		e.checkOrder(l, r, holds)
	}
	return holds
}

// compareSmallIntegers is a short cut for the most common values. One is too small for a time, so no unit is doubtful.
func compareSmallIntegers(l, r any) (order int, ok bool) {
	left, isLeft := l.(int)
	right, isRight := r.(int)
	return cmp.Compare(left, right), isLeft && isRight && min(left, right) < 1e9
}

func (rel relation) has(order int) bool {
	switch order {
	case -1:
		return rel.less
	case 0:
		return rel.equal
	case 1:
		return rel.greater
	}
	return rel.less && rel.greater
}

func (e *evaluator) equal(l, r any) bool { return e.compare(l, r, comparing{}) == 0 }

func (e *evaluator) order(l, r any) int { return e.compare(l, r, comparing{needsOrder: true}) }

// comparing is the state of a comparison.
type comparing struct {
	// needsOrder is false if only equality matters. Any text can be told from a time, but not all have an order with it.
	needsOrder bool
	depth      int
}

// compare is like gojq.Compare, but it compares made texts by their meaning, and warns of values that have no common meaning.
func (e *evaluator) compare(l, r any, c comparing) int {
	if !e.made.isEmpty() {
		order, ok := e.compareMeanings(l, r, c)
		if ok {
			return order
		}
	}
	switch left := l.(type) {
	case nil, bool:
	case string:
		if isNumber(r) {
			e.warnOfString(l, r)
		}
	case []any:
		if right, ok := r.([]any); ok {
			return e.compareArrays(left, right, c)
		}
	case map[string]any:
		if right, ok := r.(map[string]any); ok {
			return e.compareObjects(left, right, c)
		}
	default:
		if isString(r) {
			e.warnOfString(l, r)
		}
	}
	return gojq.Compare(l, r)
}

// compareMeanings returns false unless one value is a made text or NaN, and the other one can be read as the same kind.
func (e *evaluator) compareMeanings(l, r any, c comparing) (order int, ok bool) {
	if isNaN(l) && isNumber(r) || isNaN(r) && isNumber(l) { // it comes from a made text, and jq would take it for the least number
		return compareNumbers(l, r)
	}
	left := e.made.kindOf(l)
	right := e.made.kindOf(r)
	if left < right {
		order, ok = e.compareAs(right, r, l, c)
		return -order, ok
	}
	return e.compareAs(left, l, r, c)
}

func (e *evaluator) compareAs(k kind, made, other any, c comparing) (order int, ok bool) {
	if k == ordinary || !isString(other) && !isNumber(other) {
		return 0, false
	}
	if made == other { // also for "NaN"
		return 0, true
	}
	text, _ := textOf(made)
	doubt := timeAndOther
	switch k {
	case instant:
		order, ok = e.compareInstant(text, other)
	case timeOfDay:
		order, ok = compareTimesOfDay(text, other)
	case duration:
		order, ok = compareDurations(text, other)
	default:
		if isNumber(made) && isString(other) && e.made.kindOf(other) == ordinary {
			return 0, false // a result of arithmetic was never a string
		}
		order, ok = compareNumbers(made, other)
		doubt = decimalAndText
	}
	if !ok && (c.needsOrder || isNumber(other)) {
		e.warn(doubt, made, other)
	}
	return order, ok
}

func (e *evaluator) compareArrays(l, r []any, c comparing) int {
	c.depth++
	for i := range min(len(l), len(r)) {
		if !e.budget.stepAt(c.depth) {
			return 0
		}
		order := e.compare(l[i], r[i], c)
		if order != 0 {
			return order
		}
	}
	return cmp.Compare(len(l), len(r))
}

func (e *evaluator) compareObjects(l, r map[string]any, c comparing) int {
	c.depth++
	names := slices.Sorted(maps.Keys(l))
	order := slices.Compare(names, slices.Sorted(maps.Keys(r)))
	for i := 0; order == 0 && i < len(names) && e.budget.stepAt(c.depth); i++ {
		order = e.compare(l[names[i]], r[names[i]], c)
	}
	return order
}
