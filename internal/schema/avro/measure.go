package avro

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"klogfs/internal/schema"
)

const (
	// maxObjects is the most records, maps and tagged values in a payload. An array of records exceeds schema.MaxValues first.
	maxObjects = schema.MaxValues / 2
	// maxEmpty is the most elements of an array if they take no bytes.
	maxEmpty = 4096
)

var (
	errShort          = errors.New("the data ends too early")
	errTooManyObjects = fmt.Errorf("it has more than %d records, maps and unions", maxObjects)
	errTooManyEmpty   = fmt.Errorf("it can't be decoded: array of zero-byte items exceeds %d-element limit", maxEmpty)
	errPaddedInt      = errors.New("it can't be decoded: uvarint overflows 32 bits")
)

// meter skips over a payload and counts its values.
type meter struct {
	w       *schema.Writer
	data    []byte
	at      int
	values  int
	objects int
	entries []span
	// refused is the first reason not to decode a payload that has the right shape. Other errors say more, so they come first.
	refused error
}

// A span has the positions where an entry of a map begins and ends.
type span struct{ from, to int }

// measure returns an error unless data is exactly one value of type n, and is within the limits. Otherwise it returns the
// entries of all maps, sorted by where they begin.
func measure(w *schema.Writer, n *node, data []byte) ([]span, error) {
	m := meter{w: w, data: data}
	if err := m.skip(n, 0); err != nil {
		return nil, err
	}
	if m.at < len(data) {
		return nil, fmt.Errorf("the value ends after %d of %d bytes", m.at, len(data))
	}
	return m.entries, m.refused
}

func (m *meter) left() int64 { return int64(len(m.data) - m.at) }

// skip skips a value that is inside of depth objects and arrays.
func (m *meter) skip(n *node, depth int) error {
	if n.kind == kindRecord || n.kind == kindMap || n.kind == kindUnion && n.isTagged() {
		if m.objects++; m.objects > maxObjects {
			return errTooManyObjects
		}
	}
	switch n.kind {
	case kindBoolean:
		if m.left() > 0 && m.data[m.at] > 1 {
			return fmt.Errorf("invalid boolean %d", m.data[m.at])
		}
		return m.skipBytes(1)
	case kindInt:
		_, err := m.readInt32("int", math.MinInt32, math.MaxInt32)
		return err
	case kindLong:
		_, err := m.readInt("long", math.MinInt64, math.MaxInt64)
		return err
	case kindFloat:
		return m.skipBytes(4)
	case kindDouble:
		return m.skipBytes(8)
	case kindBytes, kindString:
		return m.skipString()
	case kindFixed:
		return m.skipBytes(int64(n.size))
	case kindEnum:
		_, err := m.readInt32("enum index", 0, int64(len(n.names))-1)
		return err
	case kindUnion:
		i, err := m.readInt32("union index", 0, int64(len(n.children))-1)
		if err != nil {
			return err
		}
		return m.skip(n.children[i], depth)
	case kindRecord, kindArray, kindMap:
		if depth == schema.MaxDepth {
			return schema.ErrTooDeep
		} else if n.kind == kindRecord {
			return m.skipFields(n, depth+1)
		}
		return m.skipBlocks(n, depth+1)
	default:
		return nil
	}
}

func (m *meter) skipFields(n *node, depth int) error {
	if err := m.count(int64(len(n.children))); err != nil {
		return err
	}
	for i, field := range n.children {
		if err := m.skip(field, depth); err != nil {
			return inField(n.names[i], err)
		}
	}
	return nil
}

// skipBlocks skips an array or a map. A block with a negative count also has its size in bytes.
func (m *meter) skipBlocks(n *node, depth int) error {
	for total := int64(0); ; {
		count, err := m.readInt("number of elements", -math.MaxInt32, math.MaxInt32)
		if err != nil || count == 0 {
			return err
		}
		if count < 0 {
			if _, err := m.readInt("block size", 0, m.left()); err != nil {
				return err
			}
			count = -count
		}
		values := count
		if n.kind == kindMap {
			values *= 2 // with the keys
		}
		if err := m.count(values); err != nil {
			return err
		}
		if total += count; n.capped && total > maxEmpty {
			m.refused = cmp.Or(m.refused, errTooManyEmpty)
		}
		for range count {
			if err := m.skipElement(n, depth); err != nil {
				return err
			}
		}
	}
}

// skipElement skips an element of an array, or an entry of a map.
func (m *meter) skipElement(n *node, depth int) error {
	if n.kind == kindArray {
		return m.skip(n.children[0], depth)
	}
	i := len(m.entries)
	m.entries = append(m.entries, span{from: m.at})
	if err := m.skipString(); err != nil {
		return err
	}
	err := m.skip(n.children[0], depth)
	m.entries[i].to = m.at
	return err
}

// count counts n fields or elements. Each takes at least two bytes of JSON.
func (m *meter) count(n int64) error {
	if n > int64(schema.MaxValues-m.values) {
		return schema.ErrTooManyValues
	}
	m.values += int(n)
	return m.w.ErrAfter(2 * m.values)
}

func (m *meter) skipString() error {
	size, err := m.readInt("length", 0, math.MaxInt64)
	if err != nil {
		return err
	}
	return m.skipBytes(size)
}

func (m *meter) skipBytes(n int64) error {
	if n > m.left() {
		return errShort
	}
	m.at += int(n)
	return nil
}

// readInt32 is like readInt for a number that is encoded as an int.
func (m *meter) readInt32(what string, least, most int64) (int64, error) {
	from := m.at
	v, err := m.readInt(what, least, most)
	if m.at-from > binary.MaxVarintLen32 {
		m.refused = cmp.Or(m.refused, errPaddedInt)
	}
	return v, err
}

func (m *meter) readInt(what string, least, most int64) (int64, error) {
	u, size := binary.Uvarint(m.data[m.at:]) // unlike Varint, it is inlined
	v := int64(u>>1) ^ -int64(u&1)
	switch {
	case size == 0:
		return 0, errShort
	case size < 0:
		return 0, fmt.Errorf("invalid %s: more than 64 bits", what)
	case v < least || v > most:
		return 0, fmt.Errorf("invalid %s %d", what, v)
	}
	m.at += size
	return v, nil
}
