package format

import (
	"encoding/base64"
	"math/bits"
	"strconv"
	"unicode/utf8"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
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

	// start is the last JSON object up to its key. offset and timestamp are those of its record, and
	// digit is the position of the last digit of the offset.
	start             []byte
	offset, timestamp int64
	digit             int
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
	w.writeStart(f.TopicPartition, h, r)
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
	w.writeDecoded(f, r)
	w.writeByte('}')
}

// writeStart writes a JSON object up to its key. Usually, only the last digit differs from the previous
// record of the batch, and a copy is much faster.
func (w *textWriter) writeStart(tp naming.TopicPartition, h *batch.Header, r *batch.Record) {
	at := len(w.b)
	if w.start != nil && r.Offset == w.offset+1 && r.Offset%10 != 0 && r.Timestamp == w.timestamp {
		w.b = append(w.b, w.start...)
		w.b[at+w.digit]++
	} else {
		w.b = append(w.b, `{"topic":`...)
		w.writeJSONString([]byte(tp.Topic))
		w.writeInt(`,"partition":`, int64(tp.Partition))
		w.writeInt(`,"offset":`, r.Offset)
		w.digit = len(w.b) - 1 - at
		w.writeInt(`,"timestamp":`, r.Timestamp)
		w.b = append(w.b, `,"timestampType":"`...)
		w.b = append(w.b, h.TimestampType().String()...)
		w.writeInt(`","leaderEpoch":`, int64(h.PartitionLeaderEpoch))
		w.b = append(w.b, `,"key":`...)
	}
	w.start, w.offset, w.timestamp = w.b[at:], r.Offset, r.Timestamp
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
	case utf8.Valid(b):
		w.writeJSONString(b)
	default:
		w.writeBase64(b)
		w.writeByte('}')
	}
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

// escapedBOM replaces a byte order mark at the start of a line, where a parser would ignore it.
const escapedBOM = `\xEF\xBB\xBF`

func hasBOM(key []byte) bool {
	return len(key) >= len(usertext.BOM) && string(key[:len(usertext.BOM)]) == usertext.BOM
}

// tsvKey is like tsvField, for the first field of a line.
func (w *textWriter) tsvKey(key []byte) {
	if hasBOM(key) {
		w.b, key = append(w.b, escapedBOM...), key[len(usertext.BOM):]
	}
	w.tsvField(key)
}

// tsvField writes a key or value in the text format of PostgreSQL's COPY.
func (w *textWriter) tsvField(b []byte) {
	if b == nil {
		w.b = append(w.b, `\N`...)
		return
	}
	for len(b) > pieceSize && !w.stopped {
		n := cutBetweenRunes(b)
		w.escapeTSV(b[:n])
		b = b[n:]
		w.flushPiece()
	}
	w.escapeTSV(b[:w.unlessStopped(len(b))])
}

// escapeTSV writes a part of a key or value.
func (w *textWriter) escapeTSV(b []byte) {
	const hex = "0123456789ABCDEF"
	dst, valid := w.b, utf8.Valid(b)
	for len(b) > 0 {
		switch c := b[0]; c {
		case '\t':
			dst = append(dst, `\t`...)
		case '\n':
			dst = append(dst, `\n`...)
		case '\r':
			dst = append(dst, `\r`...)
		case '\\':
			dst = append(dst, `\\`...)
		default:
			r, n := utf8.DecodeRune(b)
			if r == utf8.RuneError && n == 1 {
				dst = append(dst, '\\', 'x', hex[c>>4], hex[c&15])
			} else {
				n += indexSpecialTSV(b[n:], valid)
				dst = append(dst, b[:n]...)
			}
			b = b[n:]
			continue
		}
		b = b[1:]
	}
	w.b = dst
}

// indexSpecialTSV returns the position of the first byte that escapeTSV has to look at, or len(b).
// In text that isn't known to be valid UTF-8, it has to look at every byte above 127.
func indexSpecialTSV(b []byte, valid bool) int {
	high := uint64(highs)
	if valid {
		high = 0
	}
	at := 0
	for ; at+8 <= len(b); at += 8 {
		w := word(b[at:])
		backslash := w ^ '\\'*ones
		if found := ((backslash-ones)&^backslash|controls(w))&highs | w&high; found != 0 {
			return at + bits.TrailingZeros64(found)/8
		}
	}
	for at < len(b) && b[at] >= ' ' && b[at] != '\\' && (valid || b[at] < utf8.RuneSelf) {
		at++
	}
	return at
}
