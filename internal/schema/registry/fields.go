package registry

import (
	"errors"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/logstore/format"
)

// A side is the key or the value of records.
type side struct {
	name string
	// about is the name of its Choice in the field "decoded".
	about string
	// header is the name of the record header that may have the ID.
	header string
}

var keySide, valueSide = &side{"key", "keySchema", schema.KeyHeader}, &side{"value", "valueSchema", schema.ValueHeader}

// A field is a key or value that is being decoded.
type field struct {
	*side
	r    *batch.Record
	data []byte
	// about is nil, or gets the members of "keySchema" or "valueSchema", each before a comma.
	about *[]byte
	// marks is nil, or gets the positions of the strings that stand for numbers or times.
	marks *schema.Marks
	// forRow is as in a schema.Writer.
	forRow bool
}

// HasID implements format.Schemas.
func (e *edition) HasID(r *batch.Record) bool { return schema.HasID(r) || e.hasOptions() }

// MayHaveID implements format.Schemas.
func (e *edition) MayHaveID(recs *batch.Records, keys, values bool) bool {
	return e.hasOptions() || recs.MayFind(&batch.Probe{Keys: keys, Values: values, KeyHeader: keySide.header, ValueHeader: valueSide.header})
}

// hasOptions reports whether any record may have something to decode.
func (e *edition) hasOptions() bool {
	o := &e.serde
	return o.Key != "" || o.Value != "" || o.Window != "" || o.Apicurio != "" || o.ConnectJSON || e.hasFile()
}

// CheckValue implements format.Schemas. Its error has only the text of the cause, whose errno would mislead the readers of a mount.
func (e *edition) CheckValue(r *batch.Record) error {
	if !e.mayWaitForSchema(r) {
		return nil
	}
	_, err := e.AppendValue(nil, r)
	if errors.Is(err, format.ErrUnavailable) {
		return schema.Unavailable(errors.New(err.Error()))
	}
	return nil
}

// mayWaitForSchema is false if the value of a record needs no registry, or has its answer. It saves decoding the value twice.
func (e *edition) mayWaitForSchema(r *batch.Record) bool {
	var p payload
	switch {
	case e.serde.Value.Fits(r.Value):
		return false
	case e.values.file != nil: // only decoding tells whether the ID is looked up
		return e.serde.Apicurio != "" || schema.Split(r, r.Value, valueSide.header, &p.Payload) != nil
	}
	a := e.locate(&field{side: valueSide, r: r, data: r.Value}, &e.values, &p)
	return a != nil && errors.Is(a.err, format.ErrUnavailable)
}

// AppendKey implements format.Schemas.
func (e *edition) AppendKey(dst []byte, r *batch.Record) ([]byte, error) {
	return e.DescribeKey(dst, nil, r)
}

// AppendValue implements format.Schemas.
func (e *edition) AppendValue(dst []byte, r *batch.Record) ([]byte, error) {
	return e.MarkValue(dst, nil, r)
}

// AppendColumn implements format.Schemas.
func (e *edition) AppendColumn(dst []byte, r *batch.Record, isKey bool) ([]byte, error) {
	if isKey {
		return e.appendKey(dst, &field{side: keySide, r: r, data: r.Key, forRow: true})
	}
	return e.appendField(dst, &field{side: valueSide, r: r, data: r.Value, forRow: true}, &e.values, e.serde.Value)
}

// MarkKey implements schema.Marker.
func (e *edition) MarkKey(dst []byte, marks *schema.Marks, r *batch.Record) ([]byte, error) {
	return e.appendKey(dst, &field{side: keySide, r: r, data: r.Key, marks: marks})
}

// MarkValue implements schema.Marker.
func (e *edition) MarkValue(dst []byte, marks *schema.Marks, r *batch.Record) ([]byte, error) {
	return e.appendField(dst, &field{side: valueSide, r: r, data: r.Value, marks: marks}, &e.values, e.serde.Value)
}

