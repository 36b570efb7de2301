package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"klogfs/internal/base/usertext"
	"klogfs/internal/schema/value"
)

// The members that aren't fields.
const unknownMember, typeMember = "@unknown", "@type"

// A member is a member of an object with its field.
type member struct {
	*field
	v *value.Value
}

// object appends a message that is given as an object of its fields.
func (b *builder) object(p *plan, v *value.Value) error { return b.objectExcept(p, v, nil) }

// objectExcept is like object, but skips one member.
func (b *builder) objectExcept(p *plan, v, skipped *value.Value) error {
	if v.Kind != value.Object {
		return v.Expected("an object for " + p.String())
	}
	first := len(b.members)
	var unknown *value.Value
	for i := range v.Children {
		child := &v.Children[i]
		switch f := p.byName[string(child.Name)]; {
		case child == skipped:
		case string(child.Name) == unknownMember:
			unknown = child
		case f == nil:
			return value.InMember(string(child.Name), noSuchField(p, string(child.Name)))
		default:
			b.members = append(b.members, member{f, child})
		}
	}
	set, err := arrange(p, b.members[first:])
	if err != nil {
		return err
	}
	for _, m := range set {
		if err := b.field(m.field, m.v); err != nil {
			return value.InMember(string(m.v.Name), err)
		}
	}
	if b.members = b.members[:first]; unknown != nil && unknown.Kind != value.Null {
		if b.out, err = appendUnknown(b.out, p, unknown); err != nil {
			return value.InMember(unknownMember, err)
		}
	}
	return nil
}

// arrange checks the members of an object together. It returns those that set a field, sorted by number.
func arrange(p *plan, members []member) ([]member, error) {
	slices.SortStableFunc(members, func(a, b member) int { return cmp.Compare(a.rank, b.rank) })
	set := members[:0]
	var previous member
	for _, m := range members {
		switch {
		case m.field == previous.field:
			return nil, value.InMember(string(m.v.Name), fmt.Errorf("it is the same field as %.60q; remove one", previous.v.Name))
		case m.v.Kind == value.Null && (!m.takesNull || m.repeated):
		case len(set) > 0 && set[len(set)-1].slot == m.slot:
			return nil, value.InMember(string(m.v.Name),
				fmt.Errorf("%.60q is set too, and both are in the oneof %.60s; remove one", set[len(set)-1].v.Name, m.desc.ContainingOneof().Name()))
		default:
			set = append(set, m)
		}
		previous = m
	}
	for _, f := range p.required { // the official libraries refuse to read a message without them
		if _, ok := slices.BinarySearchFunc(set, f.rank, func(m member, rank int32) int { return cmp.Compare(m.rank, rank) }); !ok {
			return nil, value.InMember(f.name, fmt.Errorf("it is missing, but %s requires it", p))
		}
	}
	slices.SortFunc(set, func(a, b member) int { return cmp.Compare(a.number, b.number) })
	return set, nil
}

func noSuchField(p *plan, name string) error {
	if len(p.fields) == 0 {
		return fmt.Errorf("%s has no fields", p)
	}
	names, plain := make([]string, len(p.fields)), make([]string, len(p.fields))
	for i, f := range p.fields {
		names[i], plain[i] = f.name, squeeze(f.name)
	}
	i := slices.Index(plain, squeeze(name))
	if i < 0 {
		i = slices.Index(plain, usertext.NearMiss(squeeze(name), plain))
	}
	if i >= 0 {
		return fmt.Errorf("%s has no such field; did you mean %.100q?", p, names[i])
	}
	return fmt.Errorf("%s has no such field; it has %s", p, list(names, strings.Clone))
}

var withoutMarks = strings.NewReplacer("_", "", "-", "", "[", "", "]", "")

// squeeze removes what differs between the spellings of a name.
func squeeze(name string) string { return strings.ToLower(withoutMarks.Replace(name)) }

// appendUnknown appends the bytes of "@unknown". They must not set a field that the schema has, because they would
// silently override its member.
func appendUnknown(dst []byte, p *plan, v *value.Value) ([]byte, error) {
	out, err := v.AppendBytes(dst)
	if err != nil {
		return dst, err
	}
	for rest := out[len(dst):]; len(rest) > 0; {
		number, wire, n := protowire.ConsumeField(rest)
		if n < 0 || !number.IsValid() {
			return dst, errors.New("its bytes are not valid Protobuf fields; restore or remove it")
		}
		if f := p.find(number); f != nil && (f.wire == wire || f.repeated && f.message == nil && wire == protowire.BytesType) {
			return dst, fmt.Errorf("it contains field %d, which this schema knows; set %.100q instead", number, f.name)
		}
		rest = rest[n:]
	}
	return out, nil
}
