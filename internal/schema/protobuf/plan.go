package protobuf

import (
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A decoder has the plans of a schema's messages. It doesn't change after newDecoder.
type decoder struct {
	tokens     int     // of the schema and its references
	hasEntries bool    // whether some messages aren't in their text
	top        []*plan // of the schema's own file
	plans      map[protoreflect.FullName]*plan
}

// A plan has what is known about a message type before a payload is read.
type plan struct {
	desc     protoreflect.MessageDescriptor
	nested   []*plan
	written  []*plan  // those of nested that are in the schema's text
	fields   []*field // in the order of the output
	always   []*field // those without presence
	byNumber map[protoreflect.FieldNumber]*field
	special  special // nil for an ordinary message
}

// A field is a field or an extension in a plan.
type field struct {
	desc     protoreflect.FieldDescriptor
	rank     int    // its index in plan.fields
	key      string // `"name":`
	kind     protoreflect.Kind
	repeated bool
	isMap    bool
	presence bool
	rivals   int   // how many members its oneof has
	message  *plan // of its type, which is the entry for a map
}

// descriptorPlan returns the plan of FileDescriptorProto.
var descriptorPlan = sync.OnceValue(func() *plan {
	return newDecoder(descriptorpb.File_google_protobuf_descriptor_proto).plans["google.protobuf.FileDescriptorProto"]
})

// newDecoder makes the plans for files. The last one is the schema's own.
func newDecoder(files ...protoreflect.FileDescriptor) *decoder {
	d := &decoder{plans: map[protoreflect.FullName]*plan{}}
	var extensions []protoreflect.ExtensionDescriptors
	var declare func(protoreflect.MessageDescriptors) []*plan
	declare = func(messages protoreflect.MessageDescriptors) (plans []*plan) {
		for i := range messages.Len() {
			m := messages.Get(i)
			extensions = append(extensions, m.Extensions())
			p := &plan{desc: m, nested: declare(m.Messages()), byNumber: map[protoreflect.FieldNumber]*field{}}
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
	for _, list := range extensions {
		for i := range list.Len() {
			x := dynamicpb.NewExtensionType(list.Get(i)).TypeDescriptor()
			if p := d.plans[x.ContainingMessage().FullName()]; p.byNumber[x.Number()] == nil {
				d.addField(p, x, "["+string(x.FullName())+"]")
			}
		}
	}
	for _, p := range d.plans {
		p.special = findSpecial(p)
	}
	return d
}

func (d *decoder) addField(p *plan, desc protoreflect.FieldDescriptor, name string) {
	f := &field{
		desc: desc, rank: len(p.fields), key: `"` + name + `":`, // the linker allows only identifiers
		kind: desc.Kind(), repeated: desc.Cardinality() == protoreflect.Repeated, isMap: desc.IsMap(),
		presence: desc.HasPresence() || desc.IsExtension(),
	}
	if m := desc.Message(); m != nil {
		f.message = d.plans[m.FullName()]
	}
	if o := desc.ContainingOneof(); o != nil {
		f.rivals = o.Fields().Len()
	}
	if !f.presence {
		p.always = append(p.always, f)
	}
	p.fields, p.byNumber[desc.Number()] = append(p.fields, f), f
}

// FindExtensionByNumber implements protoregistry.ExtensionTypeResolver.
func (d *decoder) FindExtensionByNumber(m protoreflect.FullName, n protoreflect.FieldNumber) (protoreflect.ExtensionType, error) {
	if f := d.plans[m].byNumber[n]; f != nil {
		return f.desc.(protoreflect.ExtensionTypeDescriptor).Type(), nil
	}
	return nil, protoregistry.NotFound
}

// FindExtensionByName implements protoregistry.ExtensionTypeResolver. The wire format has no names.
func (*decoder) FindExtensionByName(protoreflect.FullName) (protoreflect.ExtensionType, error) {
	return nil, protoregistry.NotFound
}
