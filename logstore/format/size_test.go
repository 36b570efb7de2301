package format

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

// checkSizes compares the sizes of a batch and of its records with their texts, with and without schemas.
func checkSizes(t rapid.TB, tp naming.TopicPartition, recs *batch.Records) {
	t.Helper()
	for _, all := range []Formatter{{Format: Decoded, TopicPartition: tp}, {Format: Decoded, TopicPartition: tp, Schemas: fakeSchemas{}}} {
		var want, got Sizes
		for f := range Count {
			recs.Reset()
			text, err := all.In(f).AppendRecords(nil, recs)
			if err != nil {
				t.Fatal(err)
			}
			want[f] = int64(len(text))
			recs.Reset()
			size := int64(0)
			for r := new(batch.Record); recs.Next(r); {
				if size += all.In(f).Size(&recs.Header, r); r.Offset-recs.Header.BaseOffset < 5 && all.Schemas != nil {
					checkLine(t, all.In(f), &recs.Header, r) // too slow for all records of large batches
				}
			}
			if size != want[f] {
				t.Fatalf("%s, %s: the sizes of the records are %d, want %d", tp, f, size, want[f])
			}
		}
		err := errors.Join(got.AddRecords(all, recs), got.AddRecords(all.In(Rows), recs))
		if err != nil || got != want {
			t.Fatalf("%s: sizes %d, %v, want %d", tp, got, err, want)
		}
	}
}

// decodedBatch returns a new batch of some records.
func decodedBatch(t rapid.TB, offset int64, records ...ProducerRecord) *batch.Records {
	t.Helper()
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	for _, r := range records {
		b.Append(r.Timestamp, r.Key, r.Value, r.Headers)
	}
	raw, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	batch.SetBaseOffset(raw, offset)
	var dec batch.Decoder
	var recs batch.Records
	if err := dec.Decode(raw, &recs); err != nil {
		t.Fatal(err)
	}
	return &recs
}

// TestSizes checks random records.
func TestSizes(t *testing.T) {
	part := rapid.OneOf(
		rapid.SliceOfN(rapid.Byte(), 0, 20),
		rapid.Map(rapid.StringN(0, 20, -1), func(s string) []byte { return []byte(s) }),
		rapid.SliceOfN(rapid.SampledFrom([]byte("\x00\x1f\t\n\r \"\\\x7f\x80\x8f\x90\x9f\xa0\xbf\xc0\xc1\xc2\xdf\xe0\xe1\xed\xef\xf0\xf1\xf4\xf5\xff")), 0, 20),
		rapid.Map(rapid.IntRange(0, 100), func(n int) []byte { return bytes.Repeat([]byte{'a'}, n) }),
	)
	field := rapid.Map(rapid.SliceOfN(part, 0, 4), func(parts [][]byte) []byte { return bytes.Join(parts, nil) })
	kinds := rapid.Map(rapid.SampledFrom(fieldKinds), func(k fieldKind) []byte { return k.data })
	withID := rapid.Map(field, func(b []byte) []byte { return append([]byte{0}, b...) })
	nullable := rapid.OneOf(rapid.Just([]byte(nil)), field, kinds, withID)
	topics := rapid.SampledFrom([]string{"t", "a\"\x00\xff", naming.GroupsTopic, naming.TransactionsTopic, naming.SharesTopic, layout.MetadataTopic})
	record := rapid.Custom(func(t *rapid.T) ProducerRecord {
		r := ProducerRecord{Timestamp: rapid.Int64Range(-1, math.MaxInt64/2).Draw(t, "timestamp"), Key: nullable.Draw(t, "key"), Value: nullable.Draw(t, "value")}
		for range rapid.IntRange(0, 3).Draw(t, "headers") {
			r.Headers = append(r.Headers, batch.RecordHeader{Key: field.Draw(t, "name"), Value: nullable.Draw(t, "header")})
		}
		return r
	})
	fixture.Check(t, func(t *rapid.T) {
		tp := naming.TopicPartition{Topic: topics.Draw(t, "topic"), Partition: rapid.Int32Min(0).Draw(t, "partition")}
		recs := decodedBatch(t, rapid.Int64Range(0, math.MaxInt64/2).Draw(t, "offset"), rapid.SliceOfN(record, 1, 5).Draw(t, "records")...)
		checkSizes(t, tp, recs)
	})
}

// TestSizesCut checks values that are formatted in parts, with each sequence of bytes where one part ends.
func TestSizesCut(t *testing.T) {
	for _, end := range []string{"é", "😀", "\xf0\x9f\x98", "😀\x80\x80\x80\x80", "\x80\x80\x80\x80\x80\x80", "\"\n\x00"} {
		for before := pieceSize - 10; before <= pieceSize; before++ {
			value := []byte(strings.Repeat("a", before) + end + "\xff")
			checkSizes(t, naming.TopicPartition{Topic: "t"}, decodedBatch(t, 0, ProducerRecord{Key: value[:len(value)-1], Value: value}))
		}
	}
}

// TestSizesOfLogs checks the logs of a broker, with old formats, transactions and internal topics.
func TestSizesOfLogs(t *testing.T) {
	logs, err := filepath.Glob(filepath.Join(fixture.Unpack(t, "logs"), "*", "*.log"))
	if err != nil || len(logs) < 50 {
		t.Fatalf("%d logs, %v", len(logs), err)
	}
	for _, name := range fixture.Sample(logs, 4) {
		tp, err := layout.ParseTopicPartition(filepath.Base(filepath.Dir(name)))
		if err != nil {
			t.Fatal(err)
		}
		log, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		s := batch.NewScanner(bytes.NewReader(log), 0, int64(len(log)))
		for s.Next() {
			raw, err := s.Batch()
			if err != nil {
				t.Fatal(err)
			}
			var dec batch.Decoder
			var recs batch.Records
			if err := dec.Decode(raw, &recs); err != nil {
				t.Fatal(name, err)
			}
			checkSizes(t, tp, &recs)
		}
	}
}

