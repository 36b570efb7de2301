package replay

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"klogfs/batch"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

const (
	// largestBuilt limits the uncompressed size of the batches that are built.
	largestBuilt = 900 << 10
	// Each batch costs the leader an append. So smaller batches than these are merged, although a compressed one must be
	// compressed again for that.
	leastPlain, leastCompressed = 128 << 10, 4 << 10
	// That isn't worth it for so few batches in a backup, or in a partition.
	fewInBackup, fewInPartition = 2000, 4
)

// parcel is a batch to send.
type parcel struct {
	batch.Header
	bytes []byte
	// old has the offsets of its records in the backup.
	old []layout.OffsetRange
}

// next returns the offset in the backup after its records.
func (p *parcel) next() int64 { return p.old[len(p.old)-1].To }

// load is what a round sends to one partition. last is set if that is the rest.
type load struct {
	*position
	parcels []parcel
	last    bool
	// sendings has one for each parcel, once they are sent.
	sendings []cluster.Sending
}

// position says how far a partition is packed. That is ahead of its mark, and holds only if all these batches get stored.
type position struct {
	p *partition
	// The fields are like those of mark and load. known is set if the leader checks sequence numbers.
	next        int64
	epoch       int16
	sequence    int32
	known, done bool
	// newest is the last batch that was sent, as long as it isn't confirmed.
	newest cluster.Sending
}

// isReady reports whether more batches may be sent. A leader that doesn't know the producer could store the second batch without
// the first.
func (at *position) isReady() bool { return at.known || at.newest == nil }

// packer turns the batches of a backup into those of the restore's producer.
type packer struct {
	producer int64
	// batches is the number of batches in the backup.
	batches int64
	// buf has the bytes of all parcels of a round.
	buf     []byte
	builder batch.Builder
	headers []batch.RecordHeader
}

// packing is one call of pack.
type packing struct {
	*packer
	parcels []parcel
	next    batch.Producer
	// It is full with most parcels, or when buf has the length end.
	most, end int
	// open has the offsets in the builder, which compresses with codec. It is nil if no batch is being built.
	open  []layout.OffsetRange
	codec batch.Codec
	// room is how large that batch may be.
	room int
}

// packRound returns the next batches of the first partitions that are ready, about some bytes in all. They are valid until the next
// call. If it fails, the error is about the last load.
func (k *packer) packRound(ctx context.Context, queue []*position, bytes int) (loads []load, _ error) {
	const mostPartitions, leastShare = 1000, 512 << 10
	k.buf = slices.Grow(k.buf[:0], bytes+leastShare+defaultMaxBatch) // the last partition and its last batch may go beyond
	for _, at := range queue {
		if len(loads) == mostPartitions || len(k.buf) >= bytes {
			break
		}
		if !at.isReady() {
			continue
		}
		l, err := k.pack(ctx, at, min(max(bytes/len(queue), leastShare), bytes))
		loads = append(loads, l)
		if err != nil {
			return loads, err
		}
	}
	return loads, nil
}

// pack returns about some bytes of a partition, and moves its position past them.
func (k *packer) pack(ctx context.Context, at *position, bytes int) (load, error) {
	const mostInFlight = 256
	p := at.p
	largest := min(p.maxBatch, p.maxSent)
	s := packing{
		packer: k, next: batch.Producer{ID: k.producer, Epoch: at.epoch, BaseSequence: at.sequence},
		most: mostInFlight, end: len(k.buf) + bytes, room: min(largest-largest/16, largestBuilt, bytes), // compression can add bytes
	}
	if !at.known {
		s.most = 1
	}
	at.done = true
	err := p.source.Each(ctx, at.next, func(b *logcopy.Batch) (_ bool, err error) {
		if k.sendsWhole(p, b) {
			at.done, err = s.addWhole(b)
		} else {
			at.done, err = s.addRecords(b)
		}
		return at.done, err
	})
	if err = cmp.Or(err, s.finish()); len(s.parcels) > 0 {
		at.next, at.sequence = s.parcels[len(s.parcels)-1].next(), s.next.BaseSequence
	}
	return load{position: at, parcels: s.parcels, last: at.done}, err
}

// sendsWhole reports whether a batch is sent as it is. A broker refuses one with gaps, or with LogAppendTime.
func (k *packer) sendsWhole(p *partition, b *logcopy.Batch) bool {
	least := leastCompressed
	if b.Attributes.Codec() == batch.CodecNone {
		least = leastPlain
	}
	merged := b.Size() < least && k.batches > fewInBackup && p.source.Batches > fewInPartition
	fits := b.Size() <= p.maxBatch && (b.Size() <= p.maxSent || b.Count == 1)
	return b.IsWhole() && b.TimestampType() == batch.CreateTime && fits && !merged
}

// makeRoom finishes the batch that is being built, and reports whether another one may follow.
func (s *packing) makeRoom() (bool, error) {
	err := s.finish()
	return err == nil && len(s.parcels) < s.most && len(s.buf) < s.end, err
}

// addWhole adds a batch, and reports whether there was room.
func (s *packing) addWhole(b *logcopy.Batch) (added bool, err error) {
	const attributesAt = 21
	if added, err = s.makeRoom(); !added {
		return false, err
	}
	start := len(s.buf)
	if s.buf, err = b.AppendTo(s.buf); err != nil {
		return false, err
	}
	// It is no longer in a transaction. A delete horizon stays as the base of the timestamps.
	binary.BigEndian.PutUint16(s.buf[start+attributesAt:], uint16(b.Attributes.Codec()))
	batch.SetBaseOffset(s.buf[start:], 0)
	batch.SetPartitionLeaderEpoch(s.buf[start:], -1)
	batch.SetProducer(s.buf[start:], s.next)
	return true, s.seal(start, []layout.OffsetRange{{From: b.BaseOffset, To: b.NextOffset()}})
}

// addRecords adds the records of a batch to new ones, and reports whether there was room for all.
func (s *packing) addRecords(b *logcopy.Batch) (added bool, err error) {
	codec := b.Attributes.Codec()
	added = true
	reading := b.Records(func(r *batch.Record) bool {
		s.headers = r.AppendHeaders(s.headers[:0])
		if s.open == nil || codec != s.codec || s.builder.LenWith(r.Timestamp, r.Key, r.Value, s.headers) > s.room {
			if added, err = s.makeRoom(); !added {
				return false
			}
			s.codec = codec
			s.builder.Begin(s.buf, batch.BuilderOptions{Codec: codec, Producer: new(s.next)})
		}
		s.builder.Append(r.Timestamp, r.Key, r.Value, s.headers)
		if n := len(s.open); n > 0 && s.open[n-1].To == r.Offset {
			s.open[n-1].To++
		} else {
			s.open = append(s.open, layout.OffsetRange{From: r.Offset, To: r.Offset + 1})
		}
		return true
	})
	return added, cmp.Or(err, reading)
}

// finish finishes the batch that is being built, if there is one.
func (s *packing) finish() (err error) {
	if s.open == nil {
		return nil
	}
	start, old := len(s.buf), s.open
	s.open = nil
	if s.buf, err = s.builder.Finish(); err != nil {
		return err
	}
	return s.seal(start, old)
}

// seal makes a parcel of the end of buf.
func (s *packing) seal(start int, old []layout.OffsetRange) error {
	h, err := batch.ParseHeader(s.buf[start:])
	s.parcels = append(s.parcels, parcel{h, s.buf[start:], old})
	s.next.BaseSequence = cluster.NextSequence(s.next.BaseSequence, h.Count)
	return err
}
