package avro

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// appendLong sometimes uses more bytes than a number needs.
func appendLong(b []byte, r *rand.Rand, v int64) []byte {
	b = binary.AppendVarint(b, v)
	if r.IntN(50) == 0 {
		for range r.IntN(7) {
			b[len(b)-1] |= 0x80
			b = append(b, 0)
		}
	}
	return b
}

func appendRandom(b []byte, r *rand.Rand, n *node, depth int) []byte {
	noise := func(size int) []byte {
		for range size {
			b = append(b, pick(r, 0, 0x7f, 0xff, byte(r.Uint32())))
		}
		return b
	}
	switch n.kind {
	case kindBoolean:
		b = append(b, byte(r.IntN(2)))
	case kindInt:
		b = appendLong(b, r, int64(int32(r.Uint32())>>r.IntN(32)))
	case kindLong:
		b = appendLong(b, r, pick(r, math.MinInt64, math.MaxInt64, int64(r.Uint64())>>r.IntN(64), int64(r.Uint64())>>r.IntN(64)))
	case kindFloat, kindDouble, kindFixed:
		b = noise(map[kind]int{kindFloat: 4, kindDouble: 8, kindFixed: n.size}[n.kind])
	case kindBytes, kindString:
		s := pick(r, "", "a", "b", "é\"\n", "\xff", "\xfe\xfe", "\x02\x0c\x03", strings.Repeat("long ", 20))
		b = append(appendLong(b, r, int64(len(s))), s...)
	case kindEnum:
		b = appendLong(b, r, r.Int64N(int64(len(n.names))))
	case kindUnion:
		if len(n.children) > 0 {
			i := r.IntN(len(n.children))
			b = appendRandom(appendLong(b, r, int64(i)), r, n.children[i], depth)
		}
	case kindRecord:
		for _, field := range n.children {
			b = appendRandom(b, r, field, depth+1)
		}
	case kindArray, kindMap:
		b = appendBlocks(b, r, n, depth+1)
	default:
	}
	return b
}

func appendBlocks(b []byte, r *rand.Rand, n *node, depth int) []byte {
	for range r.IntN(max(4-depth/2, 1)) {
		var elements []byte
		count := 1 + r.Int64N(3)
		for range count {
			if n.kind == kindMap {
				elements = appendRandom(elements, r, &node{kind: kindString}, depth)
			}
			elements = appendRandom(elements, r, n.children[0], depth)
		}
		if r.IntN(3) == 0 {
			b, count = appendLong(b, r, -count), int64(len(elements))
		}
		b = append(appendLong(b, r, count), elements...)
	}
	return appendLong(b, r, 0)
}

// randomPayload returns a value of a type. Some are damaged.
func randomPayload(r *rand.Rand, n *node) []byte {
	b := appendRandom(nil, r, n, 0)
	if len(b) > 0 && r.IntN(4) == 0 {
		b[r.IntN(len(b))] ^= 1 << r.IntN(8)
	}
	return b
}

func TestAgreesWithLibrary(t *testing.T) {
	r := fixture.Rand(0)
	for _, test := range decodeTests {
		d := compile(t, record("Outer", test.schema)).(*decoder)
		inMaps := compile(t, mapOf(record("Outer", mapOf(test.schema), `"int"`))).(*decoder)
		for _, l := range []library{newLibrary(t, d), newLibrary(t, inMaps)} {
			for range 100 {
				l.compare(t, randomPayload(r, l.root))
			}
		}
	}
}

// TestLongArrays checks which arrays may have only maxEmpty elements in all of their blocks.
func TestLongArrays(t *testing.T) {
	for _, test := range []struct {
		schema   string
		element  []byte
		isCapped bool
	}{
		{array(`"null"`), nil, true},
		{array(fixed(0, "")), nil, true},
		{array(record("R", record("S"))), nil, true},
		{array(`["null"]`), []byte{0}, false},
		{mapOf(`"null"`), []byte{0}, false},
		{record("R", array(`"R"`)), []byte{0}, true},
		{record("R", array(record("S", `"R"`))), []byte{0}, true},
		{record("R", `"null"`, array(`"R"`)), []byte{0}, true},
		{record("R", array(`["null","R"]`)), []byte{0}, false},
		{array(record("R", mapOf(`["null","R"]`))), []byte{0}, true},
		{array(record("R", `"int"`, array(`"R"`))), []byte{0, 0}, false},
	} {
		l := newLibrary(t, compile(t, test.schema).(*decoder))
		for _, count := range []int{maxEmpty - 1, maxEmpty} {
			data := slices.Concat(long(1), test.element, block(count, test.element...))
			l.compare(t, data)
			got := decode(l.decoder, data)
			if isRefused := got == "error: "+errTooManyEmpty.Error(); isRefused != (test.isCapped && count == maxEmpty) {
				t.Errorf("%s with %d elements: got %.100s", test.schema, count+1, got)
			}
		}
	}
}
