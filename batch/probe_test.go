package batch

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// randomRecords returns a few records, and whether the probe should find one.
func randomRecords(random *rand.Rand, p *Probe) (b []byte, isFound bool) {
	field := func(dst []byte, counts bool) []byte {
		if random.IntN(4) == 0 {
			return appendVarint(dst, -1)
		}
		data := make([]byte, random.IntN(1<<random.IntN(15)))
		if len(data) > 0 {
			data[0] = byte(random.IntN(16))
			isFound = isFound || counts && data[0] <= 1
		}
		return append(appendVarint(dst, int32(len(data))), data...)
	}
	for range random.IntN(4) {
		r := appendVarint([]byte{0}, -random.Int32N(1<<random.IntN(30)))
		r = appendVarint(r, random.Int32N(1<<random.IntN(20)))
		r = field(r, p.Keys)
		r = field(r, p.Values)
		headers := random.Int32N(3)
		r = appendVarint(r, headers)
		for range headers {
			name := []string{"", "k", "v", "kv", "other", "x"}[random.IntN(6)]
			isFound = isFound || p.Keys && name == "k" || p.Values && name == "v"
			r = append(appendVarint(r, int32(len(name))), name...)
			r = field(r, false)
		}
		b = append(appendVarint(b, int32(len(r))), r...)
	}
	return b, isFound
}

// TestMayFind checks that a probe is exact for valid records, and ends without a panic for damaged ones.
func TestMayFind(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		p := &Probe{Keys: random.IntN(2) == 0, Values: random.IntN(2) == 0, KeyHeader: "k", ValueHeader: "v"}
		b, want := randomRecords(random, p)
		if got := (&Records{b: b}).MayFind(p); got != want {
			t.Fatalf("%+v in %x: %t", p, b, got)
		}
		if len(b) > 0 {
			b[random.IntN(min(len(b), 30))] = byte(random.Uint32())
			(&Records{b: b[:random.IntN(len(b)+1)]}).MayFind(p)
		}
	}
}

// TestMayFindAmongAlike hides one record among others of the same shape, which a probe only compares.
func TestMayFindAmongAlike(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	record := func(dst []byte, offset int, key, value []byte, header string) []byte {
		r := appendVarint([]byte{0, 0}, int32(offset))
		r = append(appendVarint(r, int32(len(key))), key...)
		r = append(appendVarint(r, int32(len(value))), value...)
		r = appendVarint(r, int32(len(header)))
		if header != "" {
			r = append(r, 2, header[0], 0)
		}
		return append(appendVarint(dst, int32(len(r))), r...)
	}
	for range 5000 {
		p := &Probe{Keys: random.IntN(2) == 0, Values: true, KeyHeader: "k", ValueHeader: "v"}
		keySize, valueSize := 1<<random.IntN(8)-1, 1<<random.IntN(14)
		odd, kind := random.IntN(80), random.IntN(5)
		var b []byte
		want := false
		for i := range 80 {
			key := bytes.Repeat([]byte("k"), keySize+random.IntN(8)/7)
			value := bytes.Repeat([]byte("v"), valueSize+random.IntN(8))
			header := ""
			switch {
			case i != odd:
			case kind <= 1:
				value[0], want = byte(kind), true
			case kind == 2:
				header, want = "v", true
			case kind == 3 && len(key) > 0:
				key[0], want = 0, p.Keys
			}
			b = record(b, i, key, value, header)
		}
		if got := (&Records{b: b}).MayFind(p); got != want {
			t.Fatalf("%+v, record %d of kind %d, keys of %d and values of %d bytes: %t", p, odd, kind, keySize, valueSize, got)
		}
		b[random.IntN(len(b))] = byte(random.Uint32())
		(&Records{b: b[:random.IntN(len(b)+1)]}).MayFind(p)
	}
}
