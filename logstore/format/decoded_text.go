package format

import (
	"bytes"
	"encoding/base64"

	"klogfs/batch"
)

// Each function in this file that writes text is followed by one that returns its length.

// writeDecoded writes the field "decoded" of the format JSONL, if the record has one. In place of a key or value that
// can't be decoded, it has the reason in "error".
func (w *textWriter) writeDecoded(f *Formatter, r *batch.Record) {
	d := f.Decode(r, true)
	if d == nil {
		return
	}
	defer d.Release()
	w.b = append(w.b, `,"decoded":{`...)
	if d.keyErr == nil {
		w.b = append(w.b, `"key":`...)
		w.writeDocument(d.Key, r.Key)
		w.writeByte(',')
	}
	if d.valueErr == nil {
		w.b = append(w.b, `"value":`...)
		w.writeDocument(d.Value, r.Value)
	}
	if reason := d.reason(); reason != "" {
		if d.valueErr == nil {
			w.writeByte(',')
		}
		w.b = append(w.b, `"error":`...)
		w.jsonBytes([]byte(reason))
	}
	if len(d.keySchema) > 0 {
		w.b = append(w.b, `,"keySchema":`...)
		w.writeBytes(d.keySchema)
	}
	if len(d.valueSchema) > 0 {
		w.b = append(w.b, `,"valueSchema":`...)
		w.writeBytes(d.valueSchema)
	}
	w.writeByte('}')
}

func decodedSize(d *Decoding, r *batch.Record) int {
	size := len(`,"decoded":{}`) - len(",")
	if d.keyErr == nil {
		size += len(`"key":,`) + documentSize(d.Key, r.Key)
	}
	if d.valueErr == nil {
		size += len(`"value":,`) + documentSize(d.Value, r.Value)
	}
	if reason := d.reason(); reason != "" {
		size += len(`"error":,`) + jsonSize([]byte(reason))
	}
	if len(d.keySchema) > 0 {
		size += len(`"keySchema":,`) + len(d.keySchema)
	}
	if len(d.valueSchema) > 0 {
		size += len(`"valueSchema":,`) + len(d.valueSchema)
	}
	return size
}

// writeDecodedValue writes a record in the format Decoded. A value that can't be decoded is an object, as most others
// are, so that a query for a field doesn't fail.
func (w *textWriter) writeDecodedValue(f *Formatter, r *batch.Record) {
	if w.isPlain && w.hasDocuments && r.Value != nil {
		w.writeBytes(r.Value)
		return
	}
	var decoded []byte
	var err error
	if isInternal(f.Topic) {
		if d := decodeInternal(f.Topic, r); d != nil {
			defer d.Release()
			decoded = d.Value
		}
	} else if f.Schemas != nil && !w.isPlain {
		decoded, err = f.Schemas.AppendValue(w.b[len(w.b):], r) // it is already in place if it fits
	}
	if err == nil {
		w.writeDocument(decoded, r.Value)
		return
	}
	w.writeBase64(r.Value)
	w.b = append(w.b, `,"error":`...)
	w.jsonBytes([]byte(err.Error()))
	w.writeByte('}')
}

func decodedValueSize(d *Decoding, r *batch.Record) int {
	switch {
	case d == nil:
		return documentSize(nil, r.Value)
	case d.valueErr == nil:
		return documentSize(d.Value, r.Value)
	}
	return len(`{"base64":"","error":}`) + base64.StdEncoding.EncodedLen(len(r.Value)) + jsonSize([]byte(d.valueErr.Error()))
}

// writeDocument writes a key or value as one line of JSON. If it wasn't decoded, it is written as it is if it is JSON, or
// else like jsonBytes does.
func (w *textWriter) writeDocument(decoded, raw []byte) {
	if len(decoded) > 0 {
		w.writeBytes(decoded)
	} else if !w.writeIfJSON(raw) {
		w.jsonBytes(raw)
	}
}

// writeIfJSON writes JSON as one line. It reports whether raw is JSON.
func (w *textWriter) writeIfJSON(raw []byte) bool {
	var c JSONChecker
	if !c.Check(raw) {
		return false
	}
	if !c.hasBreaks {
		w.writeBytes(bytes.TrimSpace(raw))
		return true
	}
	for raw = bytes.TrimSpace(raw); len(raw) > 0 && !w.stopped; w.flushPiece() {
		start, n := len(w.b), min(len(raw), pieceSize)
		w.b = append(w.b, raw[:n]...)
		raw = raw[n:]
		joinLines(w.b[start:])
	}
	return true
}

func documentSize(decoded, raw []byte) int {
	switch {
	case len(decoded) > 0:
		return len(decoded)
	case isJSON(raw):
		return len(bytes.TrimSpace(raw))
	}
	return jsonSize(raw)
}

// MaxDepth is how deep objects and arrays may be nested in a key or value. jq can read a line of records.jsonl with that
// many objects. It stops at a line that is too deep, and doesn't read the others.
const MaxDepth = 100

// IsTooDeep reports whether valid JSON is nested more than MaxDepth levels deep.
func IsTooDeep(b []byte) bool {
	if len(b) <= MaxDepth || bytes.Count(b, []byte("{"))+bytes.Count(b, []byte("[")) <= MaxDepth {
		return false
	}
	depth := 0
	for at := 0; at < len(b) && depth <= MaxDepth; at++ {
		switch b[at] {
		case '"':
			at = endOfString(b, at) - 1
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
	}
	return depth > MaxDepth
}

// endOfString returns the position after the JSON string that begins at a position, or len(b) if it has no end.
func endOfString(b []byte, at int) int {
	for at++; at < len(b); at++ {
		switch b[at] {
		case '"':
			return at + 1
		case '\\':
			at++
		}
	}
	return len(b)
}

// joinLines replaces line breaks by spaces. In JSON, they can only be between tokens.
func joinLines(b []byte) {
	if control, _ := scan(b); !control {
		return
	}
	for i, c := range b {
		if c == '\n' || c == '\r' {
			b[i] = ' '
		}
	}
}
