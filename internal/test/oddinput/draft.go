package oddinput

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
)

// A draft is a batch before it is encoded.
type draft struct {
	kmsg.RecordBatch
	records []kmsg.Record
	// plain changes the encoded records, pack compresses them, and framed changes the whole batch. Each may be nil.
	plain, pack, framed func([]byte) []byte
}

// baseTime is the timestamp of the first record.
const baseTime = 1000

// newDraft returns a usual batch with the values a, b and c. The second record is the latest.
func newDraft() *draft {
	d := &draft{RecordBatch: kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: batch.Magic, LastOffsetDelta: 2, FirstTimestamp: baseTime, MaxTimestamp: baseTime + 9,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 3,
	}}
	for i, delta := range []int64{0, 9, 5} {
		d.records = append(d.records, kmsg.Record{OffsetDelta: int32(i), TimestampDelta64: delta, Value: []byte{'a' + byte(i)}})
	}
	return d
}

func (d *draft) compress(codec batch.Codec, pack func([]byte) []byte) {
	d.Attributes = d.Attributes&^7 | int16(codec)
	d.pack = pack
}

func (d *draft) setDeltas(deltas ...int32) {
	for i, delta := range deltas {
		d.records[i].OffsetDelta = delta
	}
}

func (d *draft) setProducer(id int64, epoch int16, sequence int32) {
	d.ProducerID = id
	d.ProducerEpoch = epoch
	d.FirstSequence = sequence
}

func (d *draft) encode() []byte {
	for _, r := range d.records {
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		d.Records = r.AppendTo(d.Records)
	}
	d.Records = apply(d.pack, apply(d.plain, d.Records))
	d.Length = int32(batch.HeaderSize - batch.LogOverhead + len(d.Records))
	raw := d.AppendTo(nil)
	const crcAt, checkedFrom = 17, 21
	binary.BigEndian.PutUint32(raw[crcAt:], crc32.Checksum(raw[checkedFrom:], crc32.MakeTable(crc32.Castagnoli)))
	return apply(d.framed, raw)
}

func apply(change func([]byte) []byte, b []byte) []byte {
	if change == nil {
		return b
	}
	return change(b)
}

func gzipped(plain []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(plain) // a buffer doesn't fail
	_ = w.Close()
	return packed.Bytes()
}

// followedBy returns a change that adds bytes.
func followedBy(extra ...byte) func([]byte) []byte {
	return func(b []byte) []byte { return append(b, extra...) }
}

func withoutEnd(b []byte) []byte { return b[:len(b)-1] }

func twice(b []byte) []byte { return bytes.Repeat(b, 2) }

// withKeyLengthMinus2 changes the length of the first record's null key.
func withKeyLengthMinus2(records []byte) []byte {
	const keyLengthAt, minus2 = 4, 3
	records[keyLengthAt] = minus2
	return records
}
