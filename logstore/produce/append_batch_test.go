package produce

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// patched returns a copy of a batch with changed bytes and the right checksum.
func patched(raw []byte, at int, with ...byte) []byte {
	raw = bytes.Clone(raw)
	copy(raw[at:], with)
	h, _ := batch.ParseHeader(raw)
	batch.SetMaxTimestamp(raw, h.MaxTimestamp)
	return raw
}

// An invalid batch is refused with the reason. It is not stored and uses no offset. In write.batch, it gives EINVAL, and the
// batches before it are stored.
func TestRefusedBatches(t *testing.T) {
	const attributes, lastOffsetDelta, producerID, count, records = 21, 23, 43, 57, 61
	good := testbatch.New(t, batch.BuilderOptions{}, testbatch.Keyed(1000, "one", "two"))
	idempotent := testbatch.New(t, batch.BuilderOptions{Producer: &batch.Producer{ID: 5}}, testbatch.Keyed(1000, "one"))
	flipped := bytes.Clone(good)
	flipped[len(flipped)-1] ^= 1
	commit := testbatch.Marker(t, 0, 1, batch.ControlCommit)
	for _, c := range []struct {
		name string
		raw  []byte
		want error
	}{
		{"wrong checksum", flipped, batch.ErrCRC},
		{"incomplete", good[:len(good)-1], batch.ErrTruncated},
		{"empty", nil, batch.ErrTruncated},
		{"LogAppendTime", patched(good, attributes+1, 0x08), errLogAppendTime},
		{"delete horizon", patched(good, attributes+1, 0x40), errDeleteHorizon},
		{"unknown codec", patched(good, attributes+1, 0x05), batch.ErrCodec},
		{"more offsets than records", patched(good, lastOffsetDelta+3, 2), errRecordCount},
		{"count too large", patched(patched(good, lastOffsetDelta+3, 2), count+3, 3), batch.ErrCount},
		{"count too small", patched(patched(good, lastOffsetDelta+3, 0), count+3, 1), batch.ErrTrailing},
		{"no records", testbatch.New(t, batch.BuilderOptions{}, func(*batch.Builder) {}), errRecordCount},
		{"offsets not consecutive", patched(good, records+3, 2), batch.ErrOffsetOrder},
		{"transactional without producer", patched(good, attributes+1, 0x10), errNoProducer},
		{"producer without sequence number", patched(idempotent, producerID+10, 0xff), errNoSequence},
		{"producer without epoch", patched(idempotent, producerID+8, 0xff), errNoSequence},
		{"control batch without marker", patched(idempotent, attributes+1, 0x30), batch.ErrTruncated},
		{"marker of a Raft log", patched(commit, records+9, byte(batch.ControlLeaderChange)), txn.ErrMarker},
		{"marker not transactional", patched(commit, attributes+1, 0x20), txn.ErrMarker},
		{"message format 1", append(make([]byte, 16), append([]byte{1}, make([]byte, 60)...)...), txn.ErrInvalidBatch},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, _ := newProducer(t, nil)
			if _, err := p.AppendBatch(c.raw); !errors.Is(err, c.want) || !errors.Is(err, txn.ErrInvalidBatch) || batch.IsCorruption(err) {
				t.Errorf("%v, want %v", err, c.want)
			}
			if info, err := p.AppendBatch(good); err != nil || info != (partition.AppendInfo{FirstOffset: 0, LastOffset: 1}) {
				t.Errorf("then a valid batch: %+v, %v", info, err)
			}
		})
	}
}

