package partition

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"klogfs/batch"
	"klogfs/internal/base/lasting"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/logdir"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Log is the log of one topic-partition. Its methods are safe for concurrent use.
type Log struct {
	Env    *segment.Env
	Shared *Env
	id     uint32
	// Dir is the log directory that contains the partition's directory.
	Dir      *logdir.Dir
	observer Observer

	// segs has the segments in order; the last one grows. The slice is replaced, never changed.
	segs     atomic.Pointer[[]*segment.Segment]
	logStart atomic.Int64
	end      atomic.Int64
	deleted  atomic.Bool
	added    atomic.Int64 // see AddedBytes

	head
	writer
	opening
	syncing
	presence
	summarizing
	deferred
	passing
	source source // how far a broker's log has been read
	Txns   txn.Transactions
	// reading lets all callers of AwaitTransactions wait for the same reader.
	reading singleflight.Group

	// offlineCause is the reason if the log can't be written, or a broker's can't be read.
	offlineCause atomic.Pointer[error]
	// truncated is the last truncation.
	truncated atomic.Pointer[Truncation]
	// nextChange is closed at the next change of the log. It is nil if nobody waits.
	nextChange     atomic.Pointer[chan struct{}]
	timesShortened atomic.Int64 // how often the log has lost records at its end
	damagedBatches damagedBatches
	conditions     lasting.Tracker
}

// head is the state of removing and replacing segments.
type head struct {
	// replaceMu is held while segments are removed or replaced, from choosing them until their
	// files are renamed.
	replaceMu locks.Mutex[locks.PartitionReplacing]
	closed    bool // set by Close, guarded by replaceMu
	cleaning  bool // set while a Replacement has files with SuffixCleaned, guarded by replaceMu
	Removed   RemovalCounters
	// headMu is held while the log start offset rises and while the log is truncated. newLogStart
	// is the new log start offset while only the checkpoint has it, else 0.
	headMu      locks.Mutex[locks.PartitionHeading]
	newLogStart atomic.Int64
	deletions   atomic.Int64 // deletions whose files still exist because of file.delete.delay.ms
}

// writer is the state of appending. mu guards all of it, and is also held for rolls and all other
// changes of the log.
type writer struct {
	mu locks.Mutex[locks.PartitionMu]
	// epochs has the leader epochs if we own the log. A broker's are read when they are needed.
	epochs []layout.Epoch
	// epochsMu is locked before mu is unlocked, so that their versions reach the checkpoint in order.
	epochsMu locks.Mutex[locks.EpochsWriting]
	// hasEmptyEpochs, which epochsMu guards, is set while the checkpoint is the empty file of createEpochs.
	hasEmptyEpochs bool
	// ownEpoch is the leader epoch of the records that this store appends. epochWritten reports
	// whether the checkpoint has it.
	ownEpoch     int32
	epochWritten bool
	unflushed    int64 // records since the last sync
	// producers is the state of the producers if we own the log, and snapshotAt the offset of
	// its newest snapshot.
	producers  *txn.Producers
	snapshotAt int64
	expiredAt  int64 // the end of the log at the last ExpireIdleProducers
	// lastFetched is the last batch that a mirror has appended, and unmarked the number of bytes since its bookmark.
	lastFetched batch.Header
	unmarked    int64
	// untouched reports whether the files are unchanged since the last clean shutdown or, in a bucket, the summary.
	untouched      bool
	flushScheduled bool // whether a flush after flush.ms is scheduled
	// tornSize is the size of the active segment's file if a torn tail must still be cut off,
	// else 0.
	tornSize int64
	cuts     []Cut // what recovery removed from the end
}

// opening is the state of opening the log, which has to read bytesToRead bytes.
type opening struct {
	// ready is closed when the log is open.
	ready                  chan struct{}
	bytesRead, bytesToRead atomic.Int64
	// admitted is set once Env.BeforeAppend has succeeded.
	admitted atomic.Bool
	// gotRecord is set once Env.AfterFirstRecord has returned.
	gotRecord atomic.Bool
	// lost has the offsets that were missing at the end.
	lost atomic.Pointer[layout.OffsetRange]
}

// syncing is the state of syncing the log. syncMu is held while the log is synced and its recovery
// point moves.
type syncing struct {
	syncMu        locks.Mutex[locks.PartitionSyncing]
	lastNamed     *segment.Segment // the last one whose name is durable
	recoveryPoint atomic.Int64
	// running lets callers wait for the end of the current sync, instead of queueing for syncMu behind later ones.
	running singleflight.Group
}

// New returns the log of a partition in a log directory. Call Open or CreateNew before any other
// use.
func New(e *Env, tp naming.TopicPartition, d *logdir.Dir, o Observer) *Log {
	p := &Log{
		Env: &segment.Env{
			Shared: e.Segments, Disk: e.Segments.Disk, Log: e.Log.With(slog.String("partition", tp.String())),
			TopicPartition: tp, Dir: filepath.Join(d.Path, tp.String()), Own: d.Own, Mirror: d.Mirror, Renumbered: d.Renumbered,
		},
		Shared: e, id: e.ids.Add(1), Dir: d, observer: o, opening: opening{ready: make(chan struct{})},
	}
	p.Env.Rebuilt, p.Env.Retired = p.saveIndexes, o.Retired
	p.Env.HasGaps = p.hasGaps
	if inbucket.Is(p.Env.Disk, d.Path) {
		p.Env.Bucket = &inbucket.Log{}
	}
	p.Txns.Log, p.producers = p, txn.NewProducers(nil, 0)
	p.Txns.Track(p.producers)
	p.truncated.Store(&Truncation{})
	p.segs.Store(&[]*segment.Segment{})
	return p
}

