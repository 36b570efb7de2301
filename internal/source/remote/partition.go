package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/shifts"
)

// endAge is how long an open file believes the known end of a log. If it asked each time, it would never reach the end
// of a log that gets a record during each round trip.
const endAge = 100 * time.Millisecond

// Partition is a partition of the cluster.
type Partition struct {
	format.Formatters
	nothingPending

	s     *Store
	topic *Topic
	tp    naming.TopicPartition
	id    uint32

	// These are guarded by catalog.mu.
	leader   cluster.Leader
	replicas logstore.Replicas

	cached   cachedLog
	head     head
	producer producer
	refused  partition.LastRefused
	// gaps counts the fetches with a gap.
	gaps atomic.Int64
	// history is nil until a text is asked for its numbering. savedHistory reads its file once.
	history      atomic.Pointer[history]
	savedHistory func() *shifts.File

	mu  sync.Mutex
	log logState
}

// logState is what a leader has last said about its log.
type logState struct {
	// epoch is the leader epoch for which the rest holds, −1 at first.
	epoch int32
	// Records can be read from start up to end. asked is when end was last confirmed, and hasEnd is set once it is known.
	start, end int64
	asked      time.Time
	hasEnd     bool
	// modified is for ModTime. isUndated is set if asking the leader again wouldn't tell it.
	modified  time.Time
	isUndated bool
	// hasListedEnd is set once the leader of this epoch has answered ListOffsets for the end. It refuses that while its high
	// watermark may be behind that of the last leader (KIP-207), but it answers fetches.
	hasListedEnd bool
	// validated is when Bounds last succeeded.
	validated time.Time
	// roundTrip is the shortest time that the leader has taken to tell an offset.
	roundTrip time.Duration
	// newest is the leader epoch and the end of the last batch that was fetched.
	newest cluster.EpochEnd
	// abortedEnd is the offset after the last batch that was left out because it is aborted.
	abortedEnd int64
	// newestHeader is its header, and compared when checkNewest last found nothing wrong.
	newestHeader batch.Header
	compared     time.Time
	truncation   *partition.Truncation
	// truncations has the End of each truncation so far.
	truncations []int64
	// perOffset is how many bytes of the log the last fetch has returned for each offset, and perBatch how many offsets
	// for each batch. perSecond is the rate of fetches in bytes. All are 0 before the first.
	perOffset, perBatch, perSecond float64
	disk                           diskSize
	largest                        largestBelow
	first                          firstBatch
}

func newPartition(t *Topic, number int32, id uint32) *Partition {
	p := &Partition{s: t.s, topic: t, tp: naming.TopicPartition{Topic: t.name, Partition: number}, id: id, leader: cluster.Leader{ID: -1, Epoch: -1}}
	p.log = logState{epoch: -1, truncation: &partition.Truncation{}}
	p.savedHistory = sync.OnceValue(p.readHistory)
	p.Formatters = format.NewFormatters(p.tp, t.s.opts.Schemas, t.s.opts.SkipCorrupt)
	p.producer.p = p
	p.producer.sequence.trace.from = unknownOffset
	return p
}

// Name returns the name of the partition's directory.
func (p *Partition) Name() string { return p.tp.String() }

// TopicPartition returns the topic and the number.
func (p *Partition) TopicPartition() naming.TopicPartition { return p.tp }

// ID is unique among all partitions that the store has known.
func (p *Partition) ID() uint32 { return p.id }

// Deleted reports whether the partition is known to be deleted.
func (p *Partition) Deleted() bool { return p.topic.Deleted() }

// Offline returns the reason if the partition had no leader when the cluster was last asked.
func (p *Partition) Offline() error {
	_, err := p.replica()
	return err
}

// LastTruncation returns the last truncation of the log.
func (p *Partition) LastTruncation() *partition.Truncation { return p.state().truncation }

func (p *Partition) state() logState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log
}

// update changes the state with an answer of a leader, unless there is a newer one. It reports whether it did.
func (p *Partition) update(from cluster.Replica, change func(*logState)) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if from.LeaderEpoch != p.log.epoch {
		return false
	}
	change(&p.log)
	return true
}

