package format

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
)

// A record whose value can't be decoded has no row. In its place, the text has a line with the reason, so that it can be measured and
// has positions like any other. Whoever passes text on to a program must end it there: see CutAtUndecoded. noRow comes before each
// byte of that line, because a read may begin anywhere. JSON never has this byte.
const noRow = "\x00"

// CutAtUndecoded returns a part of a text up to the first record that has no row, and the reason if there is one.
func (f Format) CutAtUndecoded(text []byte) ([]byte, error) {
	if f != Rows {
		return text, nil
	}
	rows, rest, found := bytes.Cut(text, []byte(noRow))
	if !found {
		return text, nil
	}
	reason, _, _ := bytes.Cut(rest, []byte{'\n'})
	return rows, errors.New(strings.ReplaceAll(string(reason), noRow, ""))
}

// UndecodedAdvice is for a value that can't be decoded although the schemas can be read.
const UndecodedAdvice = "the format jsonl has its bytes, and --on-corrupt skip leaves out such records"

// AppendRow appends the line of a record in the format Rows. It appends nothing if the record has no row.
func (w *Writer) AppendRow(dst []byte, r *batch.Record) ([]byte, error) {
	w.text.b = dst
	err := w.text.writeRow(&w.format, r)
	return w.text.b, err
}

// writeRowOrReason writes the line of a record, unless the formatter skips it.
func (w *textWriter) writeRowOrReason(f *Formatter, r *batch.Record) {
	const longest = 600
	err := w.writeRow(f, r)
	if err == nil {
		return
	}
	reason := usertext.Escape(usertext.Clip(err.Error(), longest))
	advice := UndecodedAdvice
	if errors.Is(err, ErrUnavailable) {
		advice = "when the schemas can be read again, open the file again"
	} else if f.SkipsUndecoded {
		return
	}
	for _, c := range fmt.Appendf(nil, "offset %d of %s: %s; %s\n", r.Offset, f.TopicPartition, reason, advice) {
		w.b = append(w.b, noRow[0], c)
	}
}

// writeRow writes nothing if it fails.
func (w *textWriter) writeRow(f *Formatter, r *batch.Record) error {
	var key, value []byte
	if !w.isPlain && f.Encoded(r) {
		d := decodings.Get().(*Decoding)
		defer d.Release()
		if err := f.decodeColumns(d, r); err != nil {
			return err
		}
		key, value = d.Key, d.Value
	}
	w.writeStart(f, r)
	w.b = append(w.b, `,"time":`...)
	w.writeTime(r.Timestamp)
	w.b = append(w.b, `,"key":`...)
	w.writeColumn(key, r.Key)
	w.b = append(w.b, `,"value":`...)
	if w.hasDocuments && len(value) == 0 {
		value = r.Value
	}
	w.writeColumn(value, r.Value)
	w.b = append(w.b, `,"headers":`...)
	w.writeHeaderObject(r)
	w.b = append(w.b, "}\n"...)
	return nil
}

// decodeColumns sets the key and the value of d. Binary keys often look as if they had a schema ID, and no sum needs their fields.
// So a key that can't be decoded keeps its bytes.
func (f *Formatter) decodeColumns(d *Decoding, r *batch.Record) (err error) {
	if isInternal(f.Topic) {
		d.Key = appendInternal(d.Key, f.Topic, r, true)
		d.Value = appendInternal(d.Value, f.Topic, r, false)
		return nil
	}
	d.Key, err = f.Schemas.AppendColumn(d.Key, r, true)
	if errors.Is(err, ErrUnavailable) {
		return fmt.Errorf("decode the key: %w", err)
	}
	d.Value, err = f.Schemas.AppendColumn(d.Value, r, false)
	if err != nil {
		return fmt.Errorf("decode the value: %w", err)
	}
	return nil
}

// writeTime always writes three digits of the second, because Polars takes one format for a whole column.
func (w *textWriter) writeTime(timestamp int64) {
	if timestamp < 0 {
		w.b = append(w.b, "null"...)
		return
	}
	const msPerDay = 24 * 60 * 60 * 1000
	w.writeDate(timestamp / msPerDay)
	ms := uint32(timestamp % msPerDay)
	second := ms / 1000
	minute := second / 60
	w.b = appendTwoDigits(w.b, 'T', minute/60)
	w.b = appendTwoDigits(w.b, ':', minute%60)
	w.b = appendTwoDigits(w.b, ':', second%60)
	w.b = appendTwoDigits(w.b, '.', ms%1000/10)
	w.b = append(w.b, '0'+byte(ms%10), 'Z', '"')
}

func appendTwoDigits(dst []byte, before byte, n uint32) []byte {
	return append(dst, before, '0'+byte(n/10), '0'+byte(n%10))
}

// writeDate writes a quotation mark, and the date of a day since 1970.
func (w *textWriter) writeDate(day int64) {
	k := w.kept
	if k != nil && len(k.date) > 0 && k.day == day {
		w.b = append(w.b, k.date...)
		return
	}
	at := len(w.b)
	w.writeByte('"')
	w.b = time.Unix(day*24*60*60, 0).UTC().AppendFormat(w.b, time.RFC3339) // any other layout takes four times as long
	w.b = w.b[:len(w.b)-len("T00:00:00Z")]
	if k != nil {
		k.date = append(k.date[:0], w.b[at:]...)
		k.day = day
	}
}

