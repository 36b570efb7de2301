package format

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
)

// decoded returns the only record of a new batch.
func decoded(t *testing.T, r ProducerRecord) (*batch.Header, *batch.Record) {
	t.Helper()
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	b.Append(r.Timestamp, r.Key, r.Value, r.Headers)
	raw, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	var dec batch.Decoder
	var recs batch.Records
	var rec batch.Record
	if err := dec.Decode(raw, &recs); err != nil || !recs.Next(&rec) {
		t.Fatal(err, recs.Err())
	}
	return &recs.Header, &rec
}

// TestPieces compares the pieces of a record's text with the whole.
func TestPieces(t *testing.T) {
	tp := naming.TopicPartition{Topic: "t"}
	for name, value := range map[string][]byte{
		"null":    nil,
		"short":   []byte("v"),
		"text":    []byte(strings.Repeat("é\n😀", 40_000)),
		"binary":  bytes.Repeat([]byte{0xff, 0, '\t'}, 40_000),
		"control": bytes.Repeat([]byte{1}, 3*pieceSize),
	} {
		h, r := decoded(t, ProducerRecord{Timestamp: 1, Key: value, Value: value, Headers: []batch.RecordHeader{{Key: []byte("h"), Value: value}}})
		for format := range Count {
			f := Formatter{Format: format, TopicPartition: tp}
			want, got := f.AppendRecord(nil, h, r), []byte{}
			for piece := range f.Pieces(h, r) {
				if len(piece) > 16*pieceSize {
					t.Errorf("%s, %s: a piece has %d bytes", format, name, len(piece))
				}
				got = append(got, piece...)
			}
			if !bytes.Equal(got, want) || f.Size(h, r) != int64(len(want)) {
				t.Errorf("%s, %s: pieces of %d bytes, size %d, want %d", format, name, len(got), f.Size(h, r), len(want))
			}
			for range f.Pieces(h, r) {
				break // a reader may stop early
			}
		}
	}
}

// TestCutBetweenRunes checks that a character is never split, wherever it is in a long binary field.
func TestCutBetweenRunes(t *testing.T) {
	for before := pieceSize - 8; before <= pieceSize; before++ {
		var w textWriter
		w.tsvField([]byte(strings.Repeat("a", before) + "😀\x80\x80\x80"))
		if got := string(w.b[before:]); got != `😀\x80\x80\x80` {
			t.Errorf("after %d bytes: %s", before, got)
		}
	}
}

// TestRecordsOfBatch compares the text of a batch with that of its records. The lines of a batch share text.
func TestRecordsOfBatch(t *testing.T) {
	tp := naming.TopicPartition{Topic: "t", Partition: 3}
	var records []ProducerRecord
	for i := range 250 {
		records = append(records, ProducerRecord{Timestamp: 1000 + int64(i/7%3), Value: []byte("v")})
	}
	for _, offset := range []int64{0, 7, 99, 999_900, 1 << 60} {
		recs := decodedBatch(t, offset, records...)
		for format := range Count {
			f := Formatter{Format: format, TopicPartition: tp}
			recs.Reset()
			got, err := f.AppendRecords([]byte("before\n"), recs)
			if err != nil {
				t.Fatal(err)
			}
			want := []byte("before\n")
			recs.Reset()
			for r := (batch.Record{}); recs.Next(&r); {
				want = f.AppendRecord(want, &recs.Header, &r)
			}
			if !bytes.Equal(got, want) {
				t.Errorf("%s from offset %d: %q, want %q", format, offset, got, want)
			}
		}
	}
}

// TestEscapeJSON checks every byte at each position among eight, alone and next to others that are escaped.
func TestEscapeJSON(t *testing.T) {
	for c := range byte(0x80) {
		for _, other := range []string{"a", `"`, `\`, "\n", "\x01", "é"} {
			for at := range 20 {
				want := strings.Repeat("b", at) + string(rune(c)) + strings.Repeat(other, 9)
				var got string
				if err := json.Unmarshal(AppendJSONBytes(nil, []byte(want)), &got); err != nil || got != want {
					t.Fatalf("%q became %q, %v", want, got, err)
				}
			}
		}
	}
}
