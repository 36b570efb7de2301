package mirror

import (
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/partition"
)

// hold keeps a partition of __consumer_offsets from being fetched. The batches that had to wait were dropped, so that they
// take no memory, and are fetched again.
type hold struct {
	// first has what the first of these batches waits for, and rest the highest offsets of the others.
	first, rest []awaited
	// retry is from when on it is worth fetching them again for only the first.
	retry time.Time
	// unwatched is set if the fetcher has stopped fetching meanwhile, and so may have missed a restart of the leader.
	unwatched bool
}

// holdPause is the time between two looks at held commits, if there is nothing else to do.
const holdPause = 20 * time.Millisecond

// sighting is a time at which the leader had the records below an offset.
type sighting struct {
	below int64
	at    time.Time
}

// holdBack cuts the answers for __consumer_offsets before the first batch whose commits lack their records.
func (f *fetcher) holdBack(answers []cluster.Answer, now time.Time) {
	for i := range answers {
		a := &answers[i]
		r := f.replicas[a.Partition]
		if !r.hasCommits() || a.Err != nil || a.Asked.Peek || len(a.Batches) == 0 {
			continue
		}
		h, ready := f.m.findHold(r, a, now)
		if h == nil {
			continue
		}
		h.retry = now.Add(f.m.refetchPause(len(a.Batches) - ready))
		f.held[r] = h
		a.Batches = a.Batches[:ready]
	}
}

// refetchPause returns a time after which fetching some bytes again takes only a small share of the traffic.
func (m *Mirror) refetchPause(bytes int) time.Duration {
	perSecond := 1e6
	if m.opts.Rate > 0 {
		perSecond = min(perSecond, float64(m.opts.Rate)/10)
	}
	return time.Duration(max(float64(bytes)/perSecond, 1) * float64(time.Second))
}

// findHold returns what the batches of an answer wait for, or nil. ready is the size of those before them.
func (m *Mirror) findHold(r *replica, a *cluster.Answer, now time.Time) (h *hold, ready int) {
	var fetched partition.Fetched
	if fetched.Parse(a.Batches) != nil {
		return nil, 0 // the replica refuses the answer
	}
	earlier := r.firstSighting(sighting{a.HighWatermark, now})
	highest := map[committedTo]awaited{}
	var decoder batch.Decoder
	data := fetched.Data
	for i := range fetched.Headers {
		header := &fetched.Headers[i]
		seen := now
		if header.LastOffset() < earlier.below {
			seen = earlier.at
		}
		var lacking []awaited
		if header.NextOffset() > r.log.EndOffset() && !header.Attributes.Control() {
			lacking = m.lackingFor(&decoder, data, seen)
		}
		data = data[header.Size():]
		switch {
		case h != nil:
			keepHighest(highest, lacking)
		case lacking != nil:
			h = &hold{first: lacking}
		default:
			ready += header.Size()
		}
	}
	for _, commit := range highest {
		h.rest = append(h.rest, commit)
	}
	return h, ready
}

func keepHighest(highest map[committedTo]awaited, commits []awaited) {
	for _, c := range commits {
		if c.offset > highest[c.committedTo].offset {
			highest[c.committedTo] = c
		}
	}
}

// lackingFor returns the commits in a batch that lack their records.
func (m *Mirror) lackingFor(decoder *batch.Decoder, data []byte, seen time.Time) (lacking []awaited) {
	var records batch.Records
	if decoder.Decode(data, &records) != nil {
		return nil // no reader gets commits from this batch either
	}
	var record batch.Record
	for records.Next(&record) {
		commit, ok := coordinator.ParseOffsetCommit(record.Key, record.Value)
		if !ok {
			continue
		}
		if a, ok := m.awaitedBy(&commit, seen); ok && !m.hasRecordsFor(&a) {
			lacking = append(lacking, a)
		}
	}
	return lacking
}

// firstSighting returns the earliest sighting of the next batch. With the time of each new fetch, a commit beyond the
// end of its partition would wait forever.
func (r *replica) firstSighting(latest sighting) sighting {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sighted.below <= r.next() {
		r.sighted = latest
	}
	return r.sighted
}

// releaseHeld fetches those partitions again whose commits have their records now.
func (f *fetcher) releaseHeld() {
	for r, h := range f.held {
		h.first = f.m.withoutReached(h.first)
		h.rest = f.m.withoutReached(h.rest)
		if len(h.first) > 0 {
			r.setHeld(f.m.obstacleTo(&h.first[0]))
			continue
		}
		r.setHeld(nil)
		if len(h.rest) > 0 && time.Now().Before(h.retry) {
			continue
		}
		if h.unwatched {
			r.compareAgain()
			f.session.Reset() // the comparison needs an answer, even without records
		}
		delete(f.held, r)
		f.update(r)
	}
}

// withoutReached returns the commits from the first one on that still lacks its records.
func (m *Mirror) withoutReached(commits []awaited) []awaited {
	for len(commits) > 0 && m.hasRecordsFor(&commits[0]) {
		commits = commits[1:]
	}
	return commits
}

// idlePause returns how long the fetcher sleeps if it has nothing to fetch.
func (f *fetcher) idlePause() time.Duration {
	if len(f.held) == 0 {
		return time.Hour
	}
	for _, h := range f.held {
		h.unwatched = true
	}
	return holdPause
}

func (r *replica) setHeld(problem error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held = problem
}
