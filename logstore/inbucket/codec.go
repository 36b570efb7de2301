package inbucket

import "encoding/binary"

// codec appends numbers to b or, if decoding is set, takes them from it. So one list of fields serves for both.
type codec struct {
	b        []byte
	decoding bool
	// bad is set once decoding has failed.
	bad bool
}

func numbers[T ~int8 | ~int16 | ~uint16 | ~int32 | ~uint32 | ~int64](c *codec, fields ...*T) {
	for _, field := range fields {
		if !c.decoding {
			c.b = binary.AppendVarint(c.b, int64(*field))
			continue
		}
		value, size := binary.Varint(c.b)
		if size <= 0 || int64(T(value)) != value {
			c.bad = true
			return
		}
		*field = T(value)
		c.b = c.b[size:]
	}
}

// flag handles a boolean as the number 0 or 1.
func (c *codec) flag(field *bool) {
	var n int8
	if *field {
		n = 1
	}
	numbers(c, &n)
	if c.decoding {
		*field = n == 1
		c.bad = c.bad || n != 0 && n != 1
	}
}

// list handles the number of elements, and then each of them.
func list[T any](c *codec, elements *[]T, fields func(*T)) {
	n := int64(len(*elements))
	numbers(c, &n)
	if c.decoding && (n < 0 || n > int64(len(c.b))) {
		c.bad = true
		return
	}
	if c.decoding && n > 0 {
		*elements = make([]T, n)
	}
	for i := range *elements {
		fields(&(*elements)[i])
	}
}
