package referee

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

// This file has the scenes: the parts of a history that chance would seldom bring about. It also checks that they have happened.

// roll ends the active segment of a log that rolls after five batches, or after a millisecond.
func (p *planner) roll(l *log) {
	for range 7 {
		p.produce(plainProducer, l, nil)
	}
}

// largeLog begins with a segment of over 1 MiB. A mirror sets such a segment aside with a link, and smaller ones by copying.
const (
	largeLog     = "payments-0"
	largeBytes   = 1 << 20
	largestBatch = 2 * largeBytes
)

// writeLargeSegment returns an offset after that segment.
func (p *planner) writeLargeSegment() int64 {
	noise := make([]byte, largeBytes) // no codec makes it smaller
	for i := range noise {
		noise[i] = byte(p.Uint32())
	}
	l := findLog(p.logs, largeLog)
	p.appendBatch(plainProducer, l, entry{value: new(base64.StdEncoding.EncodeToString(noise)), time: p.now})
	p.roll(l)
	return l.end()
}

// expiringLog begins with a value and its tombstone. No later record has their key, so only expiry removes the tombstone.
const (
	expiringLog     = "sessions-0"
	tombstoneOffset = 1
)

func (p *planner) writeTombstone() {
	l := findLog(p.logs, expiringLog)
	key := new("expired")
	p.appendBatch(plainProducer, l, entry{key: key, value: new("value"), time: p.now})
	p.appendBatch(plainProducer, l, entry{key: key, time: p.now})
	p.roll(l)
}

// expireTombstone gives the cleaner work once the tombstone may go. A cleaner doesn't visit a log for a tombstone alone.
func (p *planner) expireTombstone() {
	l := findLog(p.logs, expiringLog)
	p.step(func(pl *player) {
		fixture.Until(pl.t, func() error { return mayRemoveTombstone(pl.t.Context(), pl.older, l) })
	})
	p.roll(l)
}

// tombstoneHorizon returns the time from which a cleaner removes the tombstone, or the zero time if it has done so.
func tombstoneHorizon(ctx context.Context, client *kgo.Client, l *log) (time.Time, error) {
	headers, err := fetchHeaders(ctx, client, l)
	if err != nil {
		return time.Time{}, err
	}
	for _, h := range headers {
		if h.BaseOffset != tombstoneOffset || h.Count == 0 {
			continue
		}
		if !h.Attributes.HasDeleteHorizon() {
			return time.Time{}, fmt.Errorf("%s: the cleaner hasn't seen the tombstone", l)
		}
		return time.UnixMilli(h.BaseTimestamp), nil
	}
	return time.Time{}, nil
}

func mayRemoveTombstone(ctx context.Context, client *kgo.Client, l *log) error {
	horizon, err := tombstoneHorizon(ctx, client, l)
	if err == nil && !time.Now().After(horizon) {
		return fmt.Errorf("%s: the tombstone stays until %v", l, horizon)
	}
	return err
}

func hasRemovedTombstone(ctx context.Context, client *kgo.Client, l *log) error {
	horizon, err := tombstoneHorizon(ctx, client, l)
	if err == nil && !horizon.IsZero() {
		return fmt.Errorf("%s: the tombstone is still there, with the delete horizon %v", l, horizon)
	}
	return err
}

// requireCleaner fails if Kafka's cleaner has given up on a log. The readers would find nothing wrong, but see no compaction.
func (r *run) requireCleaner() {
	for line := range strings.Lines(string(r.broker.Log())) {
		if strings.Contains(line, "as uncleanable") {
			r.t.Fatal(line)
		}
	}
}

// requireExpiry fails unless the broker and the store remove the tombstone.
func (r *run) requireExpiry() {
	l := r.lastAct().find(expiringLog)
	for _, o := range []*outlet{r.original, r.store.served} {
		fixture.Until(r.t, func() error { return hasRemovedTombstone(r.t.Context(), o.client, l) })
	}
}

// requireEmptySegment fails unless Kafka's cleaner has left a first segment of 0 bytes with CI's seed. A broker then answers
// a search for an early time with no offset, which klogfs must not believe.
func (r *run) requireEmptySegment() {
	if r.seed != 0 {
		return
	}
	first, err := os.Stat(filepath.Join(r.broker.LogDir(), "prices-0", layout.SegmentFile(0, layout.SuffixLog)))
	check(r.t, err)
	if first.Size() > 0 {
		r.t.Errorf("the first segment of prices-0 has %d bytes, want 0", first.Size())
	}
}
