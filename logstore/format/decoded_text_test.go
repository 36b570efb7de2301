package format

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
)

// fakeSchemas take a zero byte for an ID. If an exclamation mark follows it, the rest is an error message. The real ones
// are in a package that imports this one.
type fakeSchemas struct{ Schemas }

func hasFakeID(b []byte) bool { return len(b) > 0 && b[0] == 0 }

func (fakeSchemas) HasID(r *batch.Record) bool { return hasFakeID(r.Key) || hasFakeID(r.Value) }

func (fakeSchemas) MayHaveID(*batch.Records, bool, bool) bool { return true }

func (fakeSchemas) AppendKey(dst []byte, r *batch.Record) ([]byte, error) {
	return appendFake(dst, r.Key)
}

func (fakeSchemas) AppendValue(dst []byte, r *batch.Record) ([]byte, error) {
	return appendFake(dst, r.Value)
}

func (fakeSchemas) AppendColumn(dst []byte, r *batch.Record, isKey bool) ([]byte, error) {
	if isKey {
		return appendFake(dst, r.Key)
	}
	return appendFake(dst, r.Value)
}

func appendFake(dst, b []byte) ([]byte, error) {
	if string(b) == "\x00?" {
		return dst, ErrUnavailable
	}
	if message, ok := bytes.CutPrefix(b, []byte("\x00!")); ok {
		return dst, errors.New(string(message))
	}
	if hasFakeID(b) {
		dst = append(AppendJSONBytes(append(dst, '['), b[1:]), ']')
	}
	return dst, nil
}

// checkLine returns the line of a record. It checks its size and its pieces. In the formats that are JSON, it must be one
// valid line, and in JSONL it must give the same record again.
func checkLine(t rapid.TB, f Formatter, h *batch.Header, r *batch.Record) []byte {
	t.Helper()
	line, pieces := f.AppendRecord(nil, h, r), []byte{}
	for piece := range f.Pieces(h, r) {
		if pieces = append(pieces, piece...); len(piece) > 16*pieceSize {
			t.Fatalf("%s: a piece has %d bytes", f.Format, len(piece))
		}
	}
	if !bytes.Equal(pieces, line) || f.Size(h, r) != int64(len(line)) {
		t.Fatalf("%s: pieces of %d bytes and size %d for the %d bytes %.200q", f.Format, len(pieces), f.Size(h, r), len(line), line)
	}
	_, undecoded := f.Format.CutAtUndecoded(line)
	if !f.Format.Decodes() || undecoded != nil || len(line) == 0 || !utf8.ValidString(f.Topic) {
		return line
	}
	if !json.Valid(line) || !utf8.Valid(line) || bytes.IndexAny(line, "\r\n") != len(line)-1 {
		t.Fatalf("%s: %.200q isn't one line of JSON", f.Format, line)
	}
	if f.Format == JSONL && r.Timestamp >= 0 {
		var got ProducerRecord
		err := new(Parser).Parse(JSONL, line[:len(line)-1], &got)
		same := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
		if err != nil || !same(got.Key, r.Key) || !same(got.Value, r.Value) {
			t.Fatalf("%.300q is parsed as %.100q and %.100q, %v", line, got.Key, got.Value, err)
		}
	}
	return line
}

// fieldKind is a key or value with its text in the format Decoded.
type fieldKind struct {
	data []byte
	want string
}

var fieldKinds = []fieldKind{
	{nil, `null`},
	{[]byte{}, `""`},
	{[]byte("\x00a"), `["a"]`},
	{[]byte("\x00!\"no\"\n"), `{"base64":"ACEibm8iCg==","error":"\"no\"\n"}`},
	{[]byte("\x00!\xff"), `{"base64":"ACH/","error":{"base64":"/w=="}}`},
	{[]byte(`{"a": [1, "\n"]}`), `{"a": [1, "\n"]}`},
	{[]byte(" \r\n{\r\n\t\"a\":1\n}\t\n"), "{  \t\"a\":1 }"},
	{[]byte(`12`), `12`},
	{[]byte(`"\ud83d"`), `"\ud83d"`}, // JavaScript writes half of a character like this
	{[]byte("\"\xff\""), `{"base64":"Iv8i"}`},
	{[]byte("\u00a01"), "\"\u00a01\""},
	{[]byte("{} {}"), `"{} {}"`},
	{[]byte(" \n"), `" \n"`},
	{[]byte("\xff"), `{"base64":"/w=="}`},
}

