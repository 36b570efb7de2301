package where

import (
	"slices"
	"strings"
)

// The functions in this file stand in for those of gojq that compare elements.

// sortKeys returns keys that gojq sorts as compare would sort the given keys of an array.
func (e *evaluator) sortKeys(array any, keys []any) []any {
	if _, ok := array.([]any); !ok {
		return keys // for gojq's error
	}
	var hasString, hasNumber, hasMade bool
	e.walk(keys, 0, func(v any) {
		hasString = hasString || isString(v)
		hasNumber = hasNumber || isNumber(v)
		hasMade = hasMade || e.made.kindOf(v) != ordinary
	})
	if e.budget.err != nil || hasMade || hasString && hasNumber {
		return e.ranks(keys)
	}
	return keys
}

// ranks returns the place of each key in the order of all. Equal keys have the same one.
func (e *evaluator) ranks(keys []any) []any {
	sorted := make([]int, len(keys))
	for i := range sorted {
		sorted[i] = i
	}
	slices.SortFunc(sorted, func(a, b int) int {
		if !e.budget.step() {
			return 0
		}
		return e.order(keys[a], keys[b])
	})
	ranks := make([]any, len(keys))
	rank := 0
	for place, i := range sorted {
		if place > 0 && !e.equal(keys[sorted[place-1]], keys[i]) {
			rank++
		}
		ranks[i] = rank
	}
	return ranks
}

// keepExtreme cuts an array down to its first least or its last greatest element. It returns other values unchanged.
func (e *evaluator) keepExtreme(v any, wantsLeast bool) any {
	array := asArray(v)
	if len(array) == 0 {
		return v
	}
	best := 0
	for i := 1; i < len(array) && e.budget.step(); i++ {
		isLess := e.order(array[best], array[i]) > 0
		if isLess == wantsLeast {
			best = i
		}
	}
	return array[best : best+1 : best+1]
}

// walk calls visit for a value and all values in it, unless the budget ends first.
func (e *evaluator) walk(v any, depth int, visit func(any)) {
	if !e.budget.stepAt(depth) {
		return
	}
	visit(v)
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			e.walk(element, depth+1, visit)
		}
	case map[string]any:
		for _, element := range v {
			e.walk(element, depth+1, visit)
		}
	}
}

// indices returns where an array has an element, or the elements of another array in a row. It ends after most of them.
func (e *evaluator) indices(array []any, wanted any, most int) []any {
	row, isRow := wanted.([]any)
	if !isRow {
		row = []any{wanted}
	}
	found := []any{}
	for i := 0; len(row) > 0 && i+len(row) <= len(array) && len(found) < most && e.budget.err == nil; i++ {
		if e.compareArrays(array[i:i+len(row)], row, comparing{}) == 0 {
			found = append(found, i)
		}
	}
	return found
}

func (e *evaluator) bsearch(array []any, wanted any) int {
	i, found := slices.BinarySearchFunc(array, wanted, e.order)
	if found {
		return i
	}
	return -1 - i
}

// without returns the elements of an array that another one doesn't have.
func (e *evaluator) without(array, unwanted []any) []any {
	return slices.DeleteFunc(slices.Clone(array), func(element any) bool {
		return slices.ContainsFunc(unwanted, func(u any) bool { return !e.budget.step() || e.equal(element, u) })
	})
}

// contains is jq's function of that name. It returns nil where that fails.
func (e *evaluator) contains(whole, part any, depth int) any {
	if !e.budget.stepAt(depth) {
		return true // that ends the loops soonest
	}
	switch whole := whole.(type) {
	case []any:
		if part, ok := part.([]any); ok {
			return e.containsElements(whole, part, depth+1)
		}
		return nil
	case map[string]any:
		if part, ok := part.(map[string]any); ok {
			return e.containsFields(whole, part, depth+1)
		}
		return nil
	}
	return e.containsScalar(whole, part, depth)
}

func (e *evaluator) containsElements(whole, part []any, depth int) bool {
	for _, wanted := range part {
		if !slices.ContainsFunc(whole, func(v any) bool { return e.contains(v, wanted, depth) == true }) {
			return false
		}
	}
	return true
}

func (e *evaluator) containsFields(whole, part map[string]any, depth int) bool {
	for name, wanted := range part {
		v, ok := whole[name]
		if !ok || e.contains(v, wanted, depth) != true {
			return false
		}
	}
	return true
}

func (e *evaluator) containsScalar(whole, part any, depth int) any {
	k := max(e.made.kindOf(whole), e.made.kindOf(part))
	if isString(whole) && isString(part) {
		hasText := strings.Contains(whole.(string), part.(string))
		if depth == 0 || k == ordinary {
			return hasText
		}
		order, isComparable := e.compareMeanings(whole, part, comparing{})
		if isComparable && k == decimal { // a list with 12.50 doesn't have 2.50
			return order == 0
		}
		return hasText || isComparable && order == 0
	}
	switch {
	case e.equal(whole, part):
		return true
	case isNumber(whole) && isNumber(part), k != ordinary && (isNumber(whole) || isNumber(part)):
		return false
	}
	return nil
}
