package topictext

import (
	"bytes"
	"context"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// follower implements source.Follower. It reads a text that begins at the ends of the logs.
type follower struct {
	*Text
	// pos is guarded by the text's mu.
	pos int64
}

// Follow returns a reader of the records that the topic of a partition gets from now on, also in new partitions.
func (all *Texts) Follow(ctx context.Context, first source.Partition, f format.Format) (source.Follower, error) {
	t := all.Text(first, f, view.StableFrom(0))
	if err := t.open(ctx); err != nil {
		return nil, err
	}
	t.index.next.from = t.ends()
	t.index.beginRound(t.ends())
	return &follower{Text: t}, nil
}

// Close implements source.Follower.
func (f *follower) Close() { f.close() }

// ReadText implements source.Follower. If the context is already done, it returns the text that is there.
func (f *follower) ReadText(ctx context.Context, size int) ([]byte, *view.Bytes, error) {
	reading := ctx
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		reading, cancel = context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		defer time.AfterFunc(timelimit.Of(time.Second), cancel).Stop()
	}
	for {
		text, err := f.readNow(reading, size)
		if err != nil || len(text) > 0 {
			return text, nil, err
		}
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		if err := timelimit.Sleep(ctx, search.PauseAfter(f.latest.Load().took)); err != nil {
			return nil, nil, err
		}
	}
}

// readNow returns the rest of a piece, or nothing if there are no new records.
func (f *follower) readNow(ctx context.Context, size int) ([]byte, error) {
	if err := f.lock(ctx); err != nil {
		return nil, err
	}
	defer f.unlock()
	defer f.stopWhenIdle()
	p, err := f.pieceAt(ctx, f.pos)
	if p == nil && err == nil {
		err = f.refresh(ctx, false)
		if err == nil {
			p, err = f.pieceAt(ctx, f.pos)
		}
	}
	if p == nil {
		f.forgetFailure(ctx)
		f.setCurrent(nil)
		return nil, err
	}
	f.setCurrent(p)
	f.all.cache.remove(f.Text, p.pos)
	f.index.forgetBefore(len(f.index.entries)) // a follower never goes back
	text := p.text[f.pos-p.pos:]
	text = bytes.Clone(text[:min(len(text), size)])
	f.pos += int64(len(text))
	return text, nil
}
