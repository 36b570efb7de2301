package batch

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

// TestNext checks that the fast path agrees with nextAny, for valid and for damaged records.
func TestNext(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	number := func(bits int) int { return random.IntN(1 << random.IntN(bits)) }
	field := func(b []byte) []byte {
		if random.IntN(4) == 0 {
			return appendVarint(b, -1)
		}
		n := number(9)
		return append(appendVarint(b, int32(n)), make([]byte, n)...)
	}
	valid := 0
	for range 200_000 {
		b := appendVarlong([]byte{0}, int64(number(31)-number(30)))
		b = field(field(appendVarint(b, int32(number(31)))))
		headers := number(3)
		b = appendVarint(b, int32(headers))
		for range headers {
			b = field(append(b, 2, 'h'))
		}
		b = append(record(b...), make([]byte, random.IntN(10))...)
		if random.IntN(2) == 0 {
			b[random.IntN(min(len(b), 16))] ^= 1 << random.IntN(8)
		}
		fast := Records{Header: Header{BaseOffset: 7, BaseTimestamp: 1e12, Count: 1, LastOffsetDelta: 1 << 29}, b: b, last: int32(number(3) - 1)}
		slow := fast
		var got, want Record
		isValid := slow.nextAny(&want)
		if fast.Next(&got) != isValid || !reflect.DeepEqual(fast, slow) {
			t.Fatalf("% x: %+v, want %+v", b, fast, slow)
		}
		if !isValid {
			continue
		}
		valid++
		if want.headerCount == 0 {
			got.headers, want.headers = nil, nil
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("% x: %+v, want %+v", b, got, want)
		}
	}
	if valid < 50_000 {
		t.Errorf("only %d records were valid", valid)
	}
}
