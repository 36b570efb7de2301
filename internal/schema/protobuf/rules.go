package protobuf

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// planRules has what only an encoder needs to know about a message type.
type planRules struct {
	indexes  []byte            // nil unless it is in the schema's own file
	byName   map[string]*field // also by the names of the standard JSON mapping; nil if two fields share one
	required []*field
	form     form // nil for an ordinary message
}

// fieldRules has what only an encoder needs to know about a field.
type fieldRules struct {
	name      string // as the decoder prints it
	packed    bool
	takesNull bool // null is a value of its type, and doesn't mean that it is unset
	names     *enumNames
}

// addRules prepares a plan for an encoder.
func (p *plan) addRules(n *notes) {
	p.planRules = &planRules{byName: make(map[string]*field, len(p.fields))}
	if p.special != nil {
		p.form = findForm(p.desc.FullName())
	}
	for _, f := range p.fields {
		f.addRules(n)
		if f.desc.Cardinality() == protoreflect.Required {
			p.required = append(p.required, f)
		}
		if f.desc.IsExtension() {
			continue
		}
		for _, alias := range []string{f.desc.JSONName(), n.jsonNames[f.desc.FullName()]} {
			if other, taken := p.byName[alias]; taken && other != f {
				p.byName[alias] = nil
			} else if alias != "" {
				p.byName[alias] = f
			}
		}
	}
	for _, f := range p.fields { // the names that the decoder prints win
		p.byName[f.name] = f
	}
}

func (f *field) addRules(n *notes) {
	f.fieldRules = &fieldRules{name: string(f.desc.Name())}
	if f.desc.IsExtension() {
		f.name = "[" + string(f.desc.FullName()) + "]"
	}
	if f.repeated && f.message == nil && f.wire != protowire.BytesType {
		packed, given := n.packed[f.desc.FullName()]
		f.packed = packed || !given && f.desc.IsPacked()
	}
	if e := f.desc.Enum(); e != nil {
		f.names, f.takesNull = n.enums[e.FullName()], e.FullName() == "google.protobuf.NullValue"
	} else if f.message != nil {
		f.takesNull = f.message.special != nil && f.message.name() == "google.protobuf.Value"
	}
}