// raiseEnd notes an end of the log. An answer that was delayed may have a lower one than is known.
func (l *logState) raiseEnd(end int64) {
	if end > l.end && l.hasEnd {
		l.modified = time.Now()
	}
	l.end = max(l.end, end)
	l.hasEnd = true
}

func (l *logState) noteRoundTrip(took time.Duration) {
	if l.roundTrip == 0 || took < l.roundTrip {
		l.roundTrip = took
	}
}

// noteRate notes how long a fetch has taken beyond its round trip. A quick one may just have been small, so it can't lower the rate.
func (l *logState) noteRate(bytes int64, took time.Duration) {
	const quick = 250 * time.Millisecond
	took -= l.roundTrip
	if rate := float64(bytes) / max(took, time.Microsecond).Seconds(); took > quick || rate > l.perSecond {
		l.perSecond = rate
	}
}

func (p *Partition) checkExists() error {
	if p.Deleted() {
		return fmt.Errorf("%s: %w", p.Name(), layout.ErrDeleted)
	}
	return nil
}

// replica returns the leader.
func (p *Partition) replica() (cluster.Replica, error) {
	p.s.catalog.mu.Lock()
	defer p.s.catalog.mu.Unlock()
	b, ok := p.s.catalog.brokers[p.leader.ID]
	if !ok {
		return cluster.Replica{}, cluster.ErrNoLeader
	}
	return cluster.Replica{
		Partition: cluster.Partition{TopicID: layout.ParseUUID(p.topic.id), Number: p.tp.Partition},
		Topic:     p.tp.Topic, Broker: b, LeaderEpoch: p.leader.Epoch, Committed: p.s.ReadsCommitted(),
	}, nil
}

// ask sends a request to the leader, wherever that is or will be.
func (p *Partition) ask(ctx context.Context, request func(context.Context, cluster.Replica) error) error {
	return p.s.retry(ctx, p.attempts(request))
}

// attempts returns a function that sends a request to the leader once. After a failure, it first looks for a new leader.
func (p *Partition) attempts(request func(context.Context, cluster.Replica) error) func(context.Context) error {
	failed := false
	return func(ctx context.Context) error {
		if failed {
			if err := p.s.refresh(ctx, []string{p.tp.Topic}); errors.Is(err, cluster.ErrOtherCluster) || errors.Is(err, source.ErrDenied) {
				return err
			}
		}
		failed = true
		if err := p.checkExists(); err != nil {
			return err
		}
		r, err := p.replica()
		if err == nil {
			err = p.followLeader(ctx, r)
		}
		if err == nil {
			err = request(ctx, r)
		}
		return err
	}
}

