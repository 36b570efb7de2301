package restore

import (
	"context"
	"errors"
	"fmt"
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
	// committing returns the producers whose transactions were committed at until, but may have lacked markers.
	committing func() (map[int64]bool, error)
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

// readCommitting returns the producers whose transactions were in the state PrepareCommit at the moment.
func (b *backup) readCommitting() (map[int64]bool, error) {
	const longest = 15 * time.Minute // that a coordinator is assumed to need for its markers
	committing := map[int64]bool{}
	for _, log := range b.transactionLogs() {
		first, err := log.OffsetForTime(*b.until - longest.Milliseconds())
		if errors.Is(err, layout.ErrNoRecord) || batch.IsCorruption(err) { // verify reports damage
			continue
		} else if err != nil {
			return nil, err
		}
		records, passed := partition.Cursor{Log: log, Offset: first.Offset, End: log.EndOffset()}, false
		for !passed && records.Next(func(r *batch.Record) {
			passed = passed || r.Timestamp > *b.until
			if s, ok := coordinator.ParseTransactionState(r.Key, r.Value); ok && !passed {
				committing[s.ProducerID] = s.Status == coordinator.PrepareCommit
			}
		}) {
		}
		if records.Close(); records.Err != nil {
			return nil, records.Err
		}
	}
	return committing, nil
}

// decided implements logcopy.Decided.
func (m *moment) decided(producer, timestamp int64) (bool, error) {
	if timestamp <= *m.until {
		return true, nil // another producer's timestamp has ended this log early
	}
	committing, err := m.committing()
	return committing[producer], err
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
