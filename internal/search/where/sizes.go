package where

import (
	"math/big"

	"github.com/itchyny/gojq"
)

// The budget can't interrupt a function of gojq. So the methods in this file are called before those that can make a huge value
// in one step. They return their input, but end the budget if that value would be too large.

// checkValue checks the text of a value. An array can have the same value many times without needing memory for it.
func (e *evaluator) checkValue(v any) any {
	size := 0
	e.walk(v, 0, func(part any) {
		text, _ := textOf(part)
		size += len(text) + len(`"",`)
		switch part := part.(type) {
		case *big.Int:
			size += part.BitLen() / 3 // about its digits
		case map[string]any:
			for name := range part {
				size += len(name)
			}
		}
		e.budget.checkSize(float64(size))
	})
	return v
}

// checkPath checks a path that is assigned to, because an array grows up to its index.
func (e *evaluator) checkPath(path any) any {
	for _, step := range asArray(path) {
		index, _ := gojq.ToFloat64(step)
		e.budget.checkSize(elementSize * index)
	}
	return path
}

// checkJoin checks an array or object that is joined with a separator.
func (e *evaluator) checkJoin(v, separator any) any {
	object, _ := v.(map[string]any)
	text, _ := textOf(separator)
	e.budget.checkSize(float64(len(asArray(v))+len(object)) * float64(len(text)))
	return e.checkValue(v)
}

// checkMatrix checks rows that are filled up to the longest.
func (e *evaluator) checkMatrix(rows any) any {
	longest := 0
	for _, row := range asArray(rows) {
		longest = max(longest, len(asArray(row)))
	}
	e.budget.checkSize(elementSize * float64(longest) * float64(len(asArray(rows))))
	return rows
}

// checkPieces checks a string of which each byte may become a value.
func (e *evaluator) checkPieces(v any) any {
	const least, perByte = 1 << 20, 8
	text, _ := v.(string)
	if most := least + perByte*e.budget.size; int64(len(text)) > most {
		e.budget.stop("it would take apart a string of more than %d MiB", most>>20)
	}
	return v
}

// checkReplacement checks a string that replaces a match. All those for a record count together.
func (e *evaluator) checkReplacement(v any) any {
	e.budget.replaced += int64(ownSize(v))
	e.budget.checkSize(float64(e.budget.replaced))
	return v
}
