package avro

import (
	"encoding/binary"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"

	"klogfs/internal/schema/value"
)

// appendCanonical appends a random value in the only spelling that the encoder has for it.
func appendCanonical(b []byte, r *rand.Rand, n *node, depth int) []byte {
	integer := pick(r, 0, 1, math.MinInt64, math.MaxInt64, int64(r.Uint64())>>r.IntN(64), int64(r.Uint64())>>r.IntN(64))
	float := pick(r, float64(integer), math.Copysign(0, -1), math.Inf(1), math.Float64frombits(0x7ff8<<48), r.NormFloat64(), 1e-40*r.Float64())
	unscaled := value.AppendTwosComplement(nil, big.NewInt(integer))
	switch form := n.meaning().form; {
	case n.kind == kindInt:
		return append(b, long(int64(int32(integer)))...)
	case n.kind == kindLong:
		return append(b, long(integer)...)
	case n.kind == kindFloat:
		return binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(float)))
	case n.kind == kindDouble:
		return binary.LittleEndian.AppendUint64(b, math.Float64bits(float))
	case form == formDecimal && n.kind == kindFixed:
		return binary.BigEndian.AppendUint64(append(b, byte(integer>>63)), uint64(integer))
	case form == formDecimal:
		return append(b, sized(unscaled)...)
	case form == formBigDecimal && n.kind == kindRecord:
		return slices.Concat(b, long(r.Int64N(25)), sized(unscaled))
	case form == formBigDecimal:
		return append(b, sized(append(sized(unscaled), long(r.Int64N(25))...))...)
	case n.kind == kindString, n.kind == kindBytes:
		return append(b, sized([]byte(pick(r, "", "a", "NaN", "AAAA", "12.50", "\xff", "\":[\\", "1970-01-01")))...)
	case n.kind == kindEnum:
		return append(b, long(r.Int64N(int64(len(n.names))))...)
	case n.kind == kindUnion:
		i := r.IntN(len(n.children))
		return appendCanonical(append(b, long(int64(i))...), r, n.children[i], depth)
	case n.kind == kindRecord:
		for _, field := range n.children {
			b = appendCanonical(b, r, field, depth+1)
		}
		return b
	case n.kind == kindArray, n.kind == kindMap:
		return appendCanonicalBlock(b, r, n, depth+1)
	}
	return appendRandom(b, r, n, depth)
}

// appendCanonicalBlock sorts the keys of a map, as the decoder does.
func appendCanonicalBlock(b []byte, r *rand.Rand, n *node, depth int) []byte {
	keys := slices.DeleteFunc([]string{"a", "b", "base64", "map", "x\"]"}, func(string) bool { return depth > 5 || r.IntN(4) > 0 })
	if len(keys) > 0 {
		b = append(b, long(int64(len(keys)))...)
	}
	for _, key := range keys {
		if n.kind == kindMap {
			b = append(b, sized([]byte(key))...)
		}
		b = appendCanonical(b, r, n.children[0], depth)
	}
	return append(b, 0)
}

func sized(data []byte) []byte { return append(long(int64(len(data))), data...) }
