package partition

import (
	"context"

	"klogfs/index"
	"klogfs/logstore/txn"
)

// ActiveProducers returns the state of the idempotent and transactional producers at the end of the log, in the order
// of their IDs. Of a log that others write, it reads the headers of the batches after the newest snapshot or bookmark.
func (p *Log) ActiveProducers(ctx context.Context) ([]index.ProducerEntry, error) {
	if !p.Writable() {
		return Retry(p, func() ([]index.ProducerEntry, error) { return p.readProducers(ctx) })
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkWritable(); err != nil {
		return nil, err
	}
	return p.producers.Entries(), nil
}

func (p *Log) readProducers(ctx context.Context) ([]index.ProducerEntry, error) {
	segs := p.LiveSegments()
	if len(segs) == 0 {
		return nil, nil
	}
	entries, from, err := p.ReadBookmark()
	if err != nil || from < segs[len(segs)-1].Base { // most logs have none
		snapshot, i := p.NewestSnapshot(segs)
		if err != nil || from < segs[i].Base {
			entries = snapshot
			from = segs[i].Base
		}
	}
	producers := txn.NewProducers(entries, from)
	for _, s := range segs {
		if s.Next() <= from {
			continue
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		pos, err := positionOf(s, from)
		if err != nil {
			return nil, err
		}
		if err := producers.Replay(p, s, pos); err != nil {
			return nil, err
		}
	}
	return producers.Entries(), nil
}
