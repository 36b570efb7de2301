package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"klogfs/internal/schema"
)

// readPayload reads a payload as the message that its indexes select.
//
// Serializers disagree about the indexes of nested messages. Java's count those in the schema's text, and Python's also
// the entry of each map field. The second count is used if only its message fits.
func (r *renderer) readPayload(payload schema.Payload) (*plan, message, error) {
	if r.only != nil {
		m, err := r.readAnew(r.only, payload.Data)
		return r.only, m, err
	}
	if v := r.w.Variant; v != nil && v.Message != "" {
		return r.readNamed(v.Message, payload.Data)
	}
	var m message
	p, data, err := r.choose(payload, func(p *plan) []*plan { return p.written })
	if err == nil {
		m, err = r.readAnew(p, data)
	}
	if err == nil && !m.hasUnknown() || !r.hasEntries {
		return p, m, err
	}
	other, otherData, otherErr := r.choose(payload, func(p *plan) []*plan { return p.nested })
	if otherErr != nil || other == p {
		return p, m, err
	}
	first := r.reader
	r.reader = reader{}
	if otherMessage, otherErr := r.readAnew(other, otherData); otherErr == nil && !otherMessage.hasUnknown() {
		return other, otherMessage, nil
	}
	r.reader = first
	return p, m, err
}

// readNamed reads data as the message with a name. A short name means the top-level message if nested ones have it too,
// because a record can't be asked for a better name.
func (r *renderer) readNamed(name string, data []byte) (*plan, message, error) {
	p, err := r.findOwn(name, true)
	if err != nil {
		return nil, nil, err
	}
	m, err := r.readAnew(p, data)
	return p, m, err
}

// readAnew reads all of data as a message, and forgets what was read before.
func (r *renderer) readAnew(p *plan, data []byte) (message, error) {
	r.data, r.done = data, r.done[:0]
	r.values, r.messages, r.anyBytes = 0, 0, anyCopies*len(data)+anySlack
	return r.read(p, 0, len(data))
}

// choose returns the type of a payload and its fields. counted returns the nested messages that have an index.
func (d *decoder) choose(payload schema.Payload, counted func(*plan) []*plan) (*plan, []byte, error) {
	if payload.Header == nil {
		return d.cutIndexes(payload.Data, counted)
	}
	p, _, err := d.cutIndexes(payload.Header, counted)
	return p, payload.Data, err
}

var errIndexes = errors.New("its message indexes are not valid")

// cutIndexes returns the message type that the indexes at the start of b select, and what follows them.
func (d *decoder) cutIndexes(b []byte, counted func(*plan) []*plan) (*plan, []byte, error) {
	count, n := protowire.ConsumeVarint(b)
	if n < 0 {
		return nil, nil, errIndexes
	}
	if b = b[n:]; count == 0 {
		return d.top[0], b, nil
	}
	// Zigzag encoding doubles a number. Old Python clients didn't use it, which shows if their count is odd.
	factor := 2 - count%2
	var p *plan
	choices := d.top
	for range count / factor {
		index, n := protowire.ConsumeVarint(b)
		if n < 0 || index%factor != 0 {
			return nil, nil, errIndexes
		}
		if index /= factor; index >= uint64(len(choices)) || choices[index].isEntry {
			return nil, nil, fmt.Errorf("the schema has no message with index %d", index)
		}
		p, b = choices[index], b[n:]
		choices = counted(p)
	}
	return p, b, nil
}

// setIndexes gives messages, and those within them, the indexes that Java's serializer writes. path leads to their parent.
func setIndexes(plans []*plan, path []byte, depth int) {
	for i, p := range plans {
		own := binary.AppendVarint(slices.Clip(path), int64(i))
		if p.indexes = append(binary.AppendVarint(nil, int64(depth+1)), own...); depth == 0 && i == 0 {
			p.indexes = []byte{0}
		}
		setIndexes(p.written, own, depth+1)
	}
}

// IndexesSize returns the length of the message indexes at the start of a result of Encode. It returns 0 for bytes that
// don't begin with indexes.
func IndexesSize(encoded []byte) int {
	count, size := binary.Varint(encoded)
	if size <= 0 || count < 0 {
		return 0
	}
	for range count {
		_, n := binary.Varint(encoded[size:])
		if n <= 0 {
			return 0
		}
		size += n
	}
	return size
}
