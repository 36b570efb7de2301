package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/base/byterate"
	"klogfs/internal/base/location"
	"klogfs/internal/base/system"
	"klogfs/internal/bucket/spool"
	"klogfs/logstore/layout"
)

// uploadFile is at the root of an uploaded mirror. Its first line identifies the directory. Once the upload is finished, a
// second line has a hash of the names, sizes and times of the directory's files.
const uploadFile = "klogfs-upload.txt"

// UploadOptions configure an upload.
type UploadOptions struct {
	// Timeout ends the upload if the bucket has taken nothing for so long.
	Timeout time.Duration
	// Rate limits the bytes that are read per second. 0 means no limit.
	Rate int64
	Log  *slog.Logger
}

// Upload copies a stopped mirror from a directory to a bucket. Until the end, its states are marked as unfinished, and only
// let another upload continue.
type Upload struct {
	opts   UploadOptions
	source *uploadSource
	limit  byterate.Limit
	bucket *Bucket
	// sent and kept are as in UploadProgress.
	sent, kept atomic.Int64

	// committing is set during a commit, and taken is the time of its state.
	committing atomic.Bool
	commits    sync.WaitGroup
	taken      time.Time
	// copies has the files that are complete, by their inodes in the bucket.
	copies map[uint64]*localFile
}

// UploadProgress counts bytes of the directory: those that were passed to the spool, and those that an earlier run has sent.
type UploadProgress struct{ Sent, Kept, Total int64 }

// NewUpload checks that a directory is a stopped mirror, and keeps a mirror from starting there until Close.
func NewUpload(dir string, opts UploadOptions) (*Upload, error) {
	if err := system.CheckMirror(); err != nil {
		return nil, err
	}
	source, err := openUploadSource(dir)
	if err != nil {
		return nil, err
	}
	return &Upload{opts: opts, source: source, limit: byterate.New(opts.Rate), copies: map[uint64]*localFile{}}, nil
}

// Close releases the directory.
func (u *Upload) Close() { u.source.close() }

// Progress may be called during Run.
func (u *Upload) Progress() UploadProgress {
	return UploadProgress{Sent: u.sent.Load(), Kept: u.kept.Load(), Total: u.source.bytes}
}

// Run uploads the directory to a new backup, or continues its unfinished upload. wasDone is set if an earlier run has
// finished it. Run can be called only once, and aborts the bucket in the end.
func (u *Upload) Run(ctx context.Context, b *Bucket) (wasDone bool, err error) {
	u.bucket = b
	detach := b.AbortWith(ctx)
	defer detach()
	var guarding sync.WaitGroup
	guarding.Go(func() { u.bucket.guard(u, u.opts.Log) })
	wasDone, err = u.checkTarget()
	if err == nil && !wasDone {
		err = u.upload()
	}
	if err != nil {
		err = cmp.Or(context.Cause(b.alive), err)
	}
	b.abort(context.Canceled)
	u.commits.Wait()
	guarding.Wait()
	return wasDone, err
}

// checkTarget returns an error unless the backup is new, or an upload of this directory.
func (u *Upload) checkTarget() (wasDone bool, _ error) {
	b := u.bucket
	if b.spool.IsNew() {
		return false, nil
	}
	file, err := layout.ReadFile(b.spool, filepath.Join(b.dir, uploadFile))
	if layout.IgnoreMissing(err) != nil {
		return false, err
	}
	identity, hash, _ := strings.Cut(strings.TrimSpace(string(file)), "\n")
	name := location.Show(b.dir)
	switch isOwn := identity == u.source.identity; {
	case b.spool.Unfinished() && isOwn:
		return false, nil
	case b.spool.Unfinished():
		return false, fmt.Errorf("%s has an unfinished upload of another directory: give that directory, or a new prefix", name)
	case !isOwn:
		return false, fmt.Errorf("%s has another backup, so nothing was uploaded: give a new prefix", name)
	case hash != u.source.hash():
		return false, fmt.Errorf("%s was uploaded to %s before, and has changed since, so nothing was uploaded: "+
			"continue the backup from the cluster, or give a new prefix", u.source.dir, name)
	}
	return true, nil
}

func (u *Upload) upload() error {
	b := u.bucket
	repairs, err := u.source.check(b.alive)
	if err != nil {
		return err
	}
	u.taken = time.Now()
	if err := u.writeUploadFile(u.source.identity); err != nil {
		return err
	}
	if err := u.copyAll(); err != nil {
		return err
	}
	u.commits.Wait()
	if err := u.repair(repairs); err != nil {
		return err
	}
	if err := u.finish(); err != nil {
		return err
	}
	if err := u.source.checkUnchanged(); err != nil {
		return err
	}
	if err := u.writeUploadFile(u.source.identity, u.source.hash()); err != nil {
		return err
	}
	u.committing.Store(true)
	return b.spool.Commit(b.alive, b.spool.Snapshot(false))
}

func (u *Upload) writeUploadFile(lines ...string) error {
	return layout.ReplaceFile(u.bucket.spool, u.target(uploadFile), []byte(strings.Join(lines, "\n")+"\n"))
}

// target returns the name in the bucket for a path within the directory.
func (u *Upload) target(path string) string { return filepath.Join(u.bucket.dir, path) }

// isCommitDue reports whether it is time for another unfinished state.
func (u *Upload) isCommitDue() bool {
	return !u.committing.Load() && time.Since(u.taken) >= commitInterval
}

// commitUnfinished takes a state, and commits it in the background.
func (u *Upload) commitUnfinished() {
	b := u.bucket
	snapshot := b.spool.Snapshot(true)
	u.taken = time.Now()
	u.committing.Store(true)
	u.commits.Go(func() {
		defer u.committing.Store(false)
		if err := b.spool.Commit(b.alive, snapshot); err != nil {
			b.abort(err)
			return
		}
		err := errors.Join(b.spool.Maintain(b.alive), b.spool.Tidy(b.alive, false))
		if err != nil && b.alive.Err() == nil {
			u.opts.Log.Warn("can't maintain the bucket, will try again", slog.Any("cause", err))
		}
	})
}

func (u *Upload) awaitsBucket() bool { return u.committing.Load() }

func (u *Upload) giveUp(now spool.Status, stalled time.Duration) error {
	if stalled <= u.opts.Timeout {
		return nil
	}
	return fmt.Errorf("no progress for %v: %w: the same command continues", u.opts.Timeout, cmp.Or(now.Err, errNoAnswer))
}

// noteOutage does nothing, because an upload has no status.
func (*Upload) noteOutage(error) {}
