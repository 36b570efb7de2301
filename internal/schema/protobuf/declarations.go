package protobuf

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema"
)

// SameDeclarations reports whether two schemas declare the same messages, enums and extensions. Unlike Same, it doesn't ask
// what payloads can have: another file may import an enum that no message here uses, and a file may have only enums.
func SameDeclarations(ctx context.Context, a, b *schema.Schema) bool {
	x, err := declarationsOf(ctx, a)
	if err != nil {
		return false
	}
	y, err := declarationsOf(ctx, b)
	return err == nil && slices.Equal(x, y)
}

// declarations has a line for each declaration of a file.
type declarations []string

// declarationsOf returns them sorted, since a registry may have changed their order.
func declarationsOf(ctx context.Context, s *schema.Schema) (d declarations, err error) {
	defer finish(&err)
	l := newLoader(s.References)
	if err := l.load(rootPath, s.Text); err != nil {
		return nil, err
	}
	file, err := l.files.FindFileByPath(rootPath)
	if err != nil {
		return nil, err
	}
	if file.Syntax() != protoreflect.Proto3 { // a loader drops defaults, which readers take for missing fields
		compiled, err := sourceFiles{schema: s, lenient: true}.compile(ctx)
		if err != nil {
			return nil, err
		}
		d.addDefaults(compiled)
	}
	d.add("package", file.Package())
	d.addScope(file)
	slices.Sort(d)
	return d, nil
}

// A container is a file or a message.
type container interface {
	Messages() protoreflect.MessageDescriptors
	Enums() protoreflect.EnumDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

func (d *declarations) add(parts ...any) { *d = append(*d, fmt.Sprintln(parts...)) }

func (d *declarations) addScope(c container) {
	for i := range c.Enums().Len() {
		d.addEnum(c.Enums().Get(i))
	}
	for i := range c.Extensions().Len() {
		d.addField(c.Extensions().Get(i))
	}
	index := 0 // payloads name a message by it
	for i := range c.Messages().Len() {
		m := c.Messages().Get(i)
		if !m.IsMapEntry() { // an entry has no fixed place
			d.add("message", m.FullName(), index)
			index++
		}
		for j := range m.Fields().Len() {
			d.addField(m.Fields().Get(j))
		}
		d.addScope(m)
	}
}

func (d *declarations) addDefaults(c container) {
	for i := range c.Extensions().Len() {
		d.addDefault(c.Extensions().Get(i))
	}
	for i := range c.Messages().Len() {
		m := c.Messages().Get(i)
		for j := range m.Fields().Len() {
			d.addDefault(m.Fields().Get(j))
		}
		d.addDefaults(m)
	}
}

func (d *declarations) addDefault(f protoreflect.FieldDescriptor) {
	if f.HasDefault() {
		d.add("default", f.FullName(), f.Default())
	}
}

func (d *declarations) addEnum(e protoreflect.EnumDescriptor) {
	for i := range e.Values().Len() {
		value := e.Values().Get(i)
		isDefault := i == 0
		d.add("value", e.FullName(), value.Number(), writtenName(value), isDefault)
	}
}

func (d *declarations) addField(f protoreflect.FieldDescriptor) {
	var typeName protoreflect.FullName
	if f.Message() != nil {
		typeName = f.Message().FullName()
	} else if f.Enum() != nil {
		typeName = f.Enum().FullName()
	}
	owner := f.ContainingMessage().FullName() // an extension is declared elsewhere
	d.add("field", f.FullName(), owner, f.Number(), f.Cardinality(), f.Kind(), typeName, f.HasPresence(), oneofName(f))
}