// followLeader finds out whether a new leader has all records that the last one has shown. After an unclean election
// it doesn't, and other records get their offsets.
func (p *Partition) followLeader(ctx context.Context, r cluster.Replica) error {
	old := p.state()
	if r.LeaderEpoch <= old.epoch {
		return nil
	}
	end := int64(math.MaxInt64)
	for i, seen := range []cluster.EpochEnd{{LeaderEpoch: old.epoch, EndOffset: old.end}, old.newest} {
		if seen.EndOffset <= old.start || seen.LeaderEpoch < 0 {
			continue
		}
		now, err := p.s.client.EpochEnd(ctx, r, seen.LeaderEpoch)
		if err == nil && now.EndOffset < 0 { // the leader knows no epochs
			now.LeaderEpoch = seen.LeaderEpoch
			now.EndOffset, _, err = p.s.client.ListOffset(ctx, r, cluster.Latest)
		}
		if err != nil {
			return err
		}
		hasRecords := i > 0 // a leader knows only the epochs that have records
		if now.EndOffset < seen.EndOffset || hasRecords && now.LeaderEpoch != seen.LeaderEpoch {
			end = min(end, now.EndOffset, seen.EndOffset)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.log.epoch >= r.LeaderEpoch {
		return nil
	}
	if p.log.epoch != old.epoch || p.log.end != old.end || p.log.newest != old.newest {
		return cluster.ErrAgain // an earlier leader has answered meanwhile
	}
	p.log.epoch = r.LeaderEpoch
	p.log.hasListedEnd = false
	p.log.first = firstBatch{} // each replica has its own cleaner
	if end != math.MaxInt64 {
		p.truncate(end)
	}
	return nil
}

// truncate forgets the records from an offset on. The caller must hold mu.
func (p *Partition) truncate(end int64) {
	p.s.opts.Log.Warn("the cluster has lost records in an unclean election", slog.String("partition", p.Name()), slog.Int64("from", end), slog.Int64("to", p.log.end))
	p.s.cache.drop(&p.cached)
	cut := &partition.Truncation{End: end}
	p.log.truncation.Next.Store(cut)
	// The log start may have moved back, too.
	p.log = logState{epoch: p.log.epoch, end: end, hasEnd: true, modified: time.Now(), truncation: cut, truncations: append(p.log.truncations, end)}
}

// listOffset returns the offset and the timestamp of the first record at or after a time, or −1 for both.
func (p *Partition) listOffset(ctx context.Context, at int64) (offset, timestamp int64, err error) {
	err = p.ask(ctx, func(ctx context.Context, r cluster.Replica) (err error) {
		before, asked := p.state(), time.Now()
		if offset, timestamp, err = p.s.client.ListOffset(ctx, r, at); err == nil && at == cluster.Latest {
			err = p.checkNotShorter(ctx, r, before.end, offset)
		}
		if err != nil {
			return err
		}
		p.update(r, func(l *logState) {
			l.noteRoundTrip(time.Since(asked))
			switch at {
			case cluster.Earliest:
				if r.LeaderEpoch < 0 && offset < before.start { // it may be another log
					l.start = offset
				}
				l.start = max(l.start, offset)
			case cluster.Latest:
				l.raiseEnd(offset)
				l.hasListedEnd = r.LeaderEpoch >= 0
				l.asked = time.Now()
			}
		})
		return nil
	})
	return offset, timestamp, err
}

// Bounds returns the log start offset and the end of what can be read. It asks the cluster, and also finds out whether
// what was fetched before is still in the log.
func (p *Partition) Bounds(ctx context.Context) (start, end int64, err error) {
	var g errgroup.Group
	for _, at := range []int64{cluster.Earliest, cluster.Latest} {
		g.Go(func() error {
			_, _, err := p.listOffset(ctx, at)
			return err
		})
	}
	exists := p.topic.verify(ctx)
	if err = cmp.Or(g.Wait(), exists); err == nil && new(p.state()).needsComparison() {
		err = p.ask(ctx, p.checkNewest)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.log.validated = time.Now()
	}
	return min(p.log.start, p.log.end), p.log.end, err
}

// readableEnd returns the end of what can be read. It asks the cluster unless that was done within maxAge.
func (p *Partition) readableEnd(ctx context.Context, maxAge time.Duration) (int64, error) {
	if time.Since(p.state().asked) >= maxAge {
		p.topic.check(ctx, metadataAge)
		if _, _, err := p.listOffset(ctx, cluster.Latest); err != nil {
			return 0, err
		}
	}
	return p.state().end, p.checkExists()
}

// DeleteRecords deletes the records below an offset, or all for −1, and returns the new log start offset.
func (p *Partition) DeleteRecords(ctx context.Context, before int64) (start int64, err error) {
	if err := p.s.checkWritable(); err != nil {
		return 0, err
	}
	if err := p.topic.verify(ctx); err != nil {
		return 0, err
	}
	err = p.ask(ctx, func(ctx context.Context, r cluster.Replica) (err error) {
		if start, err = p.s.client.DeleteRecords(ctx, r, before); err == nil {
			p.update(r, func(l *logState) { l.start = max(l.start, start) })
		}
		return err
	})
	if errors.Is(err, cluster.ErrPolicy) {
		err = partition.ErrNotDeletable
	}
	if err != nil {
		return 0, fmt.Errorf("%s: %w", p.Name(), err)
	}
	p.s.opts.Log.Info("records deleted", slog.String("partition", p.Name()), slog.Int64("below", before), slog.Int64("log-start-offset", start))
	return start, nil
}