// TestSizesAllocations checks that measuring a record allocates nothing, even with a long topic name.
func TestSizesAllocations(t *testing.T) {
	value := []byte("text é \n\xff")
	recs := decodedBatch(t, 0, ProducerRecord{Key: value, Value: value, Headers: []batch.RecordHeader{{Key: value, Value: value}}})
	tp := naming.TopicPartition{Topic: strings.Repeat("t", 249)}
	var r batch.Record
	recs.Next(&r)
	f := Formatter{Format: JSONL, TopicPartition: tp}
	if n := testing.AllocsPerRun(10, func() { f.Size(&recs.Header, &r) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// TestCountInvalid checks all pairs of bytes, with others before and after them.
func TestCountInvalid(t *testing.T) {
	for pair := range 1 << 16 {
		for _, after := range []string{"", "a", "\x80", "\xbf\x80", "\x80\x80\x80", "é"} {
			for _, before := range []string{"", "123456", "\xf01234567890"} {
				b := append(append([]byte(before), byte(pair>>8), byte(pair)), after...)
				want := 0
				for i, c := range string(b) {
					if c == utf8.RuneError && !strings.HasPrefix(string(b[i:]), "\uFFFD") {
						want++
					}
				}
				if got := countInvalid(b); got != want {
					t.Fatalf("%q has %d invalid bytes, want %d", b, got, want)
				}
			}
		}
	}
}

func FuzzSizes(f *testing.F) {
	f.Add("t", int64(0), int64(-1), []byte("key"), []byte("value"), byte(0))
	f.Add(naming.GroupsTopic, int64(99), int64(1796108196321), (&coordinator.OffsetCommit{Group: "g", Topic: "t"}).Key(), (&coordinator.OffsetCommit{Group: "g", Topic: "t"}).Value(), byte(0))
	f.Add("\"", int64(1e18), int64(0), []byte("\\\t\n\r\x00\"é世😀"), []byte("\xed\xa0\x80\xf4\x90\x80\x80\xc0\xaf\xe0\x80\x80 and more than eight bytes"), byte(2))
	f.Fuzz(func(t *testing.T, topic string, offset, ms int64, key, value []byte, null byte) {
		r := ProducerRecord{Timestamp: ms, Key: key, Value: value, Headers: []batch.RecordHeader{{Key: key, Value: value}, {Key: key}}}
		if null&1 != 0 {
			r.Key = nil
		}
		if null&2 != 0 {
			r.Value = nil
		}
		checkSizes(t, naming.TopicPartition{Topic: topic}, decodedBatch(t, offset&math.MaxInt64>>1, r, ProducerRecord{Key: value, Value: key}))
	})
}

// benchBatches runs a benchmark with batches that have values of different kinds. It reports the throughput
// in bytes of the values.
func benchBatches(b *testing.B, run func(b *testing.B, recs *batch.Records)) {
	b.Helper()
	order := `{"id":12345,"name":"some name","qty":17,"price":12.5,"tags":["a","b"],"time":"2026-01-01T00:00:00Z"}`
	binary := make([]byte, 1000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(binary) // it never fails
	for _, c := range []struct{ name, value string }{
		{"json/size=100", order},
		{"json/size=1000", strings.Repeat(order, 10)},
		{"json/size=10000", strings.Repeat(order, 100)},
		{"lines/size=1000", strings.Repeat(`    "name": "some name",`+"\n", 40)},
		{"french/size=1000", strings.Repeat("Les élèves étudient la géographie à l'école. ", 20)},
		{"chinese/size=1000", strings.Repeat("千里之行，始於足下。", 33)},
		{"binary/size=1000", string(binary)},
	} {
		records := make([]ProducerRecord, 100_000/len(c.value)+1)
		for i := range records {
			records[i] = ProducerRecord{Timestamp: 1796108196321 + int64(i/100), Value: []byte(c.value)}
		}
		recs := decodedBatch(b, 123456, records...)
		b.Run("value="+c.name, func(b *testing.B) {
			b.SetBytes(int64(len(records) * len(c.value)))
			b.ReportAllocs()
			run(b, recs)
		})
	}
}

// BenchmarkSizes computes the lengths of the texts of a decoded batch.
func BenchmarkSizes(b *testing.B) {
	benchBatches(b, func(b *testing.B, recs *batch.Records) {
		var s Sizes
		for b.Loop() {
			if err := s.AddRecords(Formatter{Format: JSONL, TopicPartition: naming.TopicPartition{Topic: "orders"}}, recs); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkAppendRecords makes the text of a decoded batch.
func BenchmarkAppendRecords(b *testing.B) {
	for f := range Count {
		b.Run("format="+f.String(), func(b *testing.B) {
			benchBatches(b, func(b *testing.B, recs *batch.Records) {
				var dst []byte
				for b.Loop() {
					recs.Reset()
					var err error
					if dst, err = (Formatter{Format: f, TopicPartition: naming.TopicPartition{Topic: "orders"}}).AppendRecords(dst[:0], recs); err != nil {
						b.Fatal(err)
					}
				}
			})
		})
	}
}
