package protobuf

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/dynamicpb"

	"klogfs/internal/schema"
)

// topMessage is the message of a payload, ready to be written.
type topMessage struct {
	*dynamicpb.Message
	plan     *plan
	renderer *renderer
}

// read unmarshals a payload as the message that its indexes select.
//
// Serializers disagree about the indexes of nested messages. Java's count those in the schema's text, and Python's also
// the entry of each map field. The second count is used if only its message fits.
func (d *decoder) read(w *schema.Writer, p schema.Payload) (topMessage, error) {
	m, err := d.readAs(w, p, func(p *plan) []*plan { return p.written })
	if err == nil && len(m.GetUnknown()) == 0 || !d.hasEntries {
		return m, err
	}
	if other, err := d.readAs(w, p, func(p *plan) []*plan { return p.nested }); err == nil && len(other.GetUnknown()) == 0 {
		return other, nil
	}
	return m, err
}

// readAs is like read. counted returns the nested messages that have an index.
func (d *decoder) readAs(w *schema.Writer, p schema.Payload, counted func(*plan) []*plan) (m topMessage, err error) {
	data := p.Data
	if p.Header != nil {
		m.plan, _, err = d.cutIndexes(p.Header, counted)
	} else {
		m.plan, data, err = d.cutIndexes(data, counted)
	}
	if err != nil {
		return m, err
	}
	m.renderer = &renderer{w: w, decoder: d, anyBytes: anyCopies*len(data) + anySlack}
	m.Message, err = m.renderer.unmarshal(m.plan, data)
	return m, err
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
		if index /= factor; index >= uint64(len(choices)) || choices[index].desc.IsMapEntry() {
			return nil, nil, fmt.Errorf("the schema has no message with index %d", index)
		}
		p, b = choices[index], b[n:]
		choices = counted(p)
	}
	return p, b, nil
}