// The topic's configuration determines which records are valid, in a producer's batches and in lines alike. The limits for
// timestamps apply only with CreateTime. A compacted topic refuses all plain lines, because they have no key.
func TestRecordRules(t *testing.T) {
	const now = testNow
	for _, c := range []struct {
		name, key, value string
		record           format.ProducerRecord
		want             error
	}{
		{"far in the past", "segment.ms", "1", format.ProducerRecord{Timestamp: 1}, nil},
		{"too far in the past", "message.timestamp.before.max.ms", "1000", format.ProducerRecord{Timestamp: now - 1001}, config.ErrInvalidRecord},
		{"almost too far in the past", "message.timestamp.before.max.ms", "1000", format.ProducerRecord{Timestamp: now - 1000}, nil},
		{"an hour ahead", "segment.ms", "1", format.ProducerRecord{Timestamp: now + 3_600_000}, nil},
		{"more than an hour ahead", "segment.ms", "1", format.ProducerRecord{Timestamp: now + 3_600_001}, config.ErrInvalidRecord},
		{"far ahead", "message.timestamp.after.max.ms", fmt.Sprint(math.MaxInt64), format.ProducerRecord{Timestamp: math.MaxInt64}, nil},
		{"ahead, but not used", "message.timestamp.type", "LogAppendTime", format.ProducerRecord{Timestamp: now * 2}, nil},
		{"compacted without key", "cleanup.policy", "compact,delete", format.ProducerRecord{Timestamp: now}, config.ErrInvalidRecord},
		{"compacted with empty key", "cleanup.policy", "compact", format.ProducerRecord{Timestamp: now, Key: []byte{}}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, _ := newProducer(t, map[string]string{c.key: c.value})
			raw := testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(c.record.Timestamp, c.record.Key, nil, nil) })
			_, err1 := p.Append(c.record)
			_, err2 := p.AppendBatch(raw)
			if !errors.Is(err1, c.want) || !errors.Is(err2, c.want) {
				t.Fatalf("as a record: %v; as a batch: %v; want %v", err1, err2, c.want)
			}
			if stored := int64(2); c.want != nil && p.EndOffset() != 0 || c.want == nil && p.EndOffset() != stored {
				t.Errorf("%d records are stored", p.EndOffset())
			}
			if n, err := NewLineWriter(p, format.Values).Write([]byte("a line\n")); errors.Is(err, config.ErrInvalidRecord) != (c.key == "cleanup.policy") {
				t.Errorf("a line: %d, %v", n, err)
			}
		})
	}
}

// Writes to a BatchWriter may end anywhere. If a batch is invalid, all batches before it are stored.
func TestBatchesInPieces(t *testing.T) {
	fixture.Check(t, func(rt *rapid.T) {
		config := map[string]string{"compression.type": rapid.SampledFrom([]string{"producer", "uncompressed", "lz4"}).Draw(rt, "compression.type")}
		p, _ := newProducer(t, config)
		bad := rapid.IntRange(-1, 8).Draw(rt, "bad")
		var input []byte
		var want []string
		for i := range 8 {
			v := fmt.Sprintf("%d-%s", i, bytes.Repeat([]byte("x"), rapid.IntRange(0, 3000).Draw(rt, "length")))
			codec := rapid.SampledFrom([]batch.Codec{batch.CodecNone, batch.CodecGzip, batch.CodecLZ4}).Draw(rt, "codec")
			raw := testbatch.New(t, batch.BuilderOptions{Codec: codec}, testbatch.Keyed(1000, v, "second"))
			if i == bad {
				raw[len(raw)-1] ^= 1
			}
			if input = append(input, raw...); bad < 0 || i < bad {
				want = append(want, v, "second")
			}
		}
		w := p.NewBatchWriter()
		var err error
		for len(input) > 0 && err == nil {
			var n int
			n, err = w.Write(input[:min(len(input), rapid.IntRange(1, 5000).Draw(rt, "piece"))])
			input = input[n:]
		}
		if refused := bad >= 0 && bad < 8; refused != errors.Is(err, txn.ErrInvalidBatch) || !refused && (err != nil || w.Pending()) {
			rt.Fatalf("bad is %d: %v", bad, err)
		}
		if _, again := w.Write(input); err != nil && !errors.Is(again, txn.ErrInvalidBatch) {
			rt.Fatalf("the rest, written again: %v", again)
		}
		if p.EndOffset() != int64(len(want)) {
			rt.Fatalf("%d records, want %d", p.EndOffset(), len(want))
		}
		if got := strings.SplitAfter(text(t, p, format.Values), "\n"); strings.Join(got, "") != strings.Join(append(want, ""), "\n") {
			rt.Fatalf("the log has other values: %.100q", got)
		}
	})
}

// Flush returns an error for an incomplete batch and doesn't store it. Write refuses a batch over max.message.bytes as soon
// as it has the header.
func TestIncompleteBatch(t *testing.T) {
	p, _ := newProducer(t, map[string]string{"max.message.bytes": "1000"})
	raw := testbatch.New(t, batch.BuilderOptions{}, testbatch.Keyed(1000, "one"))
	w := p.NewBatchWriter()
	if n, err := w.Write(append(bytes.Clone(raw), raw[:70]...)); err != nil || n != len(raw)+70 {
		t.Fatalf("%d, %v", n, err)
	}
	if err := w.Flush(); !errors.Is(err, txn.ErrInvalidBatch) || p.EndOffset() != 1 || w.Pending() {
		t.Errorf("%v, end offset %d", err, p.EndOffset())
	}
	large := testbatch.New(t, batch.BuilderOptions{}, testbatch.Keyed(1000, string(make([]byte, 1000))))
	if n, err := w.Write(large[:100]); !errors.Is(err, ErrTooLarge) || n != 0 {
		t.Errorf("the beginning of a large batch: %d, %v", n, err)
	}
}

