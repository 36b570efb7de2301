package oddinput

import (
	"math"
	"slices"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
)

// Outcomes of producing a batch.
const (
	// usual describes the log after the batch of newDraft: the records, the largest timestamp, and the result of a time lookup.
	usual = "0:a@1000 1:b@1009 2:c@1005 max 1009 at 1"
	// malformed means that the server has stored the batch, although it breaks the rules of the format.
	malformed = "malformed"
	invalid   = "INVALID_RECORD"
	failed    = "UNKNOWN_SERVER_ERROR"
	// same means that a broker does what klogfs does.
	same = ""
)

// batchCases have the outcome with klogfs, and that with a broker. Where a broker stores wrong offset deltas, klogfs
// corrects them. Unlike a broker, klogfs refuses damaged lengths and lz4 frames, and never drops a part of a batch.
var batchCases = []struct {
	name           string
	klogfs, broker string
	change         func(*draft)
}{
	{"usual", usual, same, func(*draft) {}},
	{"no max timestamp", usual, same, func(d *draft) { d.MaxTimestamp = -1 }},
	{"low max timestamp", usual, same, func(d *draft) { d.MaxTimestamp = baseTime }},
	{"high max timestamp", usual, same, func(d *draft) { d.MaxTimestamp = math.MaxInt64 }},
	{"negative timestamps", "0:a@-100 1:b@-91 2:c@-95 max -1 at -1", same, func(d *draft) { d.FirstTimestamp = -100 }},
	{"no timestamp", "0:a@-1 1:b@8 2:c@4 max 8 at -1", same, func(d *draft) { d.FirstTimestamp = -1 }},
	{"log append time", usual, same, func(d *draft) { d.Attributes |= 0x08 }},
	{"delete horizon", usual, usual + " flags 0x40", func(d *draft) { d.Attributes |= 0x40 }},
	{"unknown attributes", usual + " flags 0x180", same, func(d *draft) { d.Attributes |= 0x180 }},
	{"attributes of a record", usual, same, func(d *draft) { d.records[0].Attributes = -1 }},
	{"unknown codec", invalid, failed, func(d *draft) { d.Attributes |= 7 }},
	{"control batch", invalid, same, func(d *draft) { d.Attributes |= 0x20 }},
	{"base offset", usual, invalid, func(d *draft) { d.FirstOffset = 70 }},
	{"negative base offset", invalid, same, func(d *draft) { d.FirstOffset = -1 }},
	{"highest base offset", invalid, same, func(d *draft) { d.FirstOffset = math.MaxInt64 }},
	{"leader epoch", usual, same, func(d *draft) { d.PartitionLeaderEpoch = 70 }},
	{"offset deltas of 0", usual, malformed, func(d *draft) { d.setDeltas(0, 0, 0) }},
	{"offset deltas from 1", usual, malformed, func(d *draft) { d.setDeltas(1, 2, 3) }},
	{"offset deltas backwards", usual, malformed, func(d *draft) { d.setDeltas(2, 1, 0) }},
	{"negative offset deltas", usual, malformed, func(d *draft) { d.setDeltas(-1, -1, -1) }},
	{"offset deltas with gaps", usual, malformed, func(d *draft) { d.setDeltas(0, 2, 4) }},
	{"last offset delta of 0", invalid, same, func(d *draft) { d.LastOffsetDelta = 0 }},
	{"high last offset delta", invalid, same, func(d *draft) { d.LastOffsetDelta = 3 }},
	{"fewer records than counted", invalid, same, func(d *draft) { d.records = d.records[:2] }},
	{"header key that isn't UTF-8", usual, same, func(d *draft) { d.records[0].Headers = []kmsg.Header{{Key: "\xff"}, {}} }},
	{"bytes after the records", invalid, same, func(d *draft) { d.plain = followedBy(0, 0) }},
	{"bytes after the batch", usual, same, func(d *draft) { d.framed = followedBy(0, 0) }},
	{"zeros after the batch", invalid, "CORRUPT_MESSAGE", func(d *draft) { d.framed = followedBy(make([]byte, 100)...) }},
	{"part of a batch", invalid, same, func(d *draft) { d.framed = withoutEnd }},
	{"wrong checksum", "CORRUPT_MESSAGE", same, func(d *draft) { d.framed = withWrongEnd(slices.Clone) }},
	{"key length below -1", invalid, malformed, func(d *draft) { d.plain = withKeyLengthMinus2 }},
	{"new producer", usual + " by 7/0/0", same, func(d *draft) { d.setProducer(7, 0, 0) }},
	{"new producer with a sequence", usual + " by 7/3/50", same, func(d *draft) { d.setProducer(7, 3, 50) }},
	{"sequence that wraps", usual + " by 7/0/2147483647", same, func(d *draft) { d.setProducer(7, 0, math.MaxInt32) }},
	{"producer without a sequence", invalid, same, func(d *draft) { d.setProducer(7, 0, -1) }},
	{"producer without an epoch", usual + " by 7/-1/0", same, func(d *draft) { d.setProducer(7, -1, 0) }},
	{"producer with epoch -2", invalid, "INVALID_PRODUCER_EPOCH", func(d *draft) { d.setProducer(7, -2, 0) }},
	{"producer of zeros", usual + " by 0/0/0", same, func(d *draft) { d.setProducer(0, 0, 0) }},
	{"sequence without a producer", usual, same, func(d *draft) { d.setProducer(-1, 0, 0) }},
	{"negative producer", usual + " by -2/0/0", same, func(d *draft) { d.setProducer(-2, 0, 0) }},
	{"gzip in two members", usual, same, func(d *draft) { d.compress(batch.CodecGzip, inHalves(gzipped)) }},
	{"gzip with padding", usual, same, func(d *draft) { d.compress(batch.CodecGzip, padded(gzipped)) }},
	{"gzip with a wrong size", invalid, failed, func(d *draft) { d.compress(batch.CodecGzip, withWrongEnd(gzipped)) }},
	{"snappy without framing", usual, same, func(d *draft) { d.compress(batch.CodecSnappy, snappyBlock) }},
	{"snappy in two streams", usual, same, func(d *draft) { d.compress(batch.CodecSnappy, inHalves(xerial)) }},
	{"snappy with padding", invalid, failed, func(d *draft) { d.compress(batch.CodecSnappy, padded(xerial)) }},
	{"lz4 with checksums", usual, same, func(d *draft) { d.compress(batch.CodecLZ4, lz4Frame(lz4.BlockChecksumOption(true))) }},
	{"lz4 with a size", usual, same, func(d *draft) { d.compress(batch.CodecLZ4, lz4Frame(lz4.SizeOption(24))) }},
	{"lz4 with a wrong size", invalid, failed, func(d *draft) { d.compress(batch.CodecLZ4, lz4Frame(lz4.SizeOption(5))) }},
	{"lz4 with a wrong checksum", invalid, malformed, func(d *draft) { d.compress(batch.CodecLZ4, withWrongEnd(lz4Frame())) }},
	{"lz4 in two frames", usual, invalid, func(d *draft) { d.compress(batch.CodecLZ4, inHalves(lz4Frame())) }},
	{"lz4 with padding", invalid, malformed, func(d *draft) { d.compress(batch.CodecLZ4, padded(lz4Frame())) }},
	{"zstd in two frames", usual, same, func(d *draft) { d.compress(batch.CodecZstd, inHalves(zstdFrame)) }},
	{"zstd after a skippable frame", usual, same, func(d *draft) { d.compress(batch.CodecZstd, afterSkippableFrame) }},
	{"zstd with padding", invalid, failed, func(d *draft) { d.compress(batch.CodecZstd, padded(zstdFrame)) }},
	{"gaps up to the last offset", invalid, same, func(d *draft) {
		d.setDeltas(0, 2, 4)
		d.LastOffsetDelta = 4
	}},
	{"large offset deltas", usual, malformed, func(d *draft) { d.setDeltas(1<<20, 1<<20, 1<<30) }},
	{"wrong offset deltas and a cut record", invalid, same, func(d *draft) {
		d.setDeltas(0, 0, 0)
		d.plain = withoutEnd
	}},
	{"log append time and a wrong checksum", "CORRUPT_MESSAGE", same, func(d *draft) {
		d.Attributes |= 0x08
		d.framed = withWrongEnd(slices.Clone)
	}},
	{"more records than counted", invalid, same, func(d *draft) { d.records = append(d.records, kmsg.Record{OffsetDelta: 3}) }},
	{"two batches", invalid, same, func(d *draft) { d.framed = twice }},
	{"part of a second batch", invalid, usual, func(d *draft) { d.framed = func(b []byte) []byte { return withoutEnd(twice(b)) } }},
	{"gzip without a max timestamp", usual, same, func(d *draft) {
		d.compress(batch.CodecGzip, gzipped)
		d.MaxTimestamp = -1
	}},
	{"gzip with log append time", usual, same, func(d *draft) {
		d.compress(batch.CodecGzip, gzipped)
		d.Attributes |= 0x08
	}},
	{"gzip with offset deltas of 0", invalid, failed, func(d *draft) {
		d.compress(batch.CodecGzip, gzipped)
		d.setDeltas(0, 0, 0)
	}},
}
