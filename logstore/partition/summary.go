package partition

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// A log in a bucket is opened from its summary, because reading its end would cost requests. The summary is uploaded
// whenever the log has changed, so it must be small. Many producers are therefore in the bookmark, and the summary has
// only those that have written since.

// summarizing is the state of a log in a bucket. Log.mu guards all but lastBatch.
type summarizing struct {
	// lastBatch is the header of the last batch of our own log, or nil if that is unknown.
	lastBatch atomic.Pointer[batch.Header]
	// summary is that in the file, or nil if the file has none for this log.
	summary *inbucket.Summary
	// newerProducers has the producers that have written since the bookmark of the summary.
	newerProducers map[int64]bool
	// repeated counts the producers in all summaries since that bookmark.
	repeated int
}

// fewProducers is the number of producers that need no bookmark.
const fewProducers = 8

// WriteSummary completes the indexes of our own log and, if it is in a bucket, writes its summary. It reads nothing, and
// writes nothing if the log is unchanged.
func (p *Log) WriteSummary() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.CheckUsable(); err != nil {
		return err
	}
	if err := p.summarize(); err != nil {
		return fmt.Errorf("write the summary of %s: %w", p.Name(), err)
	}
	return nil
}

// summarize is like WriteSummary, but the caller must hold mu.
func (p *Log) summarize() error {
	r := p.Env.Bucket
	if r == nil {
		_, err := p.active().Summarize()
		return err
	}
	next := &inbucket.Summary{Verified: r.Verified.Load(), CleanedAt: r.CleanedAt.Load()}
	if first := r.FirstDirty.Load(); first != nil {
		next.FirstDirty = *first
	}
	if p.isSummarized(next) {
		return nil
	}
	err := p.cutTornTail()
	if err == nil {
		next.Active, err = p.active().Summarize()
	}
	if err == nil {
		err = p.describeEnd(next)
	}
	if err == nil {
		err = inbucket.WriteFile(p.Env.Disk, p.Path(inbucket.SummaryFile), next.Append(nil))
	}
	if err != nil {
		p.summary = nil // the bookmark may no longer be its own
		return err
	}
	p.summary = next
	p.untouched = true
	return nil
}

// isSummarized reports whether the file describes the log. next has what isn't about the end of the log.
func (p *Log) isSummarized(next *inbucket.Summary) bool {
	old := p.summary
	if old == nil || !p.untouched {
		return false
	}
	return old.Verified == next.Verified && old.CleanedAt == next.CleanedAt && old.FirstDirty == next.FirstDirty
}

// describeEnd adds the generation, the last batch, the transactions and the producers to a summary.
func (p *Log) describeEnd(next *inbucket.Summary) error {
	next.Generation = rand.Int64N(1<<47) + 1
	if old := p.summary; old != nil {
		next.Generation = old.Generation
		next.Bookmarked = old.Bookmarked
		next.BookmarkCRC = old.BookmarkCRC
	}
	if last := p.lastBatch.Load(); last != nil {
		next.Last = *last
	}
	open := p.Txns.Open()
	for _, producer := range slices.Sorted(maps.Keys(open)) {
		next.Open = append(next.Open, inbucket.Transaction{ProducerID: producer, FirstOffset: open[producer]})
	}
	return p.describeProducers(next)
}

// describeProducers writes a new bookmark once the summaries since the last one have cost as much as that does.
func (p *Log) describeProducers(next *inbucket.Summary) error {
	all := p.producers.Entries()
	if len(all) <= fewProducers {
		next.Bookmarked = false
		next.BookmarkCRC = 0
		next.Producers = all
		p.newerProducers = nil
		return nil
	}
	p.repeated += len(p.newerProducers)
	if next.Bookmarked && p.repeated < len(all) {
		next.Producers = slices.DeleteFunc(all, func(e index.ProducerEntry) bool { return !p.newerProducers[e.ProducerID] })
		return nil
	}
	identity := make([]byte, identitySize) // of no batch
	if next.Last.Length > 0 && next.Last.NextOffset() == next.Active.Next {
		identity = batchIdentity(&next.Last)
	}
	bookmark := index.AppendProducers(identity, all)
	next.Bookmarked = true
	next.BookmarkCRC = inbucket.Checksum(bookmark)
	p.newerProducers = map[int64]bool{}
	p.repeated = 0
	return inbucket.WriteFile(p.Env.Disk, p.Path(layout.BookmarkFile), bookmark)
}

// noteFetched records batches that were appended, for the next summary. The caller must hold mu.
func (p *Log) noteFetched(headers []batch.Header) {
	if p.Env.Bucket == nil {
		return
	}
	p.lastBatch.Store(new(headers[len(headers)-1]))
	if p.newerProducers == nil {
		return
	}
	for i := range headers {
		if id := headers[i].ProducerID; id >= 0 {
			p.newerProducers[id] = true
		}
	}
}

// forgetSummary is called when the end of the log is no longer what the summary continues. The caller must hold mu.
func (p *Log) forgetSummary() {
	p.summary = nil
	p.newerProducers = nil
	p.lastBatch.Store(nil)
	if r := p.Env.Bucket; r != nil {
		r.FirstDirty.Store(nil)
	}
}

// knownLastBatch returns the header of the last batch of a log in a bucket, if that is known without reading.
func (p *Log) knownLastBatch() *batch.Header {
	last := p.lastBatch.Load()
	if summary := p.followedSummary(); summary != nil {
		last = &summary.Last
	}
	if last == nil || last.Length == 0 || last.LastOffset() < p.Segments()[0].Base {
		return nil
	}
	return last
}
