package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// listForGlue returns all messages in the file of one, as AWS Glue numbers them: by their full names, with the entries of maps.
func (d *decoder) listForGlue(one *plan) (all []*plan) {
	for _, p := range d.plans {
		if one != nil && p.desc.ParentFile() == one.desc.ParentFile() {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b *plan) int { return cmp.Compare(a.desc.FullName(), b.desc.FullName()) })
	return all
}

// CutGlueIndex removes the number of the message, which Glue's serializer writes first. It must be that of the user's message.
func (d *decoder) CutGlueIndex(data []byte) ([]byte, error) {
	index, size := protowire.ConsumeVarint(data)
	switch {
	case size < 0:
		return nil, errors.New("it lacks the number of its message")
	case index >= uint64(len(d.forGlue)):
		return nil, fmt.Errorf("the file has no message with its number %d; give the producer's file", index)
	case d.forGlue[index] != d.only:
		return nil, fmt.Errorf("by its number, it is the message %.100s; name that one, or give the producer's file", d.forGlue[index].name())
	}
	return data[size:], nil
}