// writeColumn is like writeDocument. But text that only happens to be JSON, such as the key 007 beside 123, must not give a column
// two types. So only objects and arrays are written as they are.
func (w *textWriter) writeColumn(decoded, raw []byte) {
	if len(decoded) > 0 {
		w.writeBytes(decoded)
		return
	}
	text := raw
	if hasBOM(text) {
		text = text[len(usertext.BOM):]
	}
	for len(text) > 0 && isSpace(text[0]) {
		text = text[1:]
	}
	isNested := len(text) > 0 && (text[0] == '{' || text[0] == '[')
	if !isNested || !w.writeIfJSON(text) {
		w.jsonBytes(raw)
	}
}

// AppendHeaders appends the headers of a record as a JSON object, as in the format Rows. If several have the same name, the last
// one counts. In a name, U+FFFD replaces bytes that aren't UTF-8.
func AppendHeaders(dst []byte, r *batch.Record) []byte {
	w := textWriter{b: dst}
	w.writeHeaderObject(r)
	return w.b
}

type header struct {
	name, value []byte
	index       int
}

func (w *textWriter) writeHeaderObject(r *batch.Record) {
	if r.HeaderCount() == 0 {
		w.b = append(w.b, "{}"...)
		return
	}
	all := make([]header, 0, 8)
	count := 0
	for name, value := range r.Headers() {
		if !utf8.Valid(name) {
			name = bytes.ToValidUTF8(name, []byte("\ufffd"))
		}
		all = append(all, header{name, value, count})
		count++
		if count > 1<<10 && count&(count-1) == 0 { // millions of them must not fill the memory
			all = lastOfEachName(all)
		}
	}
	w.writeByte('{')
	for i, h := range lastOfEachName(all) {
		if i > 0 {
			w.writeByte(',')
		}
		w.writeJSONString(h.name)
		w.writeByte(':')
		w.jsonBytes(h.value)
		w.flushPiece()
	}
	w.writeByte('}')
}

// lastOfEachName keeps the order.
func lastOfEachName(all []header) []header {
	if len(all) < 2 {
		return all
	}
	slices.SortFunc(all, func(a, b header) int { return cmp.Or(bytes.Compare(a.name, b.name), b.index-a.index) })
	all = slices.CompactFunc(all, func(a, b header) bool { return bytes.Equal(a.name, b.name) })
	slices.SortFunc(all, func(a, b header) int { return a.index - b.index })
	return all
}

// A rowCounter measures rows by writing them. Checking or decoding a value takes much longer than the copy.
type rowCounter struct {
	textWriter
	size int64
}

var rowCounters = sync.Pool{New: func() any {
	c := new(rowCounter)
	c.emit = func(piece []byte) bool {
		c.size += int64(len(piece))
		return true
	}
	return c
}}

// rowsSize returns the length of the rows of the unread records.
func rowsSize(f *Formatter, recs *batch.Records) int64 {
	c := newRowCounter()
	c.kept = partsFor(recs)
	c.batchFacts = f.factsOf(recs)
	isSimple := c.isPlain && c.hasDocuments
	var r batch.Record
	var frame int64 // the length of a row without its offset, key and value
	for recs.Next(&r) {
		if !isSimple || !hasSimpleRow(&r) {
			c.writeRowOrReason(f, &r)
			c.flushPiece()
			continue
		}
		if frame == 0 {
			frame = c.sizeOf(f, &batch.Record{Timestamp: r.Timestamp}) - int64(len("0"+"null"+"null"))
		}
		c.size += frame + int64(intSize(r.Offset)+jsonSize(r.Key)+len(r.Value))
	}
	return c.finish()
}

// hasSimpleRow reports whether a record has a value, no headers, a year of four digits, and a key that can't be nested.
func hasSimpleRow(r *batch.Record) bool {
	const year10000 = 253402300800000
	first := byteAt(r.Key, 0)
	isFlat := first != '{' && first != '[' && !isSpace(first) && !hasBOM(r.Key)
	return isFlat && r.Value != nil && r.HeaderCount() == 0 && r.Timestamp >= 0 && r.Timestamp < year10000
}

// sizeOf returns the length of a short row without counting it.
func (c *rowCounter) sizeOf(f *Formatter, r *batch.Record) int64 {
	c.flush()
	c.writeRowOrReason(f, r)
	size := len(c.b)
	c.b = c.b[:0]
	return int64(size)
}

func rowSize(f *Formatter, r *batch.Record) int64 {
	c := newRowCounter()
	c.writeRowOrReason(f, r)
	return c.finish()
}

func newRowCounter() *rowCounter { return rowCounters.Get().(*rowCounter) }

// finish returns the length of all rows. The caller must not use c afterwards.
func (c *rowCounter) finish() int64 {
	c.flush()
	size := c.size
	c.size = 0
	c.kept = nil
	c.batchFacts = batchFacts{}
	rowCounters.Put(c)
	return size
}
