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
func (f *Formatter) AppendRow(dst []byte, r *batch.Record) ([]byte, error) {
	w := textWriter{b: dst}
	err := w.writeRow(f, r)
	return w.b, err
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
	if f.Encoded(r) {
		d := decodings.Get().(*Decoding)
		defer d.Release()
		if err := f.decodeColumns(d, r); err != nil {
			return err
		}
		key, value = d.Key, d.Value
	}
	w.b = append(w.b, `{"topic":`...)
	w.writeJSONString([]byte(f.Topic))
	w.writeInt(`,"partition":`, int64(f.Partition))
	w.writeInt(`,"offset":`, r.Offset)
	w.b = append(w.b, `,"time":`...)
	w.writeTime(r.Timestamp)
	w.b = append(w.b, `,"key":`...)
	w.writeColumn(key, r.Key)
	w.b = append(w.b, `,"value":`...)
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
	w.writeByte('"')
	w.b = time.Unix(timestamp/1000, 0).UTC().AppendFormat(w.b, time.RFC3339) // any other layout takes four times as long
	ms := timestamp % 1000
	w.b = append(w.b[:len(w.b)-len("Z")], '.', '0'+byte(ms/100), '0'+byte(ms/10%10), '0'+byte(ms%10), 'Z', '"')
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

func rowSize(f *Formatter, r *batch.Record) int64 {
	c := rowCounters.Get().(*rowCounter)
	defer rowCounters.Put(c)
	c.size = 0
	c.writeRowOrReason(f, r)
	c.flush()
	return c.size
}
