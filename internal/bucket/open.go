// Package bucket shows a state of a backup in a bucket as a read-only disk.FS.
//
//	open.go     finds the state; earlier.go finds another if that is damaged
//	disk.go     implements disk.FS, with disk_changes.go; file.go implements disk.File
//	tree.go     finds names in a state; shards.go loads and caches its shards
//	follow.go   moves on to newer states
//	errors.go   tells an expired state from damage
//	metrics.go  keeps an outage from holding up the metrics
//
// These packages are below it:
//
//   - spool is the disk that a mirror writes to. It uploads continuously, and commits a state while logstore.Mirror.Freeze
//     pauses the writes.
//   - blocks downloads, verifies and caches the content of a state.
//   - history finds, checks, locks and deletes states. format encodes them, and s3 talks to the server.
//   - directory reads a copy of the objects from a disk.
//   - strict remembers failed reads, so that check and restore never mistake an outage for damage.
package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"path/filepath"
	"strings"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/base/space"
	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/directory"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/s3"
	"klogfs/logstore/layout"
)

// Options say which state to open, and how.
type Options struct {
	Codec format.Codec
	// AsOf, unless it is zero, chooses the state that was the newest at that time.
	AsOf time.Time
	// TrustStateTimes makes AsOf go by the states' own times, which can be forged, and ignore the service's.
	TrustStateTimes bool
	// Follow makes the disk show newer states as they come. It has no effect with AsOf.
	Follow bool
	// SkipDamage makes the logs treat a missing or changed object like damage on a disk. Otherwise their reads fail.
	SkipDamage bool
	// Needs is as in history.Opener.
	Needs func(format.Dir) bool
	// State, unless it is nil, takes the place of the newest state.
	State *format.State
	// CacheDir, unless it is "", gets a temporary file of up to CacheBytes, with blocks that will be needed again.
	CacheDir   string
	CacheBytes int64
	// CacheAll keeps all blocks there. It is for callers that read files several times.
	CacheAll bool
	// FailFast makes reads fail at once during an outage. It is for a server, whose clients try again by themselves.
	FailFast bool
	// Waiter, unless it is nil, makes reads outlast an outage.
	Waiter *s3.Waiter
	// Log may be nil. Doubts, if set, gets the warnings about AsOf instead, which must not vanish in a log file.
	Log, Doubts *slog.Logger
}

// Open opens the backup at s3://BUCKET/PREFIX, or a directory that its mirror has set aside. When ctx ends, so does each
// later wait for the bucket.
func Open(ctx context.Context, address string, opts Options) (*Disk, error) {
	opts.Log = cmp.Or(opts.Log, slog.New(slog.DiscardHandler))
	address = location.Show(address)
	parent, name := path.Split(strings.TrimRight(address, "/"))
	if _, isAside := layout.ParseAsideName(name); isAside && parent != location.Scheme {
		d, err := openAddress(ctx, parent, opts)
		if err == nil {
			return d.enter(name)
		}
		if !errors.Is(err, history.ErrNoBackup) { // otherwise the prefix may just have such a name
			return nil, err
		}
	}
	return openAddress(ctx, address, opts)
}

// Connect returns the objects at an address.
func Connect(ctx context.Context, address string, opts *Options) (objects.Store, error) {
	dir, isCopy := location.OnMachine(address)
	if !isCopy {
		client, err := s3.Open(ctx, address, opts.Log)
		if err != nil {
			return nil, err
		}
		client.WaitWith(opts.Waiter)
		return client, nil
	}
	if !location.IsCopy(dir) {
		return nil, fmt.Errorf("%s has no copy of a bucket's objects: check the path", dir)
	}
	opts.TrustStateTimes = true // the times of files prove nothing
	return directory.Store(filepath.Clean(dir)), nil
}

func openAddress(ctx context.Context, address string, opts Options) (*Disk, error) {
	store, err := Connect(ctx, address, &opts)
	if err != nil {
		return nil, err
	}
	return OpenStore(ctx, store, opts)
}

// enter makes a directory at the root the result of Dir. It closes the disk if that directory is missing.
func (d *Disk) enter(name string) (*Disk, error) {
	if _, _, found := d.tree.Load().findDir(name); !found {
		err := fmt.Errorf("%s has no directory %s: klogfs check lists those that are set aside, and --as-of opens an earlier state", d.store.Name(), name)
		return nil, errors.Join(err, d.Close())
	}
	d.dir = filepath.Join(d.root, name)
	return d, nil
}

// OpenStore is like Open, for the backup in a store.
func OpenStore(ctx context.Context, store objects.Store, opts Options) (*Disk, error) {
	root, err := location.Abs(location.Address(store.Name()))
	if err != nil {
		return nil, err
	}
	state, err := findState(ctx, store, opts)
	if err != nil {
		return nil, err
	}
	if state.Unfinished {
		return nil, fmt.Errorf("%s %w: wait for klogfs mirror DIR %s, or run it again", store.Name(), ErrUnfinished, store.Name())
	}
	d := &Disk{store: store, codec: opts.Codec, opts: opts, root: root, dir: root, shards: newShardCache()}
	d.log = cmp.Or(opts.Log, slog.New(slog.DiscardHandler))
	d.blocks = blocks.NewReader(store, opts.Codec, blocks.Options{
		SpillDir: opts.CacheDir, SpillBytes: cacheBytes(opts), SpillAll: opts.CacheAll, FailFast: opts.FailFast, Log: d.log,
		KeepDamage: opts.SkipDamage,
	})
	d.ctx, d.cancel = context.WithCancel(ctx)
	context.AfterFunc(d.ctx, func() { _ = d.blocks.Close() }) // a temporary file loses nothing
	d.tree.Store(newTree(state))
	if opts.Follow && opts.AsOf.IsZero() {
		d.follows = true
		d.following.Go(d.follow)
	} else if opts.FailFast {
		d.following.Go(d.probe)
	}
	return d, nil
}

func findState(ctx context.Context, store objects.Store, opts Options) (*format.State, error) {
	if opts.AsOf.IsZero() {
		return newestState(ctx, store, opts)
	}
	timeline, stop := history.NewTimeline(ctx, store, opts.Codec, opts.TrustStateTimes)
	defer stop()
	return timeline.AsOf(opts.AsOf, cmp.Or(opts.Doubts, opts.Log, slog.New(slog.DiscardHandler)))
}

// cacheBytes leaves most of a small file system to others, such as a restore.
func cacheBytes(opts Options) int64 {
	dir, _ := filepath.Abs(opts.CacheDir)
	size, err := space.Of(dir)
	if err != nil { // the first write will report it
		return opts.CacheBytes
	}
	return min(opts.CacheBytes, size.Free/4)
}
