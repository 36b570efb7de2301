package verdict

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"sync"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
)

// absentRecords has the offsets of records that the cluster has and the backup lacks, by the hashes of their keys.
// Compaction explains such a record if a later one has its key, or if its transaction was aborted.
type absentRecords map[uint64]int64

var keySeed = sync.OnceValue(maphash.MakeSeed)

func hashKey(r *batch.Record) uint64 { return maphash.Bytes(keySeed(), r.Key) }

// add adds a record of a batch, unless a cleaner may remove it without a later one.
func (a *absentRecords) add(h *batch.Header, r *batch.Record) {
	a.replace(h, r)
	if h.Attributes.Control() || r.Key == nil || r.Value == nil {
		return
	}
	if *a == nil {
		*a = absentRecords{}
	}
	(*a)[hashKey(r)] = r.Offset
}

// replace removes the earlier record with the key of another one.
func (a *absentRecords) replace(h *batch.Header, r *batch.Record) {
	if len(*a) == 0 || h.Attributes.Control() || r.Key == nil {
		return
	}
	key := hashKey(r)
	if offset, ok := (*a)[key]; ok && offset < r.Offset {
		delete(*a, key)
	}
}

// isFull reports whether the records must be explained now, so that they don't take more memory.
func (a *absentRecords) isFull() bool { return len(*a) >= 1<<18 }

func (a *absentRecords) offsets() []int64 { return slices.Sorted(maps.Values(*a)) }

// explainAbsent returns a difference unless compaction explains all absent records. It forgets them.
func (c *comparison) explainAbsent(ctx context.Context, p *pair) error {
	if len(p.absent) == 0 {
		return nil
	}
	_, err := reading(c, func() (struct{}, error) { return struct{}{}, p.findLaterInBackup(ctx) })
	if err != nil || len(p.absent) == 0 {
		return err
	}
	lacking, err := c.confirmAbsent(ctx, p)
	p.absent = nil
	if err != nil || len(lacking) == 0 {
		return err
	}
	return differencef("the backup lacks the record at offset %d, which the cluster has: "+
		"no later record has its key, so compaction doesn't explain that", lacking.offsets()[0])
}

// findLaterInBackup removes the absent records that later ones in the backup have replaced. That is the usual case.
func (p *pair) findLaterInBackup(ctx context.Context) error {
	end, err := p.log.ReadableEnd()
	if err != nil {
		return err
	}
	for records, err := range p.log.Batches(ctx, p.absent.offsets()[0], end, func(*batch.Header) bool { return false }) {
		if batch.IsCorruption(err) {
			continue // the check of the files reports it
		}
		if err != nil {
			return err
		}
		var r batch.Record
		for records.Next(&r) {
			p.absent.replace(&records.Header, &r)
		}
		if len(p.absent) == 0 || ctx.Err() != nil {
			break
		}
	}
	return ctx.Err()
}

// confirmAbsent returns the absent records that are committed, and that the cluster still has as the newest of their keys.
// Only the cluster may still have the tombstone or the marker that tells otherwise.
func (c *comparison) confirmAbsent(ctx context.Context, p *pair) (absentRecords, error) {
	offsets := p.absent.offsets()
	confirmed := absentRecords{}
	rest := span{from: offsets[0], to: math.MaxInt64, bytes: largestFetch, committed: true}
	err := c.eachChunk(ctx, p, rest, func(fetched *chunk) (bool, error) {
		err := eachCommitted(fetched, func(h *batch.Header, r *batch.Record) {
			if _, absent := slices.BinarySearch(offsets, r.Offset); absent {
				confirmed.add(h, r)
			} else {
				confirmed.replace(h, r)
			}
		})
		undecided := len(confirmed) > 0 || fetched.next <= offsets[len(offsets)-1]
		return undecided && fetched.next < fetched.End, err
	})
	return confirmed, err
}

// eachCommitted calls visit with the records of a chunk, except those of aborted transactions.
func eachCommitted(fetched *chunk, visit func(*batch.Header, *batch.Record)) error {
	d := batch.NewDecoding()
	defer d.Release()
	aborted := slices.Clone(fetched.Aborted)
	for h, raw := range batch.All(fetched.Batches) {
		hasBegun := func(a cluster.Aborted) bool { return a.ProducerID == h.ProducerID && a.FirstOffset <= h.LastOffset() }
		if h.Attributes.Control() {
			aborted = slices.DeleteFunc(aborted, hasBegun)
		}
		if h.Attributes.Control() || h.Attributes.Transactional() && slices.ContainsFunc(aborted, hasBegun) {
			continue
		}
		if err := d.Decoder.Decode(raw, &d.Records); err != nil {
			return fmt.Errorf("read the cluster's record batch at offset %d: %w", h.BaseOffset, err)
		}
		var r batch.Record
		for d.Records.Next(&r) {
			visit(h, &r)
		}
	}
	return nil
}