// Name returns the name of the partition's directory, such as orders-0.
func (p *Log) Name() string { return p.Env.TopicPartition.String() }

// TopicPartition returns the topic and the number of the partition.
func (p *Log) TopicPartition() naming.TopicPartition { return p.Env.TopicPartition }

// ID returns a number that no other partition has had since the store was opened, not even one
// with the same name.
func (p *Log) ID() uint32 { return p.id }

// Writable reports whether we own the log.
func (p *Log) Writable() bool { return p.Env.Own }

// Deleted reports whether the partition was deleted.
func (p *Log) Deleted() bool { return p.deleted.Load() }

// Offline returns the reason if the partition can't be written or a broker's can't be read, else
// nil.
func (p *Log) Offline() error {
	p.openIfDeferred()
	if cause := p.offlineCause.Load(); cause != nil {
		return *cause
	}
	return cmp.Or(p.Dir.Failed(), p.Dir.Absent(), p.fileAbsent())
}

// LogDir returns the path of the log directory that contains the partition.
func (p *Log) LogDir() string { return p.Dir.Path }

// ModTime returns the time when the log last changed.
func (p *Log) ModTime() time.Time {
	segs := p.Segments()
	if len(segs) > 0 {
		if info, err := p.Env.Disk.Stat(segs[len(segs)-1].Path(layout.SuffixLog)); err == nil {
			return info.ModTime
		}
	}
	return time.Unix(0, 0)
}

// Config returns the configuration of the topic.
func (p *Log) Config() config.Topic { return *p.Env.Config.Load() }

// LogStartOffset returns the first offset that can be read.
func (p *Log) LogStartOffset() int64 {
	p.openIfDeferred()
	return p.logStart.Load()
}

// EndOffset returns the log end offset, which the next record will have.
func (p *Log) EndOffset() int64 {
	p.openIfDeferred()
	return p.end.Load()
}

// Segments returns the segments in order. The caller must not change the slice.
func (p *Log) Segments() []*segment.Segment {
	p.openIfDeferred()
	return *p.segs.Load()
}

// active returns the last segment, which grows.
func (p *Log) active() *segment.Segment {
	segs := p.Segments()
	return segs[len(segs)-1]
}

// checkWritable returns an error if records can't be appended. The answer lasts only while the caller holds mu.
func (p *Log) checkWritable() error {
	switch {
	case !p.Env.Own:
		return fmt.Errorf("%s: %w", p.Name(), ErrReadOnly)
	case p.Shared.Closed.Load():
		return layout.ErrClosed
	}
	return p.CheckUsable()
}

// CheckUsable returns an error if the log is deleted, not open yet, or offline.
func (p *Log) CheckUsable() error {
	if p.deleted.Load() {
		return fmt.Errorf("%s: %w", p.Name(), layout.ErrDeleted)
	}
	if !p.IsReady() {
		return fmt.Errorf("%s: %w", p.Name(), ErrRecovering)
	}
	if cause := p.offlineCause.Load(); cause != nil {
		return fmt.Errorf("%s: %w: %w", p.Name(), ErrOffline, *cause)
	}
	if err := p.Dir.Absent(); err != nil { // its open files would take records, even if they were deleted
		return fmt.Errorf("%s: %w: %w", p.Name(), ErrOffline, err)
	}
	return p.fileAbsent()
}

// checkNames returns an error if another log may have files with the names of this one: the partition
// was deleted, or the log was closed. The caller must hold replaceMu.
func (p *Log) checkNames() error {
	switch {
	case p.deleted.Load():
		return layout.ErrDeleted
	case p.closed:
		return layout.ErrClosed
	}
	return nil
}

// finish prepares the log for a clean shutdown: it syncs the log, and completes and syncs its
// indexes. The caller must hold mu.
func (p *Log) finish() error {
	if err := p.CheckUsable(); err != nil {
		return err // the next start must check the log
	}
	if p.Env.Bucket != nil {
		return errors.Join(p.summarize(), p.syncLocked())
	}
	if p.untouched {
		return nil
	}
	s := p.active()
	err := p.cutTornTail()
	if err == nil {
		err = s.Trim()
	}
	return errors.Join(err, s.FinishIndexes(), s.SyncIndexes(), p.syncLocked(), p.snapshotProducers(p.end.Load(), true))
}

// Close writes everything to disk and closes the files.
func (p *Log) Close() error {
	p.replaceMu.Lock()
	defer p.replaceMu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	var errs []error
	if p.Env.Own && !p.deleted.Load() && p.IsReady() {
		errs = append(errs, p.finish())
		p.removeDeleted()
		p.removeInterrupted()
	}
	for _, s := range p.Segments() {
		errs = append(errs, s.File.Retire(layout.ErrClosed))
	}
	return errors.Join(errs...)
}

// Drop marks the partition as deleted and closes its files. It waits for all work on the files,
// because another log may get their names.
func (p *Log) Drop() error {
	p.replaceMu.Lock()
	defer p.replaceMu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deleted.Store(true)
	p.notifyChange()
	p.source.mu.Lock() // waits for a refresh, which may find new segments
	defer p.source.mu.Unlock()
	var errs []error
	for _, s := range p.Segments() {
		errs = append(errs, s.Retire())
	}
	return errors.Join(errs...)
}
