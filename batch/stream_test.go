package batch

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"

	"klogfs/internal/test/fixture"
)

const (
	streamedRecords = 400
	streamedValue   = 100_000
)

// streamedBatches returns a batch of 40 MB in each form of each codec. Each value repeats its offset.
func streamedBatches(t *testing.T) map[string][]byte {
	var b Builder
	b.Begin(nil, BuilderOptions{})
	for i := range streamedRecords {
		b.AppendValue(0, bytes.Repeat([]byte{byte(i)}, streamedValue))
	}
	plain, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	records := plain[HeaderSize:]
	all := map[string][]byte{"one snappy block": withRecords(plain, CodecSnappy, snappy.Encode(nil, records))}
	for _, codec := range []Codec{CodecGzip, CodecSnappy, CodecLZ4, CodecZstd} {
		var c compressors
		var parts []byte
		for part := range slices.Chunk(records, len(records)/2+1) {
			if parts, err = c.compress(codec, 0, parts, part); err != nil {
				t.Fatal(err)
			}
		}
		all[codec.String()] = withRecords(plain, codec, parts)
	}
	var frame bytes.Buffer
	w, _ := zstd.NewWriter(&frame, zstd.WithWindowSize(1<<20))
	_, err = w.Write(records)
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	all["zstd without a size"] = withRecords(plain, CodecZstd, frame.Bytes())
	frame.Bytes()[5] = (27 - 10) << 3
	all["zstd with the largest window"] = withRecords(plain, CodecZstd, frame.Bytes())
	return all
}

// withRecords returns a batch with the header of another one.
func withRecords(other []byte, codec Codec, compressed []byte) []byte {
	b := slices.Concat(other[:HeaderSize], compressed)
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	b[22] = byte(codec)
	SetMaxTimestamp(b, 1) // for the checksum
	return b
}

// readStreamed returns the number of records, and the error after them.
func readStreamed(t *testing.T, d *Decoder, raw []byte) (n int, _ error) {
	var rs Records
	if err := d.Decode(raw, &rs); err != nil {
		return 0, err
	}
	for r := new(Record); rs.Next(r); n++ {
		if r.Offset != int64(n) || bytes.Count(r.Value, []byte{byte(n)}) != streamedValue {
			t.Fatalf("record %d is wrong", n)
		}
	}
	return n, rs.Err()
}

func TestLargeBatchInPieces(t *testing.T) {
	fixture.Long(t)
	for name, raw := range streamedBatches(t) {
		d := Decoder{Budget: NewBudget(256 << 20), MaxRecordBytes: 16 << 20}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		n, err := readStreamed(t, &d, raw)
		runtime.ReadMemStats(&after)
		if n != streamedRecords || err != nil {
			t.Errorf("%s: %d records, %v", name, n, err)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 80<<20 || d.Budget.Used() > 0 {
			t.Errorf("%s: %d bytes were allocated, and %d are held", name, allocated, d.Budget.Used())
		}

		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := readStreamed(t, &Decoder{Budget: d.Budget, MaxRecordBytes: 16 << 20, Context: ctx}, raw); !errors.Is(err, ctx.Err()) {
			t.Errorf("%s, canceled: %v", name, err)
		}
		h, _ := ParseHeader(raw)
		if _, err := readStreamed(t, &d, withRecords(raw, h.Attributes.Codec(), raw[HeaderSize:len(raw)-20])); !IsCorruption(err) {
			t.Errorf("%s, truncated: %v", name, err)
		}
		d.MaxBytes = streamedRecords * streamedValue
		if _, err := readStreamed(t, &d, raw); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s, over the limit: %v", name, err)
		}
		d.Trim(0)
		if len(d.Budget.streaming) > 0 {
			t.Errorf("%s: the decoder keeps its turn", name)
		}
	}
}
