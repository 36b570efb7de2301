package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/txnstate"
)

// StepWait is the step of Options.Progress in which Run waits for a running mirror.
const StepWait = "wait"

// moment says where the logs end.
type moment struct {
	// until is in milliseconds since 1970. If it is nil, the logs are restored up to their ends.
	until *int64
	// ends is set if the moment was taken of a running mirror or store. Only markers after these offsets can end a log then.
	ends map[naming.TopicPartition]int64
	// complete is the time up to which a mirror has everything. It is zero if that is unknown.
	complete time.Time
	// outage and clusterID are Report.Outage and Report.OldClusterID.
	outage, clusterID string
	// committing returns the time by which all markers were written of each producer's last commit before until.
	committing func() (map[int64]int64, error)
	// damagedStates has the partitions of __transaction_state in which committing has met damage.
	damagedStates []string
	// hasUnfinishedCommit is set if the coordinators haven't written all markers of the moment in time.
	hasUnfinishedCommit bool
}

// chooseMoment decides where the logs end.
func (b *input) chooseMoment(ctx context.Context, opts Options) (err error) {
	b.until, b.committing = opts.Until, sync.OnceValues(b.readCommitting)
	if b.inUse && txnstate.IsUsed(b.medium.Disk(), b.store.LogDirs()) && len(b.transactionLogs()) > 0 {
		// The logs of a store aren't behind anything, but they are taken one after the other.
		pause := time.Millisecond
		return b.takeMoment(func() (bool, error) {
			pause *= 4
			err := timelimit.Sleep(ctx, pause)
			return err == nil, err
		})
	}
	if !b.store.IsMirror() {
		return nil
	}
	s := b.mirrorStatus()
	if _, copied := s.Partitions[naming.TransactionsTopic+"-0"]; copied && s.Running && s.Outage == nil {
		err = b.takeMoment(func() (bool, error) { return b.awaitNewerLogs(ctx, opts) })
		s = b.mirrorStatus()
	}
	b.clusterID = s.ClusterID
	b.outage = status.OutageText(&s.Summary)
	b.warnOfLag(s)
	if !s.Updated.IsZero() {
		b.complete = backup.RecordsUpTo(s)
	}
	if s.Selection != nil && s.UpToDate.IsZero() { // the lag is a guess then
		b.complete = time.Time{}
	}
	if opts.ClusterID != "" && opts.ClusterID == s.ClusterID {
		b.warn("the new cluster has the ID of the old one: stop the mirror, because it would follow the new cluster into the backup")
	}
	return err
}

// takeMoment finds a moment at which a running mirror has each transaction whole, unless the mirror is behind.
//
// A mirror copies each partition on its own, so at any time it may have a transaction's marker in one partition, and lack
// its records in another. After a first wait, __transaction_state has the decision for each marker that was there. Its
// newest timestamp is the moment, by the brokers' clocks. Once the coordinators have written the markers of those
// decisions, a last wait brings them into the mirror. Whatever the clocks say, nothing is cut that the mirror had at the start.
func (b *input) takeMoment(await func() (complete bool, _ error)) error {
	ends := map[naming.TopicPartition]int64{}
	for _, p := range b.store.Partitions() {
		ends[p.TopicPartition()] = p.EndOffset()
	}
	if complete, err := await(); !complete || b.until != nil {
		return err
	}
	newest, err := b.newestTransaction()
	if err != nil {
		return err
	}
	const mostWaits = 5 // a marker waits as long as its partition has no leader
	unfinished := true
	for i := 0; unfinished && i < mostWaits; i++ {
		commits, _, err := b.commitsAt(newest) // b.committing reports the damage
		if err != nil {
			return err
		}
		unfinished = slices.Contains(slices.Collect(maps.Values(commits)), stillCommitting)
		if complete, err := await(); !complete {
			return err
		}
	}
	b.hasUnfinishedCommit = unfinished
	b.until, b.ends = &newest, ends
	return nil
}

func (b *input) mirrorStatus() *status.Status {
	return (&status.Reader{Disk: b.medium.Disk(), Dir: b.store.LogDirs()[0]}).Read()
}

// awaitNewerLogs is like awaitMirror. In a bucket, it also opens the store again, in the newest state.
func (b *input) awaitNewerLogs(ctx context.Context, opts Options) (bool, error) {
	if !b.medium.IsBucket() {
		return b.awaitMirror(ctx, opts)
	}
	_ = b.store.Close() // it was only read
	complete, err := b.awaitMirror(ctx, opts)
	if err != nil {
		return false, err
	}
	store, err := b.medium.OpenStore(opts.Backup, nil)
	if err != nil {
		return false, err
	}
	b.store = store
	return complete, nil
}

// awaitMirror waits until a mirror has copied what the cluster has now. It returns false if the mirror doesn't run, or is
// too far behind.
func (b *input) awaitMirror(ctx context.Context, opts Options) (bool, error) {
	done := opts.showWaiting()
	defer done()
	wait := backup.Wait{Until: time.Now(), OnlyRecords: true, MostLag: 10 * time.Second}
	last, upToDate, err := b.medium.AwaitMirror(ctx, opts.Backup[0], wait)
	isExplained := last != nil && last.Outage != nil
	if err == nil && !upToDate && !isExplained {
		b.warn("the mirror doesn't catch up, so it is restored as it is")
	}
	return upToDate, err
}

// showWaiting begins StepWait.
func (o *Options) showWaiting() (done func()) {
	_, done = o.Progress(StepWait)
	return done
}

