package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"
	"sync"
	"time"

	"klogfs/batch"
	"klogfs/internal/coordinator"
	"klogfs/internal/mirror/status"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// moment says where the logs end.
type moment struct {
	// until is in milliseconds since 1970. If it is nil, the logs are restored up to their ends.
	until *int64
	// markersOnly is set if only the markers of transactions can end a log.
	markersOnly bool
	// committing returns the time by which all markers were written of each producer's last commit before until.
	committing func() (map[int64]int64, error)
}

// chooseMoment decides where the logs end.
//
// A mirror copies each partition on its own, so at any time it may have a transaction's marker in one partition, and
// lack its records in another. If it runs, the moment is the newest time in its __transaction_state, by the brokers'
// clocks. Once the mirror has copied what the cluster has now, it has all of each transaction that was committed then.
func (b *backup) chooseMoment(ctx context.Context, until *int64) error {
	b.until, b.committing = until, sync.OnceValues(b.readCommitting)
	if !b.store.IsMirror() {
		return nil
	}
	newest, err := b.newestTransaction()
	if err != nil {
		return err
	}
	s, complete := b.mirrorStatus(), false
	if newest >= 0 {
		if s, complete, err = b.awaitMirror(ctx); err != nil {
			return err
		}
	}
	if complete && until == nil {
		b.until, b.markersOnly = &newest, true
	}
	if !complete {
		b.warnOfLag(s)
	}
	return nil
}

func (b *backup) mirrorStatus() *status.Status {
	return (&status.Reader{Dir: b.store.LogDirs()[0]}).Read()
}

// awaitMirror waits until a mirror has copied what the cluster has now. It returns false if the mirror doesn't run, or is
// too far behind.
func (b *backup) awaitMirror(ctx context.Context) (s *status.Status, complete bool, err error) {
	// A large mirror writes its status every 15 seconds. A lag of up to a second is shown as 0.
	const mostLag, timeout, pause = 10 * time.Second, 45 * time.Second, 200 * time.Millisecond
	for begun := time.Now(); ; {
		s = b.mirrorStatus()
		if complete = s.Updated.Add(-max(s.Duration(), time.Second)).After(begun); !s.Running || complete {
			return s, s.Running && complete, nil
		}
		if s.Duration() > mostLag || time.Since(begun) > timeout {
			return s, false, nil
		}
		select {
		case <-ctx.Done():
			return nil, false, ctx.Err()
		case <-time.After(pause):
		}
	}
}

// warnOfLag says if a mirror is known to lack records of its cluster.
func (b *backup) warnOfLag(s *status.Status) {
	if s.Records > 0 && !s.Running {
		b.warn(fmt.Sprintf("the mirror was %d records behind its cluster at %s", s.Records, s.Updated.Format(time.RFC3339)))
	}
	if s.Seconds > 0 && s.Running {
		b.warn(fmt.Sprintf("the mirror is %v behind its cluster", s.Duration()))
	}
	if len(s.Problems) > 0 {
		b.warn("the mirror has reported: " + strings.Join(s.Problems, "; "))
	}
}

// transactionLogs returns the partitions of __transaction_state.
func (b *backup) transactionLogs() (logs []*partition.Log) {
	for number := int32(0); ; number++ {
		p, err := b.store.Partition(layout.TopicPartition{Topic: layout.TransactionsTopic, Partition: number})
		if err != nil {
			return logs
		}
		logs = append(logs, p.Files())
	}
}

// newestTransaction returns the newest timestamp in __transaction_state, or −1.
func (b *backup) newestTransaction() (newest int64, err error) {
	newest = -1
	for _, log := range b.transactionLogs() {
		t, err := partition.Retry(log, func() (newest int64, err error) {
			newest = -1
			for _, s := range log.Segments() {
				t, err := s.MaxTimestamp()
				if newest = max(newest, t); err != nil {
					return 0, err
				}
			}
			return newest, nil
		})
		if newest = max(newest, t); err != nil {
			return 0, fmt.Errorf("read %s: %w", log.Name(), err)
		}
	}
	return newest, nil
}

// readCommitting implements moment.committing.
func (b *backup) readCommitting() (map[int64]int64, error) {
	all := map[int64]int64{}
	for _, log := range b.transactionLogs() {
		committing, err := readCommitting(log, *b.until)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", log.Name(), err)
		}
		maps.Copy(all, committing)
	}
	return all, nil
}

// readCommitting is like moment.committing, for a partition of __transaction_state and a time.
func readCommitting(log *partition.Log, until int64) (map[int64]int64, error) {
	const longest = int64(15 * time.Minute / time.Millisecond) // that a coordinator is assumed to need for its markers
	first, err := log.OffsetForTime(until - longest)
	if errors.Is(err, layout.ErrNoRecord) || batch.IsCorruption(err) { // verify reports damage
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	completed, pending, now := map[int64]int64{}, map[int64]bool{}, int64(0)
	apply := func(r *batch.Record) {
		now = max(now, r.Timestamp)
		switch s, ok := coordinator.ParseTransactionState(r.Key, r.Value); {
		case !ok:
		case now <= until && s.Status == coordinator.PrepareCommit:
			completed[s.ProducerID], pending[s.ProducerID] = math.MaxInt64, true
		case pending[s.ProducerID] && s.Status != coordinator.PrepareCommit:
			completed[s.ProducerID] = now
			delete(pending, s.ProducerID)
		}
	}
	records := partition.Cursor{Log: log, Offset: first.Offset, End: log.EndOffset()}
	defer records.Close()
	for (now <= until || len(pending) > 0 && now <= until+longest) && records.Next(apply) {
	}
	return completed, records.Err
}

// decided implements logcopy.Decided.
func (m *moment) decided(producer, timestamp int64) (bool, error) {
	if timestamp <= *m.until {
		return true, nil // another producer's timestamp has ended this log early
	}
	completed, err := m.committing()
	return timestamp <= completed[producer], err // a later marker is that of the producer's next transaction
}

// cut ends the logs at the moment.
func (r *restore) cut(ctx context.Context) error {
	if r.until == nil {
		return nil
	}
	var mu sync.Mutex
	cutAt := map[*part]*batch.Header{}
	err := each(ctx, r.parts, func(ctx context.Context, p *part) error {
		end := p.log.End
		h, err := p.log.Cut(ctx, *r.until, r.markersOnly)
		mu.Lock()
		defer mu.Unlock()
		if h != nil && !isInternal(p.Topic) && !r.markersOnly {
			cutAt[p], r.report.CutOffsets = h, r.report.CutOffsets+end-p.log.End
		}
		return err
	})
	r.warnOf(r.parts, func(p *part) bool { return cutAt[p] != nil && cutAt[p].MaxTimestamp > time.Now().UnixMilli() },
		"a timestamp in the future ends %s, perhaps too early")
	r.warnOf(r.parts, func(p *part) bool { return cutAt[p] != nil && p.topic.compacted() },
		"keys may be missing in %s: compaction removes values that were replaced after --until")
	return err
}