func nested(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

// TestDecodedFields checks each kind of key with each kind of value.
//
// In the format Decoded, JSON without an ID is unchanged, except that line breaks become spaces and the space around it is
// left out. Other text becomes a string, binary data {"base64":"…"}, and null stays null. JSON that is nested more than 100
// levels deep becomes a string, too.
//
// JSONL has the field "decoded" if the key or the value has an ID. A part without an ID is shown there as in the format
// Decoded. A part that can't be decoded is left out, and "decoded.error" says why.
func TestDecodedFields(t *testing.T) {
	long, wide := strings.Repeat("a", 20*pieceSize), "["+strings.Repeat(`"[\"[",[],`, 200)+"0]"
	kinds := append([]fieldKind{
		{[]byte("\x00" + long), `["` + long + `"]`},
		{[]byte("\n[" + strings.Repeat("1,\n", 6*pieceSize) + "1]\n"), "[" + strings.Repeat("1, ", 6*pieceSize) + "1]"},
		{[]byte(wide), wide},
		{[]byte(nested(100)), nested(100)},
		{[]byte(nested(101)), `"` + nested(101) + `"`}, // else jq would stop at this line
		{[]byte(nested(10_000)), `"` + nested(10_000) + `"`},
	}, fieldKinds...)
	f := Formatter{Format: Decoded, TopicPartition: naming.TopicPartition{Topic: "t"}, Schemas: fakeSchemas{}}
	for i, key := range kinds {
		for j, value := range kinds {
			if len(key.data)+len(value.data) > pieceSize && i != 8 && j != 8 { // the large ones only with one that is decoded
				continue
			}
			h, r := decoded(t, ProducerRecord{Key: key.data, Value: value.data})
			if got := checkLine(t, f, h, r); string(got) != value.want+"\n" {
				t.Errorf("%.100q became %.100q, want %.100q", value.data, got, value.want)
			}
			checkDecodedField(t, checkLine(t, f.In(JSONL), h, r), key, value)
		}
	}
}

// checkDecodedField checks the field "decoded" of a line in the format JSONL.
func checkDecodedField(t *testing.T, line []byte, key, value fieldKind) {
	t.Helper()
	var fields, reasons []string
	for i, k := range []fieldKind{key, value} {
		name := []string{"key", "value"}[i]
		if _, err := appendFake(nil, k.data); err != nil {
			reasons = append(reasons, name+": "+err.Error())
		} else {
			fields = append(fields, `"`+name+`":`+k.want)
		}
	}
	if reasons != nil {
		fields = append(fields, `"error":`+string(AppendJSONBytes(nil, []byte(strings.Join(reasons, "; ")))))
	}
	want := "}\n"
	if hasFakeID(key.data) || hasFakeID(value.data) {
		want = `,"decoded":{` + strings.Join(fields, ",") + "}" + want
	}
	if _, got, _ := strings.Cut(string(line), `"headers":[]`); got != want {
		t.Errorf("the line ends with %.200q, want %.200q", got, want)
	}
}

// copyingSchemas decode a value to itself, and take no more room than that needs.
type copyingSchemas struct{ fakeSchemas }

func (copyingSchemas) AppendValue(dst []byte, r *batch.Record) ([]byte, error) {
	return append(dst, r.Value...), nil
}

// TestDecodedInPlace checks values that are decoded into the buffer from which they are emitted in pieces.
func TestDecodedInPlace(t *testing.T) {
	f := Formatter{Format: Decoded, TopicPartition: naming.TopicPartition{Topic: "t"}, Schemas: copyingSchemas{}}
	for _, size := range []int{pieceSize, pieceSize + 1, 2*pieceSize - 1, 2 * pieceSize, 2*pieceSize + 1} {
		value := strings.Repeat("1234567", size)[:size]
		h, r := decoded(t, ProducerRecord{Key: []byte("\x00key"), Value: []byte(value)})
		if got := checkLine(t, f, h, r); string(got) != value+"\n" {
			t.Errorf("a value of %d bytes has changed", size)
		}
	}
}

// TestDecodedInternalTopics checks that the records of Kafka's own topics never use schemas, although they begin with zero.
func TestDecodedInternalTopics(t *testing.T) {
	commit := coordinator.OffsetCommit{Group: "g", Topic: "t", Offset: 42}
	f := Formatter{Format: Decoded, TopicPartition: naming.TopicPartition{Topic: naming.GroupsTopic}, Schemas: fakeSchemas{}}
	for _, c := range []struct {
		key, value []byte
		want       string
	}{
		{commit.Key(), commit.Value(), `"offset":42`},
		{commit.Key(), nil, "null\n"},
		{[]byte("\x00"), []byte("\x00a"), `"\u0000a"`},
	} {
		h, r := decoded(t, ProducerRecord{Key: c.key, Value: c.value})
		if got := checkLine(t, f, h, r); !strings.Contains(string(got), c.want) {
			t.Errorf("%q became %q, want %q in it", c.value, got, c.want)
		}
	}
}

// TestLongTextOfBatch checks that AppendRecords gives up early, and leaves the records ready to be read again.
func TestLongTextOfBatch(t *testing.T) {
	value := make([]byte, MaxBatchText/12) // each byte takes six
	recs := decodedBatch(t, 7, ProducerRecord{Value: value}, ProducerRecord{Value: value}, ProducerRecord{Value: value}, ProducerRecord{})
	text, err := Formatter{Format: Decoded, TopicPartition: naming.TopicPartition{}, Schemas: fakeSchemas{}}.AppendRecords([]byte("before"), recs)
	var r batch.Record
	if string(text) != "before" || !errors.Is(err, ErrLongText) || !recs.Next(&r) || r.Offset != 7 {
		t.Errorf("%d bytes, %v, and then offset %d", len(text), cmp.Or(err, recs.Err()), r.Offset)
	}
}
