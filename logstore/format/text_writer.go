package format

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"unicode/utf8"

	"klogfs/batch"
)

// pieceSize is the number of bytes that a textWriter collects before it emits them. It is also the
// number of bytes of a field that are formatted at once.
const pieceSize = 32 << 10

// textWriter formats records as text. It appends the text to B. If emit is set, it passes the text
// to emit in pieces instead.
type textWriter struct {
	b       []byte
	emit    func([]byte) bool
	stopped bool // emit returned false

	// kept is nil unless the writer is for many records of a partition.
	kept *commonParts
	batchFacts
}

// commonParts are those of the last line that the next one probably has, too. Each is empty until a line has had it.
type commonParts struct {
	// start is a JSON object up to its offset.
	start []byte
	// ofBatch has the fields of the format JSONL for a timestamp type and a leader epoch.
	ofBatch       []byte
	timestampType batch.TimestampType
	leaderEpoch   int32
	// date is the start of the times of a day, which counts from 1970.
	date []byte
	day  int64
}

// partsFor returns nil if a batch has too few records to gain from them.
func partsFor(recs *batch.Records) *commonParts {
	if recs.Header.Count < 4 {
		return nil
	}
	return new(commonParts)
}

// flushPiece emits the collected text if it has at least pieceSize bytes. Call it after formatting
// each part of a field.
func (w *textWriter) flushPiece() {
	if w.emit != nil && len(w.b) >= pieceSize {
		w.flush()
	}
}

// flush emits the collected text.
func (w *textWriter) flush() {
	if !w.stopped && len(w.b) > 0 {
		w.stopped = !w.emit(w.b)
	}
	w.b = w.b[:0]
}

func (w *textWriter) writeByte(c byte) { w.b = append(w.b, c) }

func (w *textWriter) writeBytes(b []byte) {
	for w.emit != nil && len(b) > pieceSize && !w.stopped {
		w.b = append(w.b, b[:pieceSize]...)
		b = b[pieceSize:]
		w.flushPiece()
	}
	w.b = append(w.b, b[:w.unlessStopped(len(b))]...)
}

// unlessStopped returns n, or 0 if no more text is wanted.
func (w *textWriter) unlessStopped(n int) int {
	if w.stopped {
		return 0
	}
	return n
}

// writeJSON writes a record as a JSON object, without a newline. Keys and values are written like
// AppendJSONBytes does. Headers are an array of [name, value], in their order and with duplicates.
// Records with a schema ID, and those of internal topics such as __consumer_offsets, also have their
// content in readable form in the field "decoded".
func (w *textWriter) writeJSON(f *Formatter, h *batch.Header, r *batch.Record) {
	w.writeStart(f, r)
	w.writeInt(`,"timestamp":`, r.Timestamp)
	w.writeBatchFields(h)
	w.jsonBytes(r.Key)
	w.b = append(w.b, `,"value":`...)
	w.jsonBytes(r.Value)
	w.b = append(w.b, `,"headers":[`...)
	first := true
	for name, value := range r.Headers() {
		if w.stopped {
			return
		}
		if !first {
			w.writeByte(',')
		}
		first = false
		w.writeByte('[')
		w.jsonBytes(name)
		w.writeByte(',')
		w.jsonBytes(value)
		w.writeByte(']')
		w.flushPiece()
	}
	w.writeByte(']')
	if !w.isPlain {
		w.writeDecoded(f, r)
	}
	w.writeByte('}')
}

// writeStart writes a JSON object up to the end of its offset.
func (w *textWriter) writeStart(f *Formatter, r *batch.Record) {
	if k := w.kept; k != nil && len(k.start) > 0 {
		w.b = strconv.AppendInt(append(w.b, k.start...), r.Offset, 10)
		return
	}
	at := len(w.b)
	w.b = append(w.b, `{"topic":"`...)
	w.b = appendEscaped(w.b, []byte(f.Topic))
	w.writeInt(`","partition":`, int64(f.Partition))
	w.b = append(w.b, `,"offset":`...)
	if w.kept != nil {
		w.kept.start = bytes.Clone(w.b[at:])
	}
	w.b = strconv.AppendInt(w.b, r.Offset, 10)
}

// writeBatchFields writes the fields between the timestamp and the key.
func (w *textWriter) writeBatchFields(h *batch.Header) {
	k := w.kept
	if k != nil && len(k.ofBatch) > 0 && k.timestampType == h.TimestampType() && k.leaderEpoch == h.PartitionLeaderEpoch {
		w.b = append(w.b, k.ofBatch...)
		return
	}
	at := len(w.b)
	w.b = append(w.b, `,"timestampType":"`...)
	w.b = append(w.b, h.TimestampType().String()...)
	w.writeInt(`","leaderEpoch":`, int64(h.PartitionLeaderEpoch))
	w.b = append(w.b, `,"key":`...)
	if k != nil {
		k.ofBatch = append(k.ofBatch[:0], w.b[at:]...)
		k.timestampType = h.TimestampType()
		k.leaderEpoch = h.PartitionLeaderEpoch
	}
}

// writeInt writes the name of a field as given, and an integer.
func (w *textWriter) writeInt(name string, v int64) {
	w.b = strconv.AppendInt(append(w.b, name...), v, 10)
}

// jsonBytes writes a key or value as a JSON value, like AppendJSONBytes.
func (w *textWriter) jsonBytes(b []byte) {
	switch {
	case b == nil:
		w.b = append(w.b, "null"...)
	case len(b) <= shortField && needsNoEscapes(b): // as most keys and headers are
		w.b = append(append(append(w.b, '"'), b...), '"')
	case utf8.Valid(b):
		w.writeJSONString(b)
	default:
		w.writeBase64(b)
		w.writeByte('}')
	}
}

// shortField is the length up to which a look at each byte is faster than one at whole words.
const shortField = 16

// needsNoEscapes reports whether b is ASCII that needs no escapes in JSON.
func needsNoEscapes(b []byte) bool {
	for _, c := range b {
		if c >= utf8.RuneSelf || jsonChars[c].size > 1 {
			return false
		}
	}
	return true
}

// writeBase64 writes the start of an object, with the field "base64".
func (w *textWriter) writeBase64(b []byte) {
	w.b = append(w.b, `{"base64":"`...)
	const step = pieceSize / 3 * 3
	for len(b) > step && !w.stopped {
		w.b = base64.StdEncoding.AppendEncode(w.b, b[:step])
		b = b[step:]
		w.flushPiece()
	}
	w.b = base64.StdEncoding.AppendEncode(w.b, b[:w.unlessStopped(len(b))])
	w.writeByte('"')
}

// writeJSONString writes valid UTF-8 as a JSON string.
func (w *textWriter) writeJSONString(s []byte) {
	w.writeByte('"')
	for len(s) > pieceSize && !w.stopped {
		n := cutBetweenRunes(s)
		w.b = appendEscaped(w.b, s[:n])
		s = s[n:]
		w.flushPiece()
	}
	w.b = appendEscaped(w.b, s[:w.unlessStopped(len(s))])
	w.writeByte('"')
}

// cutBetweenRunes returns where to cut a field that is longer than pieceSize, so that each part can be
// escaped alone.
func cutBetweenRunes(b []byte) int {
	for n := pieceSize; n > pieceSize-utf8.UTFMax; n-- {
		if utf8.RuneStart(b[n]) {
			return n
		}
	}
	return pieceSize // not within a rune, because there are too many continuation bytes
}
