package topictext

import "encoding/binary"

// packed has offsets in little memory, as their differences from earlier ones. A round of a wide topic often changes only one offset.
// Nobody changes a packed, and nil has no offsets.
type packed struct {
	// base is nil if the differences are those from 0.
	base *packed
	// changes has two varints for each offset that differs: how many offsets come before it unchanged, and the difference.
	changes []byte
	count   int32
	// chain is the memory of this one and of its bases, except the last.
	chain int32
}

// packedBytes is the memory of a packed without its changes.
const packedBytes = 48

// pack returns offsets as their differences from a base. It does without the base if the chain would take long to unpack.
func pack(o offsets, base *packed) *packed {
	const longestPerOffset = 8
	if base != nil && int(base.chain) > longestPerOffset*len(o)+16*packedBytes {
		base = nil
	}
	p := &packed{base: base, count: int32(len(o))}
	before := base.unpack()
	next := 0
	for i, offset := range o {
		if offset != before.of(i) {
			p.changes = binary.AppendUvarint(p.changes, uint64(i-next))
			p.changes = binary.AppendVarint(p.changes, offset-before.of(i))
			next = i + 1
		}
	}
	if base != nil {
		p.chain = base.chain + int32(p.memory())
	}
	return p
}

// memory returns the bytes that it needs without its base.
func (p *packed) memory() int64 {
	if p == nil {
		return 0
	}
	return packedBytes + int64(cap(p.changes))
}

func (p *packed) unpack() offsets {
	if p == nil {
		return nil
	}
	o := make(offsets, p.count) // no base has more, because logs are only added
	for ; p != nil; p = p.base {
		i := 0
		for rest := p.changes; len(rest) > 0; i++ {
			unchanged, n := binary.Uvarint(rest)
			difference, m := binary.Varint(rest[n:])
			i += int(unchanged)
			o[i] += difference
			rest = rest[n+m:]
		}
	}
	return o
}
