package where

import (
	"fmt"
	"math"
	"math/big"

	"github.com/itchyny/gojq"
)

// calculate applies one of the operators + - * / %. It returns the result or an error.
func (e *evaluator) calculate(op gojq.Operator, l, r any) any {
	if result := calculateQuickly(op, l, r); result != nil {
		return result
	}
	k := max(e.made.kindOf(l), e.made.kindOf(r))
	switch {
	case k == ordinary || l == nil || r == nil:
	case k == duration && e.isQuantity(e.inSeconds(l)) && e.isQuantity(e.inSeconds(r)):
		return e.calculateExactly(op, e.inSeconds(l), e.inSeconds(r))
	case k == decimal && e.isQuantity(l) && e.isQuantity(r):
		return e.calculateExactly(op, l, r)
	case k != decimal && !e.isText(l) && !e.isText(r):
		return e.refuse(op, l, r, "use fromdate to get the seconds of a date or timestamp, or tostring to get a text")
	case k == decimal && isString(l) && isString(r) && isNumeric(l) && isNumeric(r):
		return e.refuse(op, l, r, "only one is a decimal: add tonumber to the other, or tostring to the decimal")
	}
	return e.calculateAsJQ(op, l, r)
}

func (e *evaluator) isQuantity(v any) bool { return isNumber(v) || e.made.kindOf(v) == decimal }

func (e *evaluator) isText(v any) bool { return isString(v) && e.made.kindOf(v) == ordinary }

func isNumeric(v any) bool {
	_, ok := approximate(v)
	return ok
}

func (e *evaluator) refuse(op gojq.Operator, l, r any, advice string) error {
	return fmt.Errorf("can't calculate %s %s %s: %s", gojq.Preview(l), op, gojq.Preview(r), advice)
}

// calculateExactly calculates with a decimal and another decimal or a number.
func (e *evaluator) calculateExactly(op gojq.Operator, l, r any) any {
	left := exact(l)
	right := exact(r)
	switch {
	case left == nil || right == nil || op == gojq.OpDiv && right.Sign() == 0:
		x, _ := approximate(l)
		y, _ := approximate(r)
		return e.calculateAsJQ(op, x, y)
	case op == gojq.OpMod: // jq drops the fractions first
		return e.calculateAsJQ(op, new(big.Int).Quo(left.Num(), left.Denom()), new(big.Int).Quo(right.Num(), right.Denom()))
	case op == gojq.OpAdd:
		left.Add(left, right)
	case op == gojq.OpSub:
		left.Sub(left, right)
	case op == gojq.OpMul:
		left.Mul(left, right)
	default:
		left.Quo(left, right)
	}
	e.budget.checkDigits(left.Num())
	e.budget.checkDigits(left.Denom())
	return e.fromExact(left)
}

// calculateAsJQ gives the result of gojq, unless that would be too large.
func (e *evaluator) calculateAsJQ(op gojq.Operator, l, r any) any {
	leftArray, isLeftArray := l.([]any)
	rightArray, isRightArray := r.([]any)
	switch {
	case op == gojq.OpSub && isLeftArray && isRightArray:
		return e.without(leftArray, rightArray)
	case op == gojq.OpAdd:
		e.budget.checkSize(float64(ownSize(l) + ownSize(r)))
	case op == gojq.OpMul:
		e.checkProduct(l, r)
		e.checkProduct(r, l)
	case op == gojq.OpDiv:
		e.checkPieces(l)
	}
	if e.budget.err != nil {
		return nil
	}
	result := e.operators.apply(op, l, r)
	if n, ok := result.(*big.Int); ok {
		e.budget.checkDigits(n)
	}
	return result
}

// elementSize is the bytes of an element of an array.
const elementSize = 16

// ownSize returns the bytes of a string, or of an array without what its elements refer to.
func ownSize(v any) int {
	text, _ := v.(string)
	return len(text) + elementSize*len(asArray(v))
}

// checkProduct ends the budget if a string would be repeated too often, or an object is too large to be merged.
func (e *evaluator) checkProduct(v, factor any) {
	switch v := v.(type) {
	case string:
		times, _ := gojq.ToFloat64(factor)
		e.budget.checkSize(float64(len(v)) * times)
	case map[string]any:
		e.checkValue(v)
	}
}

// calculateQuickly returns what gojq would for the most common operands, or nil.
func calculateQuickly(op gojq.Operator, l, r any) any {
	switch left := l.(type) {
	case int:
		switch right := r.(type) {
		case int:
			return calculateInts(op, left, right)
		case float64:
			return calculateFloats(op, float64(left), right)
		}
	case float64:
		switch right := r.(type) {
		case int:
			return calculateFloats(op, left, float64(right))
		case float64:
			return calculateFloats(op, left, right)
		}
	}
	return nil
}

func calculateInts(op gojq.Operator, l, r int) any {
	const safe = math.MaxInt / 2
	fits := func(result float64) bool { return math.Abs(result) < safe }
	switch {
	case op == gojq.OpAdd && fits(float64(l)+float64(r)):
		return l + r
	case op == gojq.OpSub && fits(float64(l)-float64(r)):
		return l - r
	case op == gojq.OpMul && fits(float64(l)*float64(r)):
		return l * r
	case op == gojq.OpMod && r > 0:
		return l % r
	case op == gojq.OpDiv && r > 0 && l%r == 0:
		return l / r
	case op == gojq.OpDiv && r > 0:
		return float64(l) / float64(r)
	}
	return nil
}

func calculateFloats(op gojq.Operator, l, r float64) any {
	switch {
	case op == gojq.OpAdd:
		return l + r
	case op == gojq.OpSub:
		return l - r
	case op == gojq.OpMul:
		return l * r
	case op == gojq.OpDiv && r != 0:
		return l / r
	}
	return nil
}
