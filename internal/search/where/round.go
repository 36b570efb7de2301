package where

import "math/big"

// round applies jq's function with a name to a decimal. It returns nil for other values. A float64 would take 2.999999999999999999 for 3.
func (e *evaluator) round(name string, v any) any {
	v = e.inSeconds(v)
	if e.made.kindOf(v) != decimal {
		return nil
	}
	value := exact(v)
	if value == nil {
		return e.number(v) // it isn't finite
	}
	whole, rest := new(big.Int).QuoRem(value.Num(), value.Denom(), new(big.Int))
	if roundsAwayFromZero(name, whole, rest, value.Denom()) {
		whole.Add(whole, big.NewInt(int64(rest.Sign())))
	}
	return e.fromExact(value.SetInt(whole))
}

// roundsAwayFromZero decides for the number whole + rest/denominator.
func roundsAwayFromZero(name string, whole, rest, denominator *big.Int) bool {
	toHalf := new(big.Int).Lsh(rest, 1).CmpAbs(denominator)
	switch name {
	case "floor":
		return rest.Sign() < 0
	case "ceil":
		return rest.Sign() > 0
	case "round":
		return toHalf >= 0
	case "rint":
		return toHalf > 0 || toHalf == 0 && whole.Bit(0) == 1
	}
	return false
}
