package restore

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"

	"klogfs/batch"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/replay"
)

// apicurioJournal is the topic from which Apicurio Registry rebuilds its schemas at each start.
const apicurioJournal = "kafkasql-journal"

// chooseWhole exempts the topics of registries from --since, unless the cluster has its own. Schemas are older than the
// records that use them. A later run takes the extents of the first, so it needs no such decision.
func (c *schemaCheck) chooseWhole(ctx context.Context) error {
	if c.source != nil {
		c.whole[c.source] = !c.destination.HasSchemas()
	}
	t := c.r.byOldName[apicurioJournal]
	if t == nil {
		return nil
	}
	if c.continues(t) {
		c.whole[t] = !c.journal.Topics[t.name].Append
		return nil
	}
	found, err := replay.Peek(ctx, c.cluster, c.r.Warn, t.name, nil)
	c.whole[t] = !found.HasRecords
	return err
}

// warnOfSince says where --since doesn't apply, and where it leaves out more than history.
func (c *schemaCheck) warnOfSince(ctx context.Context) error {
	if c.journal.Since == nil {
		return nil
	}
	var whole, cut []string
	var compacted []*part
	for _, p := range c.r.parts {
		switch {
		case p.selection == nil || c.continues(p.topic):
		case c.whole[p.topic] && p.selection.Records > 0 && p.selection.Oldest < *c.journal.Since:
			whole = append(whole, p.Topic)
		case p.selection.Start <= p.log.Start:
		case p.topic.oldName == apicurioJournal:
			cut = append(cut, p.Topic)
		case p.topic.compacted():
			compacted = append(compacted, p)
		}
	}
	warnOf(c.r.Warn, whole, "restoring %s from the start in spite of --since, because newer records need older schemas")
	warnOf(c.r.Warn, cut, "--since leaves out the older schemas in %s, because the cluster has records in that topic")
	incomplete, err := c.r.findLostKeys(ctx, compacted)
	warnOf(c.r.Warn, incomplete, "--since leaves out keys that have no newer record in the compacted %s: "+
		"restore such a topic with a command of its own, without --since")
	return err
}

// findLostKeys returns the topics of those partitions whose selection lacks a key.
func (r *restore) findLostKeys(ctx context.Context, parts []*part) (topics []string, _ error) {
	var mu sync.Mutex
	err := r.each(ctx, parts, func(ctx context.Context, p *part) error {
		mu.Lock()
		isKnown := slices.Contains(topics, p.Topic)
		mu.Unlock()
		if isKnown {
			return nil
		}
		loses, err := r.losesKeys(ctx, p)
		mu.Lock()
		defer mu.Unlock()
		if loses {
			topics = append(topics, p.Topic)
		}
		return err
	})
	return topics, err
}

// losesKeys reports whether a key may have its last value before the selection. It says yes for damage there, and for more
// keys than it wants to remember.
func (r *restore) losesKeys(ctx context.Context, p *part) (bool, error) {
	const mostKeys = 1 << 18
	extent := p.selection.Extent
	extent.Start = p.log.Start
	seed := maphash.MakeSeed()
	older := map[uint64]bool{}
	all, err := p.log.Select(ctx, logcopy.Survey{Decided: r.decided, Earlier: &extent, Progress: func(int64) {}})
	if err == nil {
		err = eachSelected(ctx, all, func(record *batch.Record) bool {
			key := maphash.Bytes(seed, record.Key)
			isOlder := record.Offset < p.selection.Start
			switch {
			case record.Key == nil:
			case isOlder && record.Value != nil:
				older[key] = true
			default:
				delete(older, key)
			}
			return len(older) < mostKeys && (isOlder || len(older) > 0)
		})
	}
	if batch.IsCorruption(err) {
		return true, nil
	}
	return len(older) > 0 && err == nil, err
}
