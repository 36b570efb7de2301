// Package spool is the file system of a mirror in a bucket.
//
// Names and small files are in memory. Other bytes wait in temporary files until they are uploaded, and are then read
// from the bucket. Nothing local outlives the process, so only a commit makes changes durable.
//
//	names.go, file.go   the file system; node.go has a file's content
//	load.go             creates the files of an earlier state
//	room.go             limits the temporary files, which are batches (batch.go)
//	upload.go           moves batches into objects (pack.go), at any time
//	snapshot.go         takes a state; commit.go writes it, and so locks out other writers
//	tidy.go             merges small pieces (rewrite.go)
//	maintain.go         deletes what has expired, and renews locks
package spool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/logstore/disk"
)

// Options configure a spool.
type Options struct {
	Store objects.Store
	Codec format.Codec
	// Service has the settings for writing.
	Service history.Service
	// Dir is the directory for the temporary files, and Limit their size together.
	Dir   string
	Limit int64
	// History is how long earlier states stay. Nil means what it was the last time, or DefaultHistory.
	History *time.Duration
	// Log may be nil.
	Log *slog.Logger
}

// DefaultHistory is the history of a new backup.
const DefaultHistory = 7 * 24 * time.Hour

// ErrOtherWriter is returned when another process has committed a state. The spool can then only be closed.
var ErrOtherWriter = errors.New("another mirror has written to the backup")

var errClosed = errors.New("the spool is closed")

// Spool is a disk.FS whose root is the address of a backup. It passes local paths to the machine's file system.
type Spool struct {
	opts   Options
	path   string
	reader *blocks.Reader
	// isNew and locks are from the start. locks is set if the bucket has Object Lock.
	isNew, locks bool
	// waiting ends the waits of reads and writes. alive ends with Close, or with an error that will stay.
	waiting, alive context.Context //nolint:containedctx // disk.FS has no contexts
	end            context.CancelCauseFunc
	background     sync.WaitGroup
	// uploads has a value for each object that is being sent.
	uploads  chan struct{}
	uploaded atomic.Int64
	// Only Maintain uses failed.
	failed failedTry

	// committing is held during Commit, and rewriting while pieces are moved.
	committing, rewriting sync.Mutex
	// writing is locked for reading while bytes are added to the open batch, and for writing to seal that.
	writing sync.RWMutex

	// mu guards the fields below, and all nodes. Its holder doesn't wait.
	mu   sync.Mutex
	root *node
	// next describes the next state, except for its content. last is the newest committed one, or nil.
	next format.State
	last *Snapshot
	// taken is the newest snapshot until it is committed.
	taken  *Snapshot
	shards []*shard
	// changed has the names at the root in or below which something has changed since the last snapshot.
	changed map[string]bool
	// grown has the files that have got pieces since Tidy has looked at them, and unmerged those that it hasn't merged.
	grown, unmerged map[*node]bool
	// moving is the rewrite in progress, or nil.
	moving *origin
	room
	// failures has the last error of each request that is being repeated.
	failures map[*time.Duration]error
}

var _ disk.FS = (*Spool)(nil)

// Open continues the backup in a store, or begins one. It reads the names of all files, but not their content. When ctx
// ends, reads and writes no longer wait for the bucket. Uploads go on until Close.
func Open(ctx context.Context, opts Options) (*Spool, error) {
	opts.Log = cmp.Or(opts.Log, slog.New(slog.DiscardHandler))
	path, err := location.Abs(opts.Store.Name())
	if err != nil {
		return nil, err
	}
	const cacheBytes = 24 << 20
	s := &Spool{
		opts: opts, path: path, waiting: ctx, uploads: make(chan struct{}, parallelUploads),
		reader: blocks.NewReader(opts.Store, opts.Codec, blocks.Options{CacheBytes: cacheBytes, Log: opts.Log}),
		root:   &node{inode: 1, children: map[string]*node{}}, changed: map[string]bool{},
		grown: map[*node]bool{}, unmerged: map[*node]bool{}, failures: map[*time.Duration]error{},
	}
	if err := s.start(ctx); err != nil {
		return nil, errors.Join(err, s.reader.Close())
	}
	s.alive, s.end = context.WithCancelCause(context.WithoutCancel(ctx))
	s.background.Go(s.uploadBatches)
	return s, nil
}

func (s *Spool) start(ctx context.Context) error {
	if err := s.prepareRoom(); err != nil {
		return err
	}
	newest, locks, err := history.Prepare(ctx, s.opts.Store, s.opts.Codec, s.opts.Service)
	if err != nil {
		return err
	}
	s.isNew = newest == nil
	s.locks = locks
	s.resume(newest)
	if err := s.load(ctx, newest); err != nil {
		return fmt.Errorf("open %s: %w", s.opts.Store.Name(), err)
	}
	return nil
}

// resume describes the state after newest, which may be nil.
func (s *Spool) resume(newest *format.State) {
	now := time.Now()
	s.next = format.State{Backup: format.NewID(), History: DefaultHistory, Swept: now, NextInode: s.root.inode + 1}
	if newest != nil {
		s.last = &Snapshot{state: *newest, since: now, committed: newest.Time}
		s.next = *newest
	}
	s.next.Number++
	s.next.Recipients = s.opts.Codec.Recipients()
	s.next.Storage = s.next.Storage.With(s.opts.Service.Storage)
	s.next.Shards = nil
	s.next.Files = nil
	if chosen := s.opts.History; chosen != nil {
		if newest != nil && *chosen < newest.History {
			s.opts.Log.Warn("the backup now has a shorter history, and older states are deleted", slog.Duration("history", *chosen), slog.Duration("before", newest.History))
		}
		s.next.History = *chosen
	}
	if until := s.lockedUntil(now); newest == nil {
		s.next.Locked = until
	} else if until.Before(s.next.Locked) { // a clock may have been ahead, so the locks must be renewed
		s.next.Locked = time.Time{}
	}
	if s.locks && s.next.Locked.IsZero() { // the next writer must know of the locks, even before their first renewal
		s.next.Locked = now
	}
}

// Dir returns the path of the root.
func (s *Spool) Dir() string { return s.path }

// InBucket reports whether a name is in the bucket.
func (s *Spool) InBucket(name string) bool { return location.IsBucket(name) }

// IsNew reports whether the backup had no state when it was opened.
func (s *Spool) IsNew() bool { return s.isNew }

// Unfinished reports whether the newest state is that of an unfinished upload.
func (s *Spool) Unfinished() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last != nil && s.last.state.Unfinished
}

// Status describes a spool.
type Status struct {
	// Used and Limit are the bytes of the temporary files. Full is set while a writer waits for room.
	Used, Limit int64
	Full        bool
	// Err is the reason while requests fail.
	Err error
	// State is the number of the newest state, and Committed when it was stored. Both are zero before the first commit.
	State     int64
	Committed time.Time
	// UploadedBytes counts since Open.
	UploadedBytes int64
}

// Status doesn't wait for the bucket.
func (s *Spool) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := Status{Used: s.used, Limit: s.limit, Full: s.waiters > 0, Err: s.failure(), UploadedBytes: s.uploaded.Load()}
	if s.last != nil {
		status.State = s.last.state.Number
		status.Committed = s.last.committed
	}
	return status
}

// Close drops all that isn't committed.
func (s *Spool) Close() error {
	s.end(errClosed)
	s.background.Wait()
	err := s.reader.Close()
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range append(s.sealed, s.open) {
		if b != nil {
			err = errors.Join(err, b.file.Close())
		}
	}
	s.sealed = nil
	s.open = nil
	return err
}