// DescribeKey implements format.Describer.
func (e *edition) DescribeKey(dst []byte, about *[]byte, r *batch.Record) ([]byte, error) {
	return e.appendKey(dst, &field{side: keySide, r: r, data: r.Key, about: about})
}

func (e *edition) appendKey(dst []byte, f *field) (text []byte, err error) {
	start := f.beginAbout()
	if key, window, ok := e.serde.Window.Cut(f.data); ok {
		f.data = key
		text, err = e.appendWindowed(dst, f, window)
	} else {
		text, err = e.appendField(dst, f, &e.keys, e.serde.Key)
	}
	f.endAbout(start)
	return text, err
}

// DescribeValue implements format.Describer.
func (e *edition) DescribeValue(dst []byte, about *[]byte, r *batch.Record) ([]byte, error) {
	f := field{side: valueSide, r: r, data: r.Value, about: about}
	start := f.beginAbout()
	dst, err := e.appendField(dst, &f, &e.values, e.serde.Value)
	f.endAbout(start)
	return dst, err
}

func (e *edition) appendWindowed(dst []byte, f *field, window []byte) ([]byte, error) {
	w := schema.Writer{B: append(dst, `{"key":`...), Marks: f.marks}
	begun := len(w.B)
	var err error
	if w.B, err = e.appendField(w.B, f, &e.keys, e.serde.Key); err != nil {
		return dst, err
	} else if len(w.B) == begun {
		w.String(string(f.data))
		f.describe("type", string(serde.Text))
	}
	e.serde.Window.Decode(&w, window)
	f.describe("window", string(e.serde.Window))
	return append(w.B, '}'), nil
}

// appendField appends the JSON of a field. It appends nothing if that is no number of the given type, has no schema, and is
// no envelope.
func (e *edition) appendField(dst []byte, f *field, from *answers, number serde.Type) ([]byte, error) {
	if number.Fits(f.data) {
		w := schema.Writer{B: dst, Marks: f.marks}
		number.Decode(&w, f.data)
		f.describe("type", string(number))
		return w.B, nil
	}
	p := payload{debezium: e.serde.Debezium, about: f.about, marks: f.marks, forRow: f.forRow}
	if from.file != nil && f.data != nil && !f.hasIDHeader() {
		return e.appendByFile(dst, f, from, &p)
	}
	a := e.locate(f, from, &p)
	if a == nil {
		return e.appendConnect(dst, f)
	}
	mayBeNumber := f.side == keySide && isLong(f.data, &p.Payload) && !errors.Is(a.err, format.ErrUnavailable)
	if mayBeNumber && a.err == nil && a.schema.Foreign { // it could only fit by chance
		return dst, nil
	}
	dst, err := e.r.decoders.decode(dst, a, &p)
	if err == nil || mayBeNumber {
		return dst, nil
	}
	err = e.withFormat(err, f.data)
	e.r.warn(a, e.tp, f.r.Offset, err)
	return dst, err
}

// locate finds the payload of a field, and returns the answer for its ID. It returns nil if it has none.
func (e *edition) locate(f *field, from *answers, p *payload) (a *answer) {
	var framed serde.Framed
	if e.serde.Apicurio != "" {
		var ok bool
		if framed, ok = e.serde.Apicurio.Split(f.r, f.data, f.name); ok {
			a, p.Payload, p.isJSON = from.get(framed.ID), framed.Payload, framed.IsJSON
		}
	}
	if a == nil {
		id := schema.Split(f.r, f.data, f.header, &p.Payload)
		if id == nil {
			return nil
		}
		a = from.of(id)
	}
	if e.serde.Apicurio != "" && a.err == nil && a.schema.Type == schema.Protobuf {
		if p.message = framed.Message; p.message == "" {
			p.message = serde.CutMessageName(&p.Payload)
		}
	}
	return a
}

// isLong reports whether a key may be a number from Kafka's LongSerializer. All of them from 2²⁴
// up to 2⁵⁵, such as times, look as if they began with an ID.
func isLong(key []byte, p *schema.Payload) bool {
	return len(key) == 8 && p.Header == nil && len(p.Data) < 8
}
