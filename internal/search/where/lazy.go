package where

import "klogfs/logstore/format"

// Filling maps and parsing numbers would take most of the time of a direct expression, which often needs only its first field. So it
// gets objects that are built on demand. Nothing else must see them.

// A lazyRecord is an input whose map isn't filled yet.
type lazyRecord struct {
	shape *shape
	// values has one for each field of the shape.
	values  []any
	isBuilt bool
}

func (r *lazyRecord) get(name string) any {
	for i, f := range r.shape.fields {
		if f.name == name {
			return r.values[i]
		}
	}
	return nil
}

func (r *lazyRecord) build() map[string]any {
	if !r.isBuilt {
		for i, f := range r.shape.fields {
			r.shape.object[f.name] = built(r.values[i])
		}
	}
	r.isBuilt = true
	return r.shape.object
}

// A lazyObject is a key or value whose members were found, but not parsed.
type lazyObject struct {
	shape   *shape
	text    []byte
	checker *format.JSONChecker
}

// reset makes the object that of some bytes. It returns false unless they are one, of which a shape needs only some fields.
func (o *lazyObject) reset(text []byte, s *shape) bool {
	if s.isWhole || len(text) == 0 || text[0] != '{' {
		return false
	}
	o.shape = s
	o.text = text
	return o.checker.Check(text) && o.checker.HasMembers()
}

func (o *lazyObject) lookUp(f *shape) (_ any, exists bool) {
	at, exists := o.checker.Find(o.text, f.name)
	if !exists {
		return nil, false
	}
	p := parser{text: o.text, at: at}
	return p.value(f), true
}

func (o *lazyObject) get(name string) (value any) {
	for _, f := range o.shape.fields {
		if f.name == name {
			value, _ = o.lookUp(f)
		}
	}
	return value
}

func (o *lazyObject) build() map[string]any {
	clear(o.shape.object)
	for _, f := range o.shape.fields {
		if value, exists := o.lookUp(f); exists {
			o.shape.object[f.name] = value
		}
	}
	return o.shape.object
}

// built returns a value as gojq needs it.
func built(v any) any {
	switch lazy := v.(type) {
	case *lazyRecord:
		return lazy.build()
	case *lazyObject:
		return lazy.build()
	}
	return v
}
