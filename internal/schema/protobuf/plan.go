package protobuf

import (
	"cmp"
	"slices"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/schema"
)

// A decoder has the plans of a schema's messages. It doesn't change after it is compiled.
type decoder struct {
	tokens      int     // of the schema and its references
	hasEntries  bool    // whether some messages aren't in their text
	top         []*plan // of the schema's own file
	plans       map[protoreflect.FullName]*plan
	enums       map[protoreflect.FullName]enum
	own         []*plan            // the messages that a payload can be, each before those within it
	byShortName map[string][]*plan // of own
	only        *plan              // nil unless the schema names the message; then payloads have no indexes
	forGlue     []*plan            // of the file that has only
}

// A plan has what is known about a message type before a payload is read.
type plan struct {
	desc       protoreflect.MessageDescriptor
	nested     []*plan
	written    []*plan  // those of nested that are in the schema's text
	fields     []*field // in the order of the output
	always     []*field // those without presence
	numbered   []*field // sorted by number
	isEntry    bool     // of a map
	special    special  // nil for an ordinary message
	*planRules          // nil unless an encoder has the plan
}

// A field is a field or an extension in a plan.
type field struct {
	desc   protoreflect.FieldDescriptor
	number protowire.Number
	rank   int32 // its index in plan.fields
	// slot is its rank, or that of the first member of its oneof. The members of a oneof are declared together.
	slot        int32
	key         schema.Literal // `"name":`
	kind        protoreflect.Kind
	wire        protowire.Type // unless it is packed
	repeated    bool
	isMap       bool
	presence    bool
	onlyUTF8    bool   // other strings are an error
	rivals      int    // how many members its oneof has
	unset       uint64 // the bits of its default value
	message     *plan  // of its type, which is the entry for a map
	enum        enum
	*fieldRules // nil unless an encoder has the field
}

func (p *plan) name() string { return string(p.desc.FullName()) }

// find returns the field with a number, or nil.
func (p *plan) find(number protowire.Number) *field {
	if i := uint(number - 1); i < uint(len(p.numbered)) && p.numbered[i].number == number {
		return p.numbered[i]
	}
	i, ok := slices.BinarySearchFunc(p.numbered, number, func(f *field, n protowire.Number) int { return cmp.Compare(f.number, n) })
	if !ok {
		return nil
	}
	return p.numbered[i]
}

// descriptorPlan returns the plan of FileDescriptorProto.
var descriptorPlan = sync.OnceValue(func() *plan {
	return newDecoder(descriptorpb.File_google_protobuf_descriptor_proto).plans["google.protobuf.FileDescriptorProto"]
})

// newDecoder makes the plans for files. The last one is the schema's own.
func newDecoder(files ...protoreflect.FileDescriptor) *decoder {
	d := &decoder{plans: map[protoreflect.FullName]*plan{}, enums: map[protoreflect.FullName]enum{}}
	var extensions []protoreflect.ExtensionDescriptors
	var declare func(protoreflect.MessageDescriptors) []*plan
	declare = func(messages protoreflect.MessageDescriptors) (plans []*plan) {
		for i := range messages.Len() {
			m := messages.Get(i)
			extensions = append(extensions, m.Extensions())
			p := &plan{desc: m, nested: declare(m.Messages()), isEntry: m.IsMapEntry()}
			d.plans[m.FullName()], plans = p, append(plans, p)
		}
		return plans
	}
	for _, file := range files {
		extensions = append(extensions, file.Extensions())
		d.top = declare(file.Messages())
	}
	for _, p := range d.plans {
		for i := range p.desc.Fields().Len() {
			f := p.desc.Fields().Get(i)
			d.addField(p, f, string(f.Name()))
		}
	}
	d.addExtensions(extensions)
	for _, p := range d.plans {
		p.numbered = slices.SortedFunc(slices.Values(p.fields), func(a, b *field) int { return cmp.Compare(a.number, b.number) })
		p.special = findSpecial(p)
	}
	return d
}

// addExtensions adds the first extension that has a number. The linker lets no field have it.
func (d *decoder) addExtensions(lists []protoreflect.ExtensionDescriptors) {
	type place struct {
		*plan
		number protowire.Number
	}
	taken := map[place]bool{}
	for _, list := range lists {
		for i := range list.Len() {
			x := list.Get(i)
			if at := (place{d.plans[x.ContainingMessage().FullName()], x.Number()}); !taken[at] {
				taken[at] = true
				d.addField(at.plan, x, "["+string(x.FullName())+"]")
			}
		}
	}
}

func (d *decoder) addField(p *plan, desc protoreflect.FieldDescriptor, name string) {
	rank := int32(len(p.fields))
	f := &field{
		desc: desc, number: desc.Number(), rank: rank, slot: rank, key: schema.NewLiteral(`"` + name + `":`), // the linker allows only identifiers
		kind: desc.Kind(), wire: wireTypes[desc.Kind()], repeated: desc.Cardinality() == protoreflect.Repeated, isMap: desc.IsMap(),
		presence: desc.HasPresence() || desc.IsExtension(), onlyUTF8: needsUTF8(desc),
	}
	if m := desc.Message(); m != nil {
		f.message = d.plans[m.FullName()]
	}
	if e := desc.Enum(); e != nil {
		if d.enums[e.FullName()] == nil {
			d.enums[e.FullName()] = newEnum(e)
		}
		f.enum, f.unset = d.enums[e.FullName()], uint64(e.Values().Get(0).Number())
	}
	if o := desc.ContainingOneof(); o != nil {
		f.rivals, f.slot = o.Fields().Len(), int32(o.Fields().Get(0).Index())
	}
	if !f.presence {
		p.always = append(p.always, f)
	}
	p.fields = append(p.fields, f)
}

// needsUTF8 reports whether the protobuf module rejects a value of a field that isn't valid UTF-8.
func needsUTF8(desc protoreflect.FieldDescriptor) bool {
	if desc.Kind() != protoreflect.StringKind {
		return false
	}
	if f, ok := desc.(interface{ EnforceUTF8() bool }); ok && desc.Syntax() == protoreflect.Editions {
		return f.EnforceUTF8()
	}
	return desc.Syntax() == protoreflect.Proto3
}

// wireTypes leaves out the varints, whose type is 0.
var wireTypes = [protoreflect.Sint64Kind + 1]protowire.Type{
	protoreflect.Fixed32Kind: protowire.Fixed32Type, protoreflect.Fixed64Kind: protowire.Fixed64Type,
	protoreflect.Sfixed32Kind: protowire.Fixed32Type, protoreflect.Sfixed64Kind: protowire.Fixed64Type,
	protoreflect.FloatKind: protowire.Fixed32Type, protoreflect.DoubleKind: protowire.Fixed64Type,
	protoreflect.StringKind: protowire.BytesType, protoreflect.BytesKind: protowire.BytesType,
	protoreflect.MessageKind: protowire.BytesType, protoreflect.GroupKind: protowire.StartGroupType,
}