// The log assigns the offset, the codec and, with LogAppendTime, the timestamps of a batch. The rest stays unchanged. If
// compression.type is a codec, a batch with another codec is compressed again. With producer, it keeps its codec.
func TestProducedBatchIsStored(t *testing.T) {
	headers := []batch.RecordHeader{{Key: []byte("h")}, {Key: []byte("h"), Value: []byte("v")}}
	raw := testbatch.New(t, batch.BuilderOptions{Codec: batch.CodecGzip, Producer: &batch.Producer{ID: 7, Epoch: 2, BaseSequence: 3}, Transactional: true},
		func(b *batch.Builder) {
			b.Append(5000, []byte("k"), nil, headers)
			b.Append(4000, nil, []byte("value"), nil)
		})
	wrongMax := bytes.Clone(raw)
	batch.SetMaxTimestamp(wrongMax, 1)
	for _, c := range []struct {
		codec, timestamps string
		want              batch.Codec
	}{
		{"producer", "CreateTime", batch.CodecGzip},
		{"gzip", "CreateTime", batch.CodecGzip},
		{"uncompressed", "CreateTime", batch.CodecNone},
		{"zstd", "LogAppendTime", batch.CodecZstd},
		{"producer", "LogAppendTime", batch.CodecGzip},
	} {
		t.Run(c.codec+"/"+c.timestamps, func(t *testing.T) {
			p, _ := newProducer(t, map[string]string{"compression.type": c.codec, "message.timestamp.type": c.timestamps})
			write(t, NewLineWriter(p, format.Values), "first\n")
			if _, err := p.AppendBatch(wrongMax); err != nil {
				t.Fatal(err)
			}
			w := p.Segments()[0].Walk(0)
			defer w.Close()
			for w.Next() && w.Header.BaseOffset < 1 {
			}
			var d batch.Decoding
			if err := w.Decode(&d.Decoder, &d.Records); err != nil {
				t.Fatal(err)
			}
			h := d.Records.Header
			if h.Attributes.Codec() != c.want || !h.Attributes.Transactional() || h.ProducerID != 7 || h.ProducerEpoch != 2 || h.BaseSequence != 3 || h.BaseOffset != 1 {
				t.Errorf("%+v", h)
			}
			first, latest := int64(5000), int64(5000)
			if c.timestamps == "LogAppendTime" {
				first, latest = testNow, testNow
			}
			var r batch.Record
			if !d.Records.Next(&r) || r.Timestamp != first || h.MaxTimestamp != latest || string(r.Key) != "k" || r.Value != nil || len(r.AppendHeaders(nil)) != 2 {
				t.Errorf("%+v of %+v", r, h)
			}
			if got, want := text(t, p, format.Values), "first\n\nvalue\n"; got != want {
				t.Errorf("values %q, want %q", got, want)
			}
		})
	}
}

// The compression level in the topic's configuration applies to lines and to batches that are
// compressed again.
func TestCompressionLevel(t *testing.T) {
	var lines []byte
	for i := range 2000 {
		lines = fmt.Appendf(lines, "line %d has the square %d\n", i, i*i)
	}
	raw := testbatch.New(t, batch.BuilderOptions{}, testbatch.Keyed(1000, string(lines)))
	for codec, levels := range map[string][2]string{"gzip": {"1", "9"}, "lz4": {"9", "17"}, "zstd": {"1", "22"}} {
		var sizes [2][2]int64
		for i, level := range levels {
			p, _ := newProducer(t, map[string]string{"compression.type": codec, "compression." + codec + ".level": level})
			write(t, NewLineWriter(p, format.Values), string(lines))
			sizes[i][0] = p.Bytes()
			if _, err := p.AppendBatch(raw); err != nil {
				t.Fatal(err)
			}
			sizes[i][1] = p.Bytes() - sizes[i][0]
		}
		if sizes[0][0] <= sizes[1][0] || sizes[0][1] <= sizes[1][1] {
			t.Errorf("%s: %v bytes at level %s, %v bytes at level %s", codec, sizes[0], levels[0], sizes[1], levels[1])
		}
	}
}

// Text is refused at once: a shell would ignore the error of close(2).
func TestTextIsNoBatch(t *testing.T) {
	p, _ := newProducer(t, nil)
	w := p.NewBatchWriter()
	if n, err := w.Write([]byte("hello\n")); n != 0 || !errors.Is(err, txn.ErrInvalidBatch) || w.Pending() {
		t.Errorf("wrote %d bytes, %v", n, err)
	}
}
