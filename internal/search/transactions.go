package search

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
)

// openInTopic is what open transactions have kept from a search in all partitions of a topic.
type openInTopic struct {
	waiting, leftOut int64
	// oldest is the transaction that has been open for longest, and in its partition.
	oldest source.OpenTransactions
	in     string
}

func (t *openInTopic) add(p source.State, open source.OpenTransactions) {
	t.leftOut += open.LeftOut
	isOlder := open.Since != nil && (t.oldest.Since == nil || *open.Since < *t.oldest.Since)
	if open.Waiting > 0 && (t.waiting == 0 || isOlder) {
		t.oldest = open
		t.in = p.String()
	}
	t.waiting += open.Waiting
}

// line returns the report for the topic, or "".
func (t *openInTopic) line() string {
	var facts []string
	if t.leftOut > 0 {
		facts = append(facts, fmt.Sprintf("left out %s of open transactions, which count as aborted while nobody writes to the source",
			usertext.Count(t.leftOut, "record", "records")))
	}
	if t.waiting > 0 {
		facts = append(facts, fmt.Sprintf("%s for a transaction that has been open%s, at offset %d of %s",
			usertext.Count(t.waiting, "offset waits", "offsets wait"), t.oldest.SinceText(), t.oldest.End, t.in))
	}
	return strings.Join(facts, "; ")
}

// reportOpen reports what open transactions have kept from a round, in one line for each topic.
func (s *Search) reportOpen(ctx context.Context, parts []source.State) error {
	found := make([]source.OpenTransactions, len(parts))
	err := s.inParallel(ctx, len(parts), func(ctx context.Context, i int) (err error) {
		p := parts[i]
		at := s.positions[positionKey{p.TopicPartition, p.TopicID}]
		from := at.begun
		if s.isComplete() || at.begun == unknown { // only an error matters
			from = p.End
		}
		found[i], err = s.openIn(ctx, p, from)
		return err
	})
	if err != nil || s.isComplete() {
		return err
	}
	var topic openInTopic
	for i, p := range parts {
		topic.add(p, found[i])
		if i+1 < len(parts) && parts[i+1].Topic == p.Topic {
			continue
		}
		if line := topic.line(); line != "" {
			s.notify(fmt.Errorf("%s: %s", p.Topic, line))
		}
		topic = openInTopic{}
	}
	return nil
}

// openIn returns what open transactions keep from the selected offsets of a partition.
func (s *Search) openIn(ctx context.Context, p source.State, from int64) (source.OpenTransactions, error) {
	if p.Err != nil {
		return source.OpenTransactions{}, nil //nolint:nilerr // it was reported
	}
	p = s.opts.Offsets.limit(p)
	p.LogEnd = min(p.LogEnd, *cmp.Or(s.opts.Offsets.To, &p.LogEnd))
	return p.OpenTransactions(ctx, p, from)
}

// lowerEnds ends the spans at the open transactions that their readers have met. It reports whether there was one.
func (s *Search) lowerEnds(ctx context.Context, spans []span) (isLower bool, _ error) {
	for i := range spans {
		r := &spans[i]
		before := r.State
		before.LogEnd = r.End // the others were known before
		open, err := s.openIn(ctx, before, r.End)
		if err != nil {
			return false, err
		}
		if open.Waiting > 0 && r.End > r.at.next {
			r.End = max(open.End, r.at.next)
			isLower = true
		}
	}
	return isLower, nil
}
