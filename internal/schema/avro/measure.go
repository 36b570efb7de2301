package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"klogfs/internal/schema"
)

// maxObjects is the most records, maps and tagged values in a payload. The library makes a Go map of about 350 bytes
// for each. An array of records exceeds schema.MaxValues first.
const maxObjects = schema.MaxValues / 2

var (
	errShort          = errors.New("the data ends too early")
	errTooManyObjects = fmt.Errorf("it has more than %d records, maps and unions", maxObjects)
)

// meter skips over a payload and counts its values. The library has no limit for their number.
type meter struct {
	w       *schema.Writer
	rest    []byte
	values  int
	objects int
}

// measure returns an error unless data is exactly one value of type n, and is within the limits. Otherwise it returns the
// number of objects.
func measure(w *schema.Writer, n *node, data []byte) (int, error) {
	m := meter{w: w, rest: data}
	if err := m.skip(n, 0); err != nil {
		return 0, err
	}
	if len(m.rest) > 0 {
		return 0, fmt.Errorf("the value ends after %d of %d bytes", len(data)-len(m.rest), len(data))
	}
	return m.objects, nil
}

// skip skips a value that is inside of depth objects and arrays.
func (m *meter) skip(n *node, depth int) error {
	if n.kind == kindRecord || n.kind == kindMap || n.kind == kindUnion && n.isTagged() {
		if m.objects++; m.objects > maxObjects {
			return errTooManyObjects
		}
	}
	switch n.kind {
	case kindBoolean:
		if len(m.rest) > 0 && m.rest[0] > 1 {
			return fmt.Errorf("invalid boolean %d", m.rest[0])
		}
		return m.skipBytes(1)
	case kindInt:
		_, err := m.readInt("int", math.MinInt32, math.MaxInt32)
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
		_, err := m.readInt("enum index", 0, int64(len(n.names))-1)
		return err
	case kindUnion:
		i, err := m.readInt("union index", 0, int64(len(n.children))-1)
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
	for {
		count, err := m.readInt("number of elements", -math.MaxInt32, math.MaxInt32)
		if err != nil || count == 0 {
			return err
		}
		if count < 0 {
			if _, err := m.readInt("block size", 0, int64(len(m.rest))); err != nil {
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
		for range count {
			if n.kind == kindMap {
				if err := m.skipString(); err != nil {
					return err
				}
			}
			if err := m.skip(n.children[0], depth); err != nil {
				return err
			}
		}
	}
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
	if n > int64(len(m.rest)) {
		return errShort
	}
	m.rest = m.rest[n:]
	return nil
}

func (m *meter) readInt(what string, least, most int64) (int64, error) {
	v, size := binary.Varint(m.rest)
	switch {
	case size == 0:
		return 0, errShort
	case size < 0:
		return 0, fmt.Errorf("invalid %s: more than 64 bits", what)
	case v < least || v > most:
		return 0, fmt.Errorf("invalid %s %d", what, v)
	}
	m.rest = m.rest[size:]
	return v, nil
}
