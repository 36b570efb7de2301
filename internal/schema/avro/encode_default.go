package avro

import (
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// The methods in this file append defaults, and report whether these are valid. A schema has them in its own kind of
// JSON: bytes are code points, a union has no tag, and a logical type is its underlying type.

// addMissing appends the field of a record that has the index i. depth counts the levels within defaults.
func (b *builder) addMissing(n *node, i, depth int) bool {
	if n.hasDefault(i) {
		return b.addDefault(n.children[i], n.defaults[i], depth)
	}
	return b.addDefault(n.children[i], nil, depth)
}

func (b *builder) addDefault(n *node, v any, depth int) bool {
	if b.spend(1) != nil || depth > schema.MaxDepth { // a default can contain itself
		return false
	}
	if n.kind == kindUnion {
		return b.addDefaultBranch(n, v, depth)
	}
	switch v := v.(type) {
	case bool:
		b.addBool(v)
		return n.kind == kindBoolean
	case json.Number:
		return b.addDefaultNumber(n, string(v))
	case string:
		return b.addDefaultString(n, v)
	case []any:
		if n.kind != kindArray {
			return false
		}
		b.beginBlock(len(v))
		valid := !slices.ContainsFunc(v, func(v any) bool { return !b.addDefault(n.children[0], v, depth+1) })
		b.addLong(0)
		return valid
	case map[string]any:
		return n.kind == kindMap && b.addDefaultMap(n, v, depth+1) || n.kind == kindRecord && b.addDefaultRecord(n, v, depth+1)
	}
	return n.kind == kindNull
}

// addDefaultBranch takes the first branch that fits, as Avro does since 1.12. Before, only the first branch was valid.
func (b *builder) addDefaultBranch(n *node, v any, depth int) bool {
	start := len(b.out)
	for i, branch := range n.children {
		if b.addLong(int64(i)); b.addDefault(branch, v, depth) {
			return true
		}
		b.out = b.out[:start]
	}
	return false
}

func (b *builder) addDefaultNumber(n *node, text string) bool {
	switch n.kind {
	case kindFloat, kindDouble: // the schema's author chose the digits, and each reader rounds them
		f, err := strconv.ParseFloat(text, floatBits(n))
		b.addFloat(n, f)
		return err == nil
	case kindInt, kindLong:
		i, err := strconv.ParseInt(text, 10, 64)
		if err != nil { // such as 1.0
			i, err = (&value.Value{Kind: value.Number, Text: []byte(text)}).Int(math.MinInt64, math.MaxInt64)
		}
		b.addLong(i)
		return err == nil && (n.kind == kindLong || i == int64(int32(i)))
	default:
		return false
	}
}

func (b *builder) addDefaultString(n *node, text string) bool {
	switch n.kind {
	case kindString:
		b.addLong(int64(len(text)))
		b.out = append(b.out, text...)
		return true
	case kindEnum:
		i, ok := n.index[text]
		b.addLong(int64(i))
		return ok
	case kindFloat, kindDouble: // NaN or an infinity
		f, err := (&value.Value{Kind: value.String, Text: []byte(text)}).Float(floatBits(n))
		b.addFloat(n, f)
		return err == nil
	case kindBytes, kindFixed:
		b.scratch = b.scratch[:0]
		for _, c := range text {
			if c > math.MaxUint8 {
				return false
			}
			b.scratch = append(b.scratch, byte(c))
		}
		if n.kind == kindBytes {
			b.addLong(int64(len(b.scratch)))
		}
		b.out = append(b.out, b.scratch...)
		return n.kind == kindBytes || len(b.scratch) == n.size
	default:
		return false
	}
}

func (b *builder) addDefaultMap(n *node, entries map[string]any, depth int) bool {
	if len(entries) > 0 {
		b.beginBlock(len(entries))
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			if b.addBytes([]byte(key)); !b.addDefault(n.children[0], entries[key], depth) {
				return false
			}
		}
	}
	b.addLong(0)
	return true
}

func (b *builder) addDefaultRecord(n *node, members map[string]any, depth int) bool {
	for i, field := range n.children {
		if v, ok := members[n.names[i]]; ok && !b.addDefault(field, v, depth) || !ok && !b.addMissing(n, i, depth) {
			return false
		}
	}
	return true
}
