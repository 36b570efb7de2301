package mirror

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/base/system"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/spool"
	"klogfs/logstore/disk"
)

// ErrUnfinishedUpload is returned for a bucket that has only a part of a directory.
var ErrUnfinishedUpload = errors.New("has an unfinished upload")

// Bucket is a backup in a bucket that is open for writing.
type Bucket struct {
	spool *spool.Spool
	dir   string
	// tempDir is the local directory of the spool.
	tempDir       string
	downloads     *countedStore
	checkingClock sync.Mutex
	// alive bounds all waiting for the bucket. A signal doesn't end it, because a last commit follows.
	alive context.Context
	abort context.CancelCauseFunc
}

// countedStore counts downloads.
type countedStore struct {
	objects.Store
	pending, answered atomic.Int64
}

// Read implements objects.Store.
func (s *countedStore) Read(ctx context.Context, key, version string, position, n int64) ([]byte, error) {
	s.pending.Add(1)
	defer s.pending.Add(-1)
	content, err := s.Store.Read(ctx, key, version, position, n)
	if err == nil {
		s.answered.Add(1)
	}
	return content, err
}

// OpenBucket checks the settings of a bucket, and reads its newest state. ctx bounds only that.
func OpenBucket(ctx context.Context, opts spool.Options) (*Bucket, error) {
	if err := system.CheckMirror(); err != nil {
		return nil, err
	}
	dir, err := location.Abs(opts.Store.Name())
	if err != nil {
		return nil, err
	}
	b := &Bucket{dir: dir, tempDir: opts.Dir, downloads: &countedStore{Store: opts.Store}}
	opts.Store = b.downloads
	b.alive, b.abort = context.WithCancelCause(context.WithoutCancel(ctx))
	detach := b.AbortWith(ctx)
	defer detach()
	b.spool, err = spool.Open(b.alive, opts)
	if err != nil {
		b.abort(err)
		return nil, err
	}
	return b, nil
}

// AbortWith ends all waiting for the bucket, for good, if a context ends before detach is called.
func (b *Bucket) AbortWith(ctx context.Context) (detach func() bool) {
	return context.AfterFunc(ctx, func() { b.abort(context.Cause(ctx)) })
}

// checkClock aborts the bucket if the clock has left the service's. Retention, delays and expiry all go by that clock, but only
// a commit makes their deletions last. So the next run goes on from the last state, and has lost nothing.
func (b *Bucket) checkClock() error {
	b.checkingClock.Lock()
	defer b.checkingClock.Unlock()
	local := time.Now().Round(0)
	if local.Sub(b.downloads.Now()).Abs() > history.MaxSkew {
		_, _ = history.NewestNumber(b.alive, b.downloads) // the machine may only have slept, and even a refusal tells the time
	}
	if service := b.downloads.Now(); local.Sub(service).Abs() > history.MaxSkew {
		b.abort(fmt.Errorf("stopped, so that nothing is deleted by a wrong time: %w", objects.ClockError(service)))
	}
	return context.Cause(b.alive)
}

// Disk returns the file system for logstore.OpenMirror.
func (b *Bucket) Disk() disk.FS { return b.spool }

// Dir returns the path of the log directory on Disk.
func (b *Bucket) Dir() string { return b.dir }

// CheckFinished returns ErrUnfinishedUpload if a mirror can't continue the backup.
func (b *Bucket) CheckFinished() error {
	if b.spool.Unfinished() {
		return fmt.Errorf("%s %w", location.Show(b.dir), ErrUnfinishedUpload)
	}
	return nil
}

// Close drops what wasn't committed.
func (b *Bucket) Close() error {
	b.abort(context.Canceled)
	return b.spool.Close()
}
