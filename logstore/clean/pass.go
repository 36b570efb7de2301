package clean

import (
	"context"
	"errors"
	"fmt"
	"time"

	"klogfs/batch"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// pass is one pass over a log (org.apache.kafka.storage.internals.log.Cleaner).
type pass struct {
	log     *partition.Log
	cleaner *Cleaner
	// pace waits until that many more bytes may be read or written.
	pace func(ctx context.Context, bytes int) error
	// now is the time in milliseconds since 1970.
	now int64
	// careful is set if the pass before met damage. A careful pass corrects what readers correct,
	// and returns an error for other damage. It reads each batch twice.
	careful bool
	// joined is set if the newest segment replaces several groups. If the disk is too full for it, the next pass is
	// frugal: it replaces each group on its own, which frees the room of those without records first.
	joined, frugal bool

	dirty dirtyLog
	keys  *offsetMap
	// lastRecords has the last record of each producer, once all keys were read.
	lastRecords map[int64]txn.LastRecord
	result      Result
}

// run cleans the log up to the offset result.To. This is less than dirty.until if the offset map
// was too small for all keys. Then another pass must clean the rest.
func (p *pass) run(ctx context.Context) (err error) {
	begun := time.Now()
	defer func() { p.result.Took = time.Since(begun) }()
	p.dirty, err = findDirty(p.log, p.now)
	p.result.From, p.result.To = p.dirty.from, p.dirty.from
	if err != nil || len(p.dirty.segs) == 0 {
		return err
	}
	if err := errors.Join(p.log.RemoveCleaned(), p.cleaner.prepare(ctx, p.dirty)); err != nil {
		return err
	}
	p.keys = newOffsetMap(p.dirty.from, p.cleaner.mapBytes, p.cleaner.mapLoad)
	if err := p.readKeys(ctx); err != nil {
		return fmt.Errorf("read keys: %w", err)
	}
	p.result.To = p.keys.latest + 1
	p.lastRecords = p.log.LastRecords()
	txns, err := p.transactions(0)
	if err != nil {
		return err
	}
	for groups := p.groups(); len(groups) > 0; {
		base := groups[0][0].Base
		if groups, err = p.cleanGroups(ctx, groups, txns); err != nil {
			return fmt.Errorf("clean segment %d: %w", base, err)
		}
	}
	return p.log.EndCleaning(p.result.To, p.dirty.outdated)
}

// transactions returns the transactions with records at or after an offset.
func (p *pass) transactions(from int64) (*transactions, error) {
	aborted, err := p.log.Txns.AbortedBetween(from, p.dirty.until)
	return newTransactions(aborted), err
}

// errFull ends readKeys when the offset map is full.
var errFull = errors.New("offset map is full")

// readKeys adds the keys of the dirty records to the offset map, until it is full
// (Cleaner.buildOffsetMap). It skips the records of aborted transactions.
func (p *pass) readKeys(ctx context.Context) error {
	segs := p.dirty.segs[p.dirty.firstDirty:]
	if len(segs) == 0 {
		return nil
	}
	txns, err := p.transactions(p.dirty.from)
	if err != nil {
		return err
	}
	pos, err := segs[0].SeekOffset(p.dirty.from)
	if err != nil {
		return err
	}
	err = p.process(ctx, &reader{segs: segs, pos: pos, careful: p.careful}, steps{
		plan: func(c *chunk, b *batchPlan) error {
			unused, err := txns.add(c, b)
			b.drop = unused || b.header.Attributes.Control()
			return err
		},
		work: p.hashKeys,
		take: func(c *chunk) error {
			for _, k := range c.keys {
				if !p.keys.put(k.hash, k.offset) {
					return errFull
				}
				p.keys.latest = k.offset
			}
			return nil
		},
	})
	if errors.Is(err, errFull) {
		return nil
	}
	p.keys.latest = p.dirty.until - 1
	return err
}

// hashKeys hashes the keys of a chunk's records.
func (p *pass) hashKeys(w *worker, c *chunk) error {
	var rec batch.Record
	for i := range c.plans {
		b := &c.plans[i]
		if b.drop || b.header.LastOffset() < p.dirty.from {
			continue
		}
		if err := w.filter.Decoder.Decode(c.bytes(b), &w.recs); err != nil {
			return c.corruption(b, err)
		}
		for w.recs.Next(&rec) {
			if rec.Key != nil && rec.Offset >= p.dirty.from {
				c.keys = append(c.keys, keyOffset{p.keys.hash(rec.Key), rec.Offset})
			}
		}
		if err := w.recs.Err(); err != nil {
			return c.corruption(b, err)
		}
	}
	return nil
}
