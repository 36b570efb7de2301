package avro

import (
	"fmt"
	"slices"

	"klogfs/internal/schema/value"
)

func (b *builder) addRecord(n *node, v *value.Value) error {
	if n.debezium != nil && (v.Kind == value.String || v.Kind == value.Number) {
		return b.addVariableScale(v)
	} else if v.Kind != value.Object {
		return v.Expected(describe(n))
	}
	first := len(b.members)
	b.members = append(b.members, make([]*value.Value, len(n.children))...)
	err := b.addFields(n, v, first)
	b.members = slices.Delete(b.members, first, len(b.members))
	return err
}

// addFields uses b.members from the index first. It looks for unknown fields first, because a misspelled one is also missing.
func (b *builder) addFields(n *node, v *value.Value, first int) error {
	if err := b.spend(len(n.children) / 16); err != nil {
		return err
	}
	for i := range v.Children {
		member, field := &v.Children[i], i
		if i >= len(n.names) || n.names[i] != string(member.Name) {
			var ok bool
			if field, ok = n.index[string(member.Name)]; !ok {
				name := string(member.Name)
				return value.InMember(name, &unknownFieldError{n, name})
			}
		}
		b.members[first+field] = member
	}
	for i, field := range n.children {
		var err error
		switch member := b.members[first+i]; {
		case member != nil:
			err = b.add(field, member)
		case !n.isOptional(i):
			err = fmt.Errorf("it is missing and has no default; expected %s", describe(field))
		case b.trials > 0: // an invalid default must not decide between branches
			err = b.spend(1)
		case !b.addMissing(n, i, 0):
			err = fmt.Errorf("it is missing, and its default in the schema is invalid; expected %s", describe(field))
		}
		if err != nil {
			return value.InMember(n.names[i], err)
		}
	}
	return nil
}

// addVariableScale appends a number as Debezium's record for decimals.
func (b *builder) addVariableScale(v *value.Value) (err error) {
	b.noteNotAvro(true)
	var scale int
	b.scratch, scale, err = appendUnscaled(b.scratch[:0], v)
	b.addLong(int64(scale))
	b.addBytes(b.scratch)
	return err
}
