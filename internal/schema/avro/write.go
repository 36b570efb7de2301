package avro

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"klogfs/internal/schema"
)

// A renderer writes a payload as JSON. It relies on the checks of measure.
type renderer struct {
	w       *schema.Writer
	data    []byte
	at      int
	entries []span // from measure
	marks   []mark
}

// write writes the next value.
func (r *renderer) write(n *node) (err error) {
	w := r.w
	switch n.kind {
	case kindBoolean:
		w.B = strconv.AppendBool(w.B, r.next(1)[0] != 0)
	case kindInt, kindLong:
		writeInt(w, n, r.long())
	case kindFloat:
		w.Float(float64(math.Float32frombits(binary.LittleEndian.Uint32(r.next(4)))), 32)
	case kindDouble:
		w.Float(math.Float64frombits(binary.LittleEndian.Uint64(r.next(8))), 64)
	case kindString:
		if n.isZoned && w.Debezium {
			w.Mark()
		}
		return w.Text(r.next(int(r.long())))
	case kindBytes:
		err = writeBytes(w, n, r.next(int(r.long())))
	case kindFixed:
		err = writeBytes(w, n, r.next(n.size))
	case kindEnum:
		w.Literal(&n.texts[r.long()])
	case kindRecord:
		if n.debezium == nil || !r.writeVariableScale() {
			err = r.writeRecord(n)
		}
	case kindArray:
		err = r.writeArray(n.children[0])
	case kindMap:
		err = r.writeMap(n.children[0])
	case kindUnion:
		if n.doubts != nil && w.Variant != nil {
			return r.writeMarked(n)
		}
		return r.write(n.children[r.long()])
	default:
		w.Raw("null")
	}
	if err != nil {
		return err
	}
	return w.Err()
}

func (r *renderer) writeRecord(n *node) error {
	r.w.Raw("{")
	for i, field := range n.children {
		r.w.Literal(&n.texts[i])
		if err := r.write(field); err != nil {
			return inField(n.names[i], err)
		}
	}
	r.w.Raw("}")
	return nil
}

func (r *renderer) writeArray(n *node) error {
	r.w.Raw("[")
	first := true
	for count := r.block(); count > 0; count = r.block() {
		for range count {
			if !first {
				r.w.Raw(",")
			}
			first = false
			if err := r.write(n); err != nil {
				return err
			}
		}
	}
	r.w.Raw("]")
	return nil
}

// writeMap writes a map, sorted by key. A key in JSON must be a string, so invalid UTF-8 becomes U+FFFD.
func (r *renderer) writeMap(n *node) error {
	entries := r.readMap(make([]entry, 0, 8))
	end := r.at
	r.w.Raw("{")
	for i, e := range entries {
		if !utf8.Valid(e.key) {
			e.key = bytes.ToValidUTF8(e.key, []byte("\uFFFD"))
		}
		r.w.Raw(comma(i))
		if err := r.w.Text(e.key); err != nil {
			return err
		}
		r.w.Raw(":")
		r.at = e.value
		if err := r.write(n); err != nil {
			return err
		}
	}
	r.w.Raw("}")
	r.at = end
	return nil
}

// An entry has a key of a map, and the position of its value.
type entry struct {
	key   []byte
	value int
}

// readMap appends the entries of the next map, sorted by key. Of those with the same key, the last one counts.
func (r *renderer) readMap(entries []entry) []entry {
	for count := r.block(); count > 0; count = r.block() {
		entries = slices.Grow(entries, int(count))
		for range count {
			i, _ := slices.BinarySearchFunc(r.entries, r.at, func(s span, at int) int { return s.from - at })
			key := r.next(int(r.long()))
			entries, r.at = append(entries, entry{key, r.at}), r.entries[i].to
		}
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(bytes.Compare(a.key, b.key), b.value-a.value) })
	return slices.CompactFunc(entries, func(a, b entry) bool { return bytes.Equal(a.key, b.key) })
}

// block returns the number of elements in the next block of an array or a map.
func (r *renderer) block() int64 {
	count := r.long()
	if count < 0 {
		r.long() // its size
		return -count
	}
	return count
}

func (r *renderer) long() int64 {
	var u uint64
	for at, shift := r.at, 0; ; at, shift = at+1, shift+7 {
		c := r.data[at]
		if u |= uint64(c&0x7f) << (shift & 63); c < 0x80 {
			r.at = at + 1
			return int64(u>>1) ^ -int64(u&1)
		}
	}
}

func (r *renderer) next(n int) []byte {
	r.at += n
	return r.data[r.at-n : r.at]
}

func comma(i int) string { return ","[:min(i, 1)] }