// warnOfLag says if a mirror is known to lack records of its cluster.
func (b *input) warnOfLag(s *status.Status) {
	isCopying := s.Running && s.Outage == nil // otherwise the lag in seconds grows without any new record
	if s.Records > 0 && !isCopying {
		b.warn(fmt.Sprintf("the mirror was %d records behind its cluster at %s", s.Records, s.Updated.Format(time.RFC3339)))
	}
	if s.Seconds > 1 && isCopying {
		b.warn(fmt.Sprintf("the mirror is %v behind its cluster", s.Duration()))
	}
	if problems := status.OtherProblems(&s.Summary); len(problems) > 0 {
		b.warn("status of the mirror: " + strings.Join(problems, "; "))
	}
}

// transactionLogs returns the partitions of __transaction_state.
func (b *input) transactionLogs() (logs []*partition.Log) {
	for number := int32(0); ; number++ {
		p, err := b.store.Partition(naming.TopicPartition{Topic: naming.TransactionsTopic, Partition: number})
		if err != nil {
			return logs
		}
		logs = append(logs, p.Log)
	}
}

// newestTransaction returns the newest timestamp in __transaction_state, or −1.
func (b *input) newestTransaction() (newest int64, err error) {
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
func (b *input) readCommitting() (map[int64]int64, error) {
	all, damaged, err := b.commitsAt(*b.until)
	b.damagedStates = slices.Compact(damaged)
	return all, err
}

// commitsAt is like moment.committing, for any time. It also returns the names of damaged logs.
func (b *input) commitsAt(until int64) (all map[int64]int64, damaged []string, _ error) {
	all = map[int64]int64{}
	for _, log := range b.transactionLogs() {
		committing, err := readCommitting(log, until, func(error) { damaged = append(damaged, log.Name()) })
		if err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", log.Name(), err)
		}
		maps.Copy(all, committing)
	}
	return all, damaged, nil
}

// stillCommitting is the time of a commit whose markers may not all be written.
const stillCommitting = math.MaxInt64

// readCommitting is like moment.committing, for a partition of __transaction_state and a time.
func readCommitting(log *partition.Log, until int64, damaged func(error)) (map[int64]int64, error) {
	const longest = int64(15 * time.Minute / time.Millisecond) // that a coordinator is assumed to need for its markers
	first, err := log.OffsetForTime(until - longest)
	switch {
	case errors.Is(err, layout.ErrNoRecord):
		return nil, nil
	case batch.IsCorruption(err):
		first.Offset = 0 // so that the cursor reports the damage
	case err != nil:
		return nil, err
	}
	// pending has the producer of each transactional.id that is committing. The commit may give it a new producer ID.
	completed, pending, now := map[int64]int64{}, map[string]int64{}, int64(0)
	apply := func(r *batch.Record) {
		now = max(now, r.Timestamp)
		producer, committing := pending[string(r.Key)]
		switch s, ok := coordinator.ParseTransactionState(r.Key, r.Value); {
		case !ok:
		case now <= until && s.Status == coordinator.PrepareCommit:
			completed[s.ProducerID], pending[string(r.Key)] = stillCommitting, s.ProducerID
		case committing && s.Status != coordinator.PrepareCommit:
			completed[producer] = now
			delete(pending, string(r.Key))
		}
	}
	records := partition.Cursor{Log: log, Offset: first.Offset, End: log.EndOffset(), Damaged: damaged}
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

// forMarkers is how long a coordinator is given to write the markers of a commit.
const forMarkers = time.Second

// isWhole reports whether the backup is known to have the end of each transaction that was decided at the moment.
func (m *moment) isWhole() bool {
	return m.ends != nil || m.until != nil && *m.until < m.complete.Add(-forMarkers).UnixMilli()
}

// findAtUntil sets Report.AtUntil.
func (r *restore) findAtUntil(ctx context.Context) error {
	if r.Until == nil {
		return nil
	}
	parts := r.copied()
	if r.running {
		parts = slices.DeleteFunc(slices.Clone(r.parts), func(p *part) bool { return p.selection == nil })
	}
	var mu sync.Mutex
	return r.each(ctx, parts, func(ctx context.Context, p *part) error {
		hasRecord := p.log.HasRecordAtUntil
		if r.running {
			hasRecord = p.selection.HasRecordAtUntil
		}
		found, err := hasRecord(ctx)
		mu.Lock()
		defer mu.Unlock()
		if found {
			r.report.AtUntil = append(r.report.AtUntil, p.String())
		}
		return err
	})
}

// cut ends the logs at the moment.
func (r *restore) cut(ctx context.Context) error {
	if r.until == nil {
		return nil
	}
	var mu sync.Mutex
	cutAt := map[*part]*batch.Header{}
	err := r.each(ctx, r.parts, func(ctx context.Context, p *part) (err error) {
		var h *batch.Header
		end := p.log.End
		if r.Until != nil {
			h, err = p.log.Cut(ctx, *r.until)
		} else {
			h, err = p.log.CutAtMarker(ctx, *r.until, r.ends[p.origin()])
		}
		mu.Lock()
		defer mu.Unlock()
		if h != nil && !isInternal(p.Topic) {
			cutAt[p], r.report.CutOffsets = h, r.report.CutOffsets+end-p.log.End
		}
		return err
	})
	if r.Until == nil {
		return err
	}
	if !r.running && r.report.CutOffsets > 0 && !slices.ContainsFunc(r.copied(), func(p *part) bool { return p.log.End > p.log.Start }) {
		r.Warn("no record is as old as --until, so all topics are empty")
	}
	r.warnOf(r.parts, func(p *part) bool { return cutAt[p] != nil && cutAt[p].MaxTimestamp > time.Now().UnixMilli() },
		"a timestamp in the future ends %s, perhaps too early")
	r.warnOf(r.parts, func(p *part) bool { return cutAt[p] != nil && p.topic.compacted() },
		"keys may be missing in %s: compaction removes values that were replaced after --until")
	return err
}
