package remote

import (
	"cmp"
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

// errCannotRepeat is returned for unconfirmed batches that the leader would take for new ones.
var errCannotRepeat = errors.New("the write can't be repeated without the risk of duplicates: look at the last records, and write only the missing lines")

// flight sends one request, or several small ones in one batch.
type flight struct {
	w        *producer
	requests []*request
	// ctx ends when nobody waits any more.
	ctx    context.Context
	cancel context.CancelFunc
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
	switch r := f.requests[0]; {
	case !r.again:
		f.w.sequence.begin(batches, r.now)
	case !f.w.sequence.awaits(batches, r.now):
		return 0, fmt.Errorf("append to %s: %w", f.w.p.Name(), errCannotRepeat)
	}
	stored, mayHaveMore, err := f.deliver(batches)
	if err == nil {
		return stored, nil
	}
	if mayHaveMore && !errors.Is(err, logstore.ErrDeleted) {
		err = unconfirmed(err)
	}
	return stored, fmt.Errorf("append to %s: %w", f.w.p.Name(), err)
}

// deliver sends batches until the cluster has stored them or refused one. It returns how many were stored, and whether
// the cluster may have more records.
func (f *flight) deliver(batches [][]byte) (stored int, mayHaveMore bool, err error) {
	seq := &f.w.sequence
	for err == nil && stored < len(batches) {
		var n int
		n, err = f.send(batches[stored:])
		if stored += n; !errors.Is(err, logstore.ErrTooLarge) || seq.isUnconfirmed() {
			continue
		}
		if mayHaveMore, err = f.deliverHalves(batches[stored], err); err == nil {
			stored++
		}
	}
	return stored, err != nil && (mayHaveMore || seq.isUnconfirmed()), err
}

// send returns when the cluster has stored the first of some batches, or has refused one.
func (f *flight) send(batches [][]byte) (stored int, err error) {
	p, seq := f.w.p, &f.w.sequence
	attempt := p.attempts(func(ctx context.Context, r cluster.Replica) error {
		n, err := seq.produce(ctx, p, r, batches[stored:], f.requests[0].now)
		stored += n
		return err
	})
	err = p.s.retry(f.ctx, func(ctx context.Context) error {
		err := attempt(ctx)
		if f.ctx.Err() == nil {
			f.w.setCause(err)
		}
		if err != nil && len(f.requests) > 1 && !seq.isUnconfirmed() {
			return errSeparate
		}
		return err
	})
	return stored, err
}

// deliverHalves sends the halves of a batch that was refused as too large. That happens if the user may not read the
// topic's configuration. After an error, it reports whether the cluster may have some of the records.
func (f *flight) deliverHalves(b []byte, refusal error) (mayHavePart bool, err error) {
	h, err := batch.ParseHeader(b)
	if err != nil || h.Count == 1 {
		return false, cmp.Or(err, refusal)
	}
	f.w.p.topic.batchBytes.Store(int64(len(b) / 2))
	halves, err := f.rebuild([][]byte{b}, int(h.Count+1)/2)
	if err != nil {
		return false, err
	}
	stored, mayHaveMore, err := f.deliver(halves)
	return err != nil && (stored > 0 || mayHaveMore), err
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
