// Package fingerprint condenses values into one number. The result is the same in every process, because inode numbers
// are made from it, and programs save these.
package fingerprint

import (
	"encoding/binary"
	"hash/fnv"
	"slices"
)

// Of returns the fingerprint of some numbers. It is 0 if all of them are.
func Of(numbers ...int64) uint64 {
	if !slices.ContainsFunc(numbers, func(n int64) bool { return n != 0 }) {
		return 0
	}
	h := fnv.New64a()
	for _, n := range numbers {
		_, _ = h.Write(binary.BigEndian.AppendUint64(nil, uint64(n))) // it never fails
	}
	return h.Sum64()
}

// OfNames returns the fingerprint of some names.
func OfNames(names ...string) uint64 {
	h := fnv.New64a()
	for _, name := range names {
		_, _ = h.Write(append([]byte(name), 0)) // it never fails
	}
	return h.Sum64()
}
