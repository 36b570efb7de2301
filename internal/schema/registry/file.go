package registry

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"

	"klogfs/internal/base/usertext"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// This file reads and writes data without a registry's header, whose schema the user has in a file.

func fileAnswers(schemas map[string]*schema.Schema) map[string]*answer {
	files := map[string]*answer{}
	for given, s := range schemas {
		files[given] = &answer{name: s.File, schema: s, sum: shortSum(s.Sum())}
	}
	return files
}

// Serdes returns the user's rules.
func (r *Registry) Serdes() serde.Rules { return r.opts.Serdes }

func (e *edition) hasFile() bool { return e.keys.file != nil || e.values.file != nil }

// fileSums changes if somebody edits a file between two mounts.
func (e *edition) fileSums() (sums string) {
	for _, file := range []*answer{e.keys.file, e.values.file} {
		if file != nil {
			sums += file.sum
		}
	}
	return sums
}

// hasIDHeader reports whether a record header names the schema. The data then looks plain, but may have another version.
func (f *field) hasIDHeader() bool {
	for name, id := range f.r.Headers() {
		if string(name) == f.header && id != nil {
			return true
		}
	}
	return false
}

// appendByFile decodes a field with the user's file. Plain Avro often begins like an ID, so only one of the topic's own subject
// comes before the file.
func (e *edition) appendByFile(dst []byte, f *field, from *answers, p *payload) ([]byte, error) {
	var own *answer
	var unchecked error
	wire := schema.SplitWith(f.data, nil, &p.Payload)
	if wire != nil {
		own, unchecked = from.ownSchemaOf(wire)
	}
	if errors.Is(unchecked, format.ErrUnavailable) && isSmall(wire.Parse()) { // the file could fit by chance
		return dst, fmt.Errorf("it may begin with a registry's header, which can't be checked: %w", unchecked)
	}
	if own != nil {
		if text, err := e.r.decoders.decode(dst, own, p); err == nil {
			return text, nil
		}
	}
	p.Data, p.isGlue = f.data, e.serde.Glue != ""
	text, err := e.r.decoders.decode(dst, from.file, p)
	if err == nil {
		if p.doubt != "" {
			e.warnOfDoubt(from.file, f, p.doubt)
		}
		if wire != nil {
			e.warnOfHeader(f, from, wire, unchecked)
		}
		return text, nil
	}
	p.isGlue = false
	if registered := e.locate(f, from, p); registered != nil { // the topic may be moving to a registry
		text, withID := e.r.decoders.decode(dst, registered, p)
		if withID == nil {
			return text, nil
		}
		err = fmt.Errorf("%w; if it begins with an ID, %w", err, withID)
	}
	err = e.withFormat(err, f.data)
	e.r.warn(from.file, e.tp, f.r.Offset, err)
	return dst, err
}

// withFormat adds the name of another format to an error, if the data begins like it.
func (e *edition) withFormat(err error, data []byte) error {
	if hint := serde.Hint(data); hint != "" && (e.serde.Glue == "" || !serde.IsLikeGlue(data)) {
		return fmt.Errorf("%w; %s", err, hint)
	}
	return err
}

// warnOfDoubt is needed even for unknown fields, because a filter or a count doesn't show them.
func (e *edition) warnOfDoubt(file *answer, f *field, doubt string) {
	if file.loggedDoubt.Load() || file.loggedDoubt.Swap(true) {
		return
	}
	cause := fmt.Sprintf("the %s %s; check that %s in %s is the producer's schema", f.name, doubt, file.schema.Message, file.name)
	e.r.opts.Log.Warn("records not fully decoded",
		slog.String("partition", e.tp.String()), slog.Int64("offset", f.r.Offset), slog.String("cause", cause))
}

// fileOf returns the schema from the user's file for a side, or nil.
func (e *Encoder) fileOf(s *side) *answer {
	if s == keySide {
		return e.r.files[e.serde.KeyFile]
	}
	return e.r.valueFile(&e.serde)
}

// valueFile returns the schema for the values of a topic with some options, or nil.
func (r *Registry) valueFile(o *serde.Options) *answer {
	if o.Glue == serde.GlueJSON {
		return r.glueJSON
	}
	return r.files[o.ValueFile]
}

// lacksFile returns the error for a line that was decoded with a file, if the topic has none.
func (c *Choice) lacksFile(s *side, topic string) error {
	rule := c.file
	if s == keySide {
		rule = "key:" + rule
	}
	if c.Message != "" {
		rule += ":" + c.Message
	}
	rule = usertext.ShellWord(topic + "=" + usertext.Escape(usertext.Clip(rule, 200)))
	return fmt.Errorf("%w: the %s was decoded with a file; give --decode %s to klogfs produce, or to the mount", format.ErrNoSchema, s.name, rule)
}

// appendByFile appends a key or value as the user's file describes it.
func (e *Encoder) appendByFile(buf []byte, r *format.ProducerRecord, s *side, v *value.Value, variant schema.Variant) ([]byte, error) {
	if e.chosen(s).Message != "" {
		return buf, fmt.Errorf("%w: --%s-message is for a registry; with --decode, write FILE:MESSAGE", format.ErrNoSchema, s.name)
	}
	if i := lastHeader(r.Headers, s.header); i >= 0 && r.Headers[i].Value != nil {
		return buf, fmt.Errorf("%w: the header %s names another one than --decode; remove the header", format.ErrNoSchema, s.header)
	}
	if e.serde.Glue != "" {
		return buf, errGlue
	}
	if s == valueSide {
		if err := e.checkHeaderless(); err != nil {
			return buf, err
		}
	}
	variant.Message = "" // the line's is that of the topic where it was read
	return e.appendPayload(buf, e.fileOf(s), v, variant)
}

// isErrorOfFile reports whether a text says that a value doesn't fit the user's file.
func (e *Encoder) isErrorOfFile(text []byte) bool {
	file := e.fileOf(valueSide)
	return file != nil && bytes.HasPrefix(text, []byte("can't be decoded with schema "+file.name+": "))
}

// fileDisagrees is like disagrees, for a side that was decoded with the user's file.
func (e *Encoder) fileDisagrees(s *side, data, decoded []byte) bool {
	differs := func(debezium bool) bool {
		p := payload{Payload: schema.Payload{Data: data}, debezium: debezium, isGlue: e.serde.Glue != ""}
		text, _ := e.r.decoders.decode(nil, e.fileOf(s), &p) // a record that can't be decoded is copied all the same
		return textDisagrees(s, text, decoded)
	}
	return differs(e.serde.Debezium) && differs(!e.serde.Debezium) // the line doesn't tell with which option it was printed
}
