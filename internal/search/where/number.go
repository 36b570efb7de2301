package where

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/itchyny/gojq"
)

// floatDigits is how many digits a float64 always keeps.
const floatDigits = 15

func isNumber(v any) bool {
	switch v.(type) {
	case int, float64, *big.Int, json.Number:
		return true
	}
	return false
}

func isNaN(v any) bool {
	f, ok := v.(float64)
	return ok && math.IsNaN(f)
}

// literalNumber returns a number of an expression. One that a float64 would round keeps its digits, for a comparison with a decimal.
func literalNumber(text string) any {
	if len(text) > floatDigits && strings.ContainsAny(text, ".eE") {
		return json.Number(text)
	}
	return literalValue([]byte(text))
}

// approximate returns the float64 that is nearest to a number, or to a string that has only a number.
func approximate(v any) (float64, bool) {
	text, isText := textOf(v)
	if !isText {
		return gojq.ToFloat64(v)
	}
	if !isNumberText(text) {
		return 0, false
	}
	f, err := strconv.ParseFloat(text, 64)
	return f, err == nil || errors.Is(err, strconv.ErrRange)
}

// isNumberText refuses the words and hexadecimal numbers that package strconv would accept.
func isNumberText(text string) bool {
	return !strings.ContainsFunc(text, isNotInNumber) || text == "NaN" || text == "Infinity" || text == "-Infinity"
}

func isNotInNumber(c rune) bool {
	return (c < '0' || c > '9') && c != '.' && c != '-' && c != '+' && c != 'e' && c != 'E'
}

// exact returns the value of something that approximate accepts, or nil if it isn't finite. A float64 stands for its shortest
// digits, because that is what somebody has written: 0.1 is a tenth.
func exact(v any) *big.Rat {
	text, _ := textOf(v)
	switch v := v.(type) {
	case int:
		return big.NewRat(int64(v), 1)
	case *big.Int:
		return new(big.Rat).SetInt(v)
	case float64:
		text = strconv.FormatFloat(v, 'e', -1, 64)
	}
	value, _ := new(big.Rat).SetString(text)
	return value
}

// compareNumbers compares without rounding. It returns false unless approximate accepts both values.
func compareNumbers(l, r any) (order int, ok bool) {
	left, leftOK := approximate(l)
	right, rightOK := approximate(r)
	switch {
	case !leftOK || !rightOK:
		return 0, false
	case math.IsNaN(left):
		return -unordered, true
	case math.IsNaN(right):
		return unordered, true
	case left != right: // rounding never reverses an order
		return cmp.Compare(left, right), true
	}
	exactLeft := exact(l)
	exactRight := exact(r)
	switch {
	case exactLeft != nil && exactRight != nil:
		return exactLeft.Cmp(exactRight), true
	case exactLeft != nil:
		return cmp.Compare(0, right), true
	case exactRight != nil:
		return cmp.Compare(left, 0), true
	}
	return 0, true
}

// number returns a decimal or a duration as a number of jq, and other values as they are.
func (e *evaluator) number(v any) any {
	v = e.inSeconds(v)
	text, isText := v.(string)
	if !isText || e.made.kindOf(v) != decimal {
		return v
	}
	if len(text) > floatDigits {
		if value := exact(v); value != nil {
			return e.fromExact(value)
		}
	}
	if !strings.Contains(text, ".") {
		n, err := strconv.Atoi(text)
		if err == nil {
			return n
		}
	}
	f, _ := approximate(v)
	return f
}

// fromExact returns a number of jq that stays exact in comparisons and arithmetic. Only a fraction such as 1/3 is rounded.
func (e *evaluator) fromExact(value *big.Rat) any {
	digits, isExact := value.FloatPrec()
	if !isExact {
		f, _ := value.Float64()
		return f
	}
	return json.Number(e.made.add([]byte(value.FloatString(digits))))
}
