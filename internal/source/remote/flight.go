package remote

import (
	"context"
	"errors"
	"fmt"
	"math"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore"
)

// errSeparate is returned if requests have shared a batch that is certainly not stored.
var errSeparate = errors.New("the shared batch was not stored")

// flight sends one request, or several small ones in one batch.
type flight struct {
	w        *producer
	requests []*request
	// ctx ends when nobody waits any more.
	ctx    context.Context
	cancel context.CancelFunc
	// mayHavePart is set if the cluster may have a part of the current batch.
	mayHavePart bool
}

// run sends the batches, and returns how many of each request were stored.
func (f *flight) run() (stored int, err error) {
	batches := f.requests[0].batches
	if len(f.requests) > 1 {
		var all [][]byte
		for _, r := range f.requests {
			all = append(all, r.batches...)
		}
		if batches, err = f.rebuild(all, math.MaxInt32); err != nil {
			return 0, errSeparate
		}
	}
	for i, b := range batches {
		f.mayHavePart = false
		if err := f.deliver(b); err != nil {
			if f.mayHavePart && !errors.Is(err, logstore.ErrDeleted) {
				err = unconfirmed(err)
			}
			return i, fmt.Errorf("append to %s: %w", f.w.p.Name(), err)
		}
	}
	return len(batches), nil
}

// deliver sends a batch until the cluster has stored or refused it. If it is too large, deliver sends its halves. That
// happens if the user may not read the topic's configuration.
func (f *flight) deliver(b []byte) error {
	p, seq := f.w.p, &f.w.sequence
	h, err := batch.ParseHeader(b)
	if err != nil {
		return err
	}
	seq.begin(b, &h, f.requests[0].now)
	attempt := p.attempts(func(ctx context.Context, r cluster.Replica) error { return seq.produce(ctx, p, r, b, h.Count) })
	err = p.s.retry(f.ctx, func(ctx context.Context) error {
		err := attempt(ctx)
		if f.ctx.Err() == nil {
			f.w.setCause(err)
		}
		if err != nil && len(f.requests) > 1 && !seq.unconfirmed {
			return errSeparate
		}
		return err
	})
	f.mayHavePart = f.mayHavePart || err == nil || seq.unconfirmed
	if !errors.Is(err, logstore.ErrTooLarge) || h.Count == 1 || seq.unconfirmed {
		return err
	}
	p.topic.batchBytes.Store(int64(len(b) / 2))
	halves, err := f.rebuild([][]byte{b}, int(h.Count+1)/2)
	for i := 0; err == nil && i < len(halves); i++ {
		err = f.deliver(halves[i])
	}
	return err
}

// rebuild returns the records of some batches in new ones, with at most so many records each.
func (f *flight) rebuild(old [][]byte, records int) (batches [][]byte, err error) {
	c := f.w.p.topic.settings()
	d := f.w.p.s.newDecoding(f.ctx)
	defer d.Release()
	var builder batch.Builder
	var r batch.Record
	var headers []batch.RecordHeader
	count := 0
	finish := func() error {
		b, err := builder.Finish()
		batches, count = append(batches, b), 0
		return err
	}
	for _, b := range old {
		for err = d.Decoder.Decode(b, &d.Records); err == nil && d.Records.Next(&r); {
			if count == 0 {
				builder.Begin(nil, batch.BuilderOptions{Codec: c.Compression, Level: c.CompressionLevel})
			}
			headers = r.AppendHeaders(headers[:0])
			builder.Append(r.Timestamp, r.Key, r.Value, headers)
			if count++; count == records {
				err = finish()
			}
		}
		if err = errors.Join(err, d.Records.Err()); err != nil {
			return nil, err
		}
	}
	if count > 0 {
		err = finish()
	}
	return batches, err
}
