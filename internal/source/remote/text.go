package remote

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// stepBytes is how much of the log is read for a look at the end of a text. It is the usual size of a batch.
const stepBytes = 16 << 10

// Text is the selected records of a partition as text. It implements textfile.Text. Its positions are those of the log
// at the first call of Announce, which must come before all others except Open and IsExact.
type Text struct {
	p     *Partition
	key   indexKey
	index atomic.Pointer[index]
	// lookedUp is the size that a mount has got to open the file. The calls that follow at once may take it.
	lookedUp atomic.Pointer[lookup]
}

// lookup is a size, and the state of the log when it was found.
type lookup struct {
	size view.Size
	log  logState
}

// isCurrent reports whether a call counts as a part of the open that has found the size: no change was seen, and less than half a
// round trip has passed, in which no program on this machine could make one. The lookup may be nil.
func (l *lookup) isCurrent(now logState) bool {
	if l == nil {
		return false
	}
	isUnchanged := now.start == l.log.start && now.end == l.size.Next && now.truncation == l.log.truncation
	return isUnchanged && time.Since(l.log.asked) < min(now.roundTrip/2, endAge)
}

// Select returns the selected records as text.
func (p *Partition) Select(f format.Format, only view.Selection) source.Text {
	return sourceText{p.text(f, only)}
}

// sourceText is a Text as a source.Text, which has two methods with the same names.
type sourceText struct{ *Text }

// Announce implements source.Text.
func (t sourceText) Announce(ctx context.Context) (int64, bool, error) {
	t.lookedUp.Store(nil)
	size, err := t.Text.Announce(ctx)
	if err == nil {
		t.lookedUp.Store(&lookup{size, t.p.state()})
	}
	return size.Bytes, size.Exact, err
}

// isJustAnnounced implements source.Abilities.IsJustAnnounced.
func isJustAnnounced(text source.Text) bool {
	t := text.(sourceText)
	return t.lookedUp.Load().isCurrent(t.p.state()) && !t.p.Deleted()
}

// Open implements source.Text.
func (t sourceText) Open() source.TextReader { return source.NewTextReader(textfile.OpenText(t.Text)) }

func (p *Partition) text(f format.Format, only view.Selection) *Text {
	only.IsStable = false // a leader lets nobody pass an open transaction
	return &Text{p: p, key: indexKey{p.id, p.Formatter(f), only}}
}

// current returns the index of earlier readers, or nil if a new one might be different.
func (t *Text) current(ctx context.Context) *index {
	x, ok := t.p.s.indexes.Get(t.key)
	log := t.p.state()
	if !ok || x.history != log.truncation || x.first < log.start || x.hasDamage() || !t.p.isCurrent(ctx, x.begun) {
		return nil
	}
	return x
}

// prepare returns the index. start and end are those of the log.
func (t *Text) prepare(ctx context.Context, start, end int64) (x *index, err error) {
	if x := t.index.Load(); x != nil {
		return x, nil
	}
	if x = t.current(ctx); x == nil {
		if x, err = t.resolve(ctx, start, end); err != nil {
			return nil, err
		}
		old, _ := t.p.s.indexes.Get(t.key)
		x.continueCount(old)
	}
	t.p.s.indexes.Add(t.key, x, x.memory())
	t.index.CompareAndSwap(nil, x)
	return t.index.Load(), nil
}

// resolve returns a new index. A time tells only where the text begins, because any later record may be an old one.
func (t *Text) resolve(ctx context.Context, start, end int64) (*index, error) {
	only := t.key.only
	first := max(only.From, start)
	if only.Since > 0 {
		offset, err := t.p.offsetSince(ctx, only.Since)
		if err != nil {
			return nil, err
		}
		if offset < 0 {
			offset = end
		}
		first = max(first, offset)
	}
	return t.p.newIndex(t.key.format, only, first), nil
}

// Open implements textfile.Text.
func (t *Text) Open() textfile.Stream { return &reader{text: t, end: math.MaxInt64} }

// Part implements textfile.Text.
func (t *Text) Part(from, to int64) textfile.Text {
	x, part := t.index.Load(), &Text{p: t.p}
	only := x.only
	only.From, only.To = max(only.From, from), min(only.To, to)
	part.index.Store(t.p.newIndex(x.format, only, only.From))
	part.lookedUp.Store(t.lookedUp.Load()) // for SizeContext; a part is never announced
	return part
}

// Before implements textfile.Text. It returns the first offset of a batch, because less can't be fetched.
func (t *Text) Before(ctx context.Context, offset, bytes int64) (int64, error) {
	first := max(t.index.Load().first, t.p.state().start)
	if offset <= first {
		return first, nil
	}
	span := float64(offset - first)
	if perOffset := t.p.state().perOffset; perOffset > 0 {
		span = min(span, float64(bytes)/perOffset)
	}
	for {
		from := max(offset-max(int64(span), 1), first)
		c, err := t.p.read(ctx, from, 1)
		if err != nil {
			return 0, err
		}
		// The records there may be much larger than expected.
		expected := float64(c.size) / float64(max(c.next-c.from, 1)) * float64(offset-c.next)
		if expected <= 4*float64(bytes) {
			return max(c.from, first), nil
		}
		span = float64(offset-from) * float64(bytes) / expected
	}
}

// Step implements textfile.Text.
func (t *Text) Step() int64 { return stepBytes }

// LastTruncation implements textfile.Text.
func (t *Text) LastTruncation() *partition.Truncation { return t.p.LastTruncation() }

// EndOffset implements textfile.Text.
func (t *Text) EndOffset() int64 { return t.p.state().end }
