package protobuf

import (
	"fmt"
	"slices"

	"klogfs/internal/schema/value"
)

const nameOne = `name one in "message" of "valueSchema" or "keySchema" in write.jsonl, or with --value-message or --key-message of klogfs produce`

// choose returns the message type for a value.
//
// It doesn't prefer a message of which the value has all fields. {"id":1} has all fields of a key, but may be an order
// whose other fields an edit, an older schema or the standard JSON mapping has left out.
func (b *builder) choose(v *value.Value, name string) (*plan, error) {
	d := b.decoder
	if d.only != nil {
		return d.only, nil
	}
	if name != "" {
		return d.findOwn(name, false)
	} else if len(d.top) == 1 {
		return d.top[0], nil
	}
	var space [4]*plan
	fitting := space[:0]
	for _, p := range d.own {
		// A nested message is never chosen. But if the decoder could have printed the value for one, that is a doubt.
		if strangers(p, v) == 0 && (p.isTop() || missing(p, v) == 0) && b.try(p, v) == nil {
			fitting = append(fitting, p)
		}
	}
	switch {
	case len(fitting) == 0:
		return nil, b.explainMisfit(v)
	case len(fitting) > 1:
		return nil, fmt.Errorf("the value fits several messages: %s; %s", list(fitting, (*plan).name), nameOne)
	case !fitting[0].isTop():
		return nil, fmt.Errorf("the value fits no top-level message, only %.100s; %s", fitting[0].name(), nameOne)
	}
	return fitting[0], nil
}

// try encodes a value, and drops the result.
func (b *builder) try(p *plan, v *value.Value) error {
	size, members := len(b.out), len(b.members)
	err := b.message(p, v)
	b.out, b.members = b.out[:size], b.members[:members]
	return err
}

// explainMisfit returns the error of the top-level message that knows most members of a value, and lacks fewest.
func (b *builder) explainMisfit(v *value.Value) error {
	var best *plan
	var bestScore []int
	for _, p := range b.decoder.own {
		if score := []int{strangers(p, v), missing(p, v)}; p.isTop() && (best == nil || slices.Compare(score, bestScore) < 0) {
			best, bestScore = p, score
		}
	}
	e := withPath(b.try(best, v))
	return &value.PathError{Path: e.Path, Err: fmt.Errorf("%w (no message fits; the closest is %.100s)", e.Err, best.name())}
}

// strangers counts the members of a value that can't be fields of a message.
func strangers(p *plan, v *value.Value) (n int) {
	if p.form != nil {
		return 0
	} else if v.Kind != value.Object {
		return 1
	}
	for i := range v.Children {
		if name := v.Children[i].Name; p.byName[string(name)] == nil && string(name) != unknownMember {
			n++
		}
	}
	return n
}

// missing counts the fields that the decoder always prints for a message, and a value doesn't have.
func missing(p *plan, v *value.Value) int {
	n := len(p.always)
	for i := range v.Children {
		name := v.Children[i].Name
		if f := p.byName[string(name)]; f != nil && !f.presence && f.name == string(name) {
			n--
		}
	}
	return n
}
