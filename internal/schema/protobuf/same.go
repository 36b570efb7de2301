package protobuf

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema"
)

// Same reports whether two schemas give all payloads the same meaning. Comments, options and the order of fields don't count,
// and a text equals its descriptor. The order of messages does count, because payloads name them by their indexes.
func Same(a, b *schema.Schema) (bool, error) {
	x, err := newLoader(a.References).compile(a)
	if err != nil {
		return false, err
	}
	y, err := newLoader(b.References).compile(b)
	if err != nil {
		return false, err
	}
	c := comparison{seen: map[[2]*plan]bool{}}
	same := c.addAll(x.top, y.top)
	for ; same && len(c.queue) > 0; c.queue = c.queue[1:] {
		same = c.compare(c.queue[0][0], c.queue[0][1])
	}
	return same, nil
}

// comparison has the pairs of messages that must be the same.
type comparison struct {
	seen  map[[2]*plan]bool
	queue [][2]*plan
}

func (c *comparison) add(a, b *plan) {
	pair := [2]*plan{a, b}
	if !c.seen[pair] {
		c.seen[pair] = true
		c.queue = append(c.queue, pair)
	}
}

// addAll adds the messages with the same index, and reports whether each has a partner. A text has no entries of maps, so
// they have no fixed place.
func (c *comparison) addAll(a, b []*plan) bool {
	isEntry := func(p *plan) bool { return p.isEntry }
	a = slices.DeleteFunc(slices.Clone(a), isEntry)
	b = slices.DeleteFunc(slices.Clone(b), isEntry)
	for i := range min(len(a), len(b)) {
		c.add(a[i], b[i])
	}
	return len(a) == len(b)
}

func (c *comparison) compare(a, b *plan) bool {
	return a.name() == b.name() && slices.EqualFunc(a.numbered, b.numbered, c.compareFields) && c.addAll(a.nested, b.nested)
}

func (c *comparison) compareFields(a, b *field) bool {
	sameType := a.kind == b.kind && a.repeated == b.repeated && a.isMap == b.isMap && a.presence == b.presence
	if !sameType || a.number != b.number || a.desc.Name() != b.desc.Name() || oneofName(a.desc) != oneofName(b.desc) {
		return false
	}
	if a.message != nil {
		c.add(a.message, b.message)
	}
	return a.desc.Enum() == nil || a.unset == b.unset && sameValues(a.desc.Enum().Values(), b.desc.Enum().Values())
}

// oneofName is empty for a field that has no rivals.
func oneofName(f protoreflect.FieldDescriptor) protoreflect.Name {
	if o := f.ContainingOneof(); o != nil && o.Fields().Len() > 1 {
		return o.Name()
	}
	return ""
}

func sameValues(a, b protoreflect.EnumValueDescriptors) bool {
	for i := range a.Len() {
		other := b.ByNumber(a.Get(i).Number())
		if other == nil || writtenName(other) != writtenName(a.Get(i)) {
			return false
		}
	}
	return a.Len() == b.Len()
}
