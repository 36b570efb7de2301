// Package replicas is the source.Stored for log directories: a store, a mirror, or the disks of some brokers of one
// cluster. If several disks have a partition, it reads the best replica.
//
//	set.go       opening the directories
//	catalog.go   topics, and which disks have their partitions
//	own.go       what is different for a store that this process writes to
//	log.go       the choice of a replica, and lookups in it
//	fetch.go     whole batches between two offsets; segment_file.go: the file that they are sent from
//	verify.go    checking them before they are first sent, and converting old formats
//	verified.go  the parts of segments whose checksums are known to be right
//	aborted.go   aborted transactions; window.go finds them
//	mirrors.go   topics that a mirror has never had all of
//	wait.go      waiting for records; outage.go: not waiting for a bucket that doesn't answer
//	commits.go   consumer groups; overlay.go keeps new commits for directories that are only read
//
//nolint:revive // package source documents these methods
package replicas

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"

	"klogfs/internal/base/lasting"
	"klogfs/internal/base/location"
	"klogfs/internal/base/metric"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/txn"
)

// Set is a source.Stored.
type Set struct {
	// stores has one element for each disk of a broker and each mirror, or else a single own store.
	stores     []*logstore.Store
	disk       disk.FS
	info       source.StoredInfo
	log        *slog.Logger
	conditions lasting.Tracker
	// skipCorrupt makes fetches pass over damage.
	skipCorrupt bool
	// verifying has an element for each fetch that reads batches, which takes memory.
	verifying chan struct{}

	inBucket bool
	// patience is nil unless the logs are in a bucket.
	patience *patience

	catalog catalog
	poller  poller
	// stored reads the commits in the directories. overlay has newer ones, and is nil if the store is writable.
	stored  *groups.Groups
	overlay *overlay
	metrics metric.Collector
	// mirrors has the abilities of the stores that are mirrors, by log directory.
	mirrors map[string]*source.Abilities
	// own is nil unless the store is writable.
	own *own
	// borrowed is set if somebody else has opened the store, and closes it.
	borrowed bool
}

func newSet(d disk.FS, log *slog.Logger, skipCorrupt bool) *Set {
	if d == nil {
		d = disk.OS{} //nolint:forbidigo // the default
	}
	return &Set{disk: d, log: cmp.Or(log, slog.New(slog.DiscardHandler)), skipCorrupt: skipCorrupt, verifying: make(chan struct{}, 4*runtime.GOMAXPROCS(0))}
}

// Borrow returns the source for a store that is open, such as that of a mount. Close leaves the store open.
func Borrow(store *local.Store, log *slog.Logger) (*Set, error) {
	s := newSet(store.Disk, log, store.SkipsCorrupt())
	s.stores, s.borrowed = []*logstore.Store{store.Store}, true
	if _, err := s.identify(store.LogDirs()); err != nil {
		return nil, err
	}
	return s, s.start("")
}

// Open opens log directories. If they are only read, new commits go to stateDir, or to memory if that is empty.
func Open(dirs []string, stateDir string, opts logstore.Options) (_ *Set, err error) {
	s := newSet(opts.Disk, opts.Log, opts.SkipCorrupt)
	opts.Log, opts.MustExist = s.log, true
	stores, err := s.identify(dirs)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	opts.Isolation = txn.ReadUncommitted // each client has its own
	opts.HasWriter = func(dir string) bool { return status.HasWriter(s.disk, dir) }
	opts.IndexMemory = max(32<<20/int64(len(stores)), 4<<20)
	for _, dirs := range stores {
		if len(stores) > 1 {
			opts.Log = s.log.With(slog.String("log-dir", dirs[0]))
		}
		store, err := logstore.Open(dirs, opts)
		if err != nil {
			return nil, err
		}
		s.stores = append(s.stores, store)
	}
	return s, s.start(stateDir)
}

// identify checks that the directories belong together, and returns those of each store.
func (s *Set) identify(dirs []string) (stores [][]string, _ error) {
	var own, ids []string
	for _, dir := range dirs {
		dir, err := location.Abs(dir)
		if err != nil {
			return nil, err
		}
		if slices.Contains(s.info.LogDirs, dir) {
			return nil, config.Invalidf("log directory %s is given twice", dir)
		}
		kind, err := logdir.Identify(s.disk, dir)
		if err != nil {
			return nil, err
		}
		id, err := local.ClusterID(s.disk, dir, kind)
		if err != nil {
			return nil, err
		}
		s.info.LogDirs, ids = append(s.info.LogDirs, dir), append(ids, id)
		if kind == logdir.Own {
			own = append(own, dir)
		} else {
			stores = append(stores, []string{dir})
		}
	}
	if len(own) > 0 && len(stores) > 0 {
		return nil, fmt.Errorf("%s is a klogfs store, but %s is not a part of it: serve them separately", own[0], stores[0][0])
	}
	// Each directory of a store has an ID of its own. The result must not depend on their order.
	s.info.ClusterID = slices.Max(ids)
	if len(own) > 0 {
		stores = [][]string{own}
	} else if i := slices.IndexFunc(ids, func(id string) bool { return id != "" && id != s.info.ClusterID }); i >= 0 {
		return nil, fmt.Errorf("%s belongs to the cluster %s, but %s to %s: serve them separately",
			s.info.LogDirs[i], ids[i], s.info.LogDirs[slices.Index(ids, s.info.ClusterID)], s.info.ClusterID)
	}
	if s.info.ClusterID == "" {
		s.info.ClusterID = layout.FormatUUID(derivedID(strings.Join(slices.Sorted(slices.Values(s.info.LogDirs)), "\x00")))
	}
	return stores, nil
}

// derivedID stands in for an ID that the directories lack. It is the same at each start.
func derivedID(name string) [16]byte {
	sum := sha256.Sum256([]byte(name))
	sum[0] &= 0x7f // its text must not begin with a dash
	return [16]byte(sum[:16])
}

func (s *Set) Info() source.StoredInfo { return s.info }

func (s *Set) writable() bool { return s.stores[0].Writable() }

// start finds the topics, and prepares the consumer groups.
func (s *Set) start(stateDir string) (err error) {
	if s.writable() {
		if s.info.Commits, s.own = s.info.LogDirs[0], newOwn(s); !s.borrowed {
			s.metrics = local.NewOn(s.disk, s.stores[0]).Can.Metrics
		}
		return nil
	}
	s.findMirrors()
	s.Catalog(true)
	s.inBucket = location.IsBucket(s.info.LogDirs[0])
	if s.inBucket {
		s.patience = &patience{limit: timelimit.Of(bucketPatience)}
	}
	if i := slices.IndexFunc(s.stores, (*logstore.Store).IsMirror); i >= 0 && !s.borrowed {
		mirror := local.NewOn(s.disk, s.stores[i]).Can.Mirror
		s.metrics = func(to metric.To) { mirror().Collect(to) }
	}
	if len(s.stores) > 1 {
		s.stored = s.bestGroups()
	}
	s.overlay = newOverlay()
	if stateDir != "" {
		s.info.Commits, err = s.overlay.open(stateDir, s.info.ClusterID, s.log)
	}
	return err
}

func (s *Set) Ready(ctx context.Context) error {
	return s.stores[0].AwaitGroups(ctx) // only a borrowed store is opened in the background
}

func (s *Set) Collect(to metric.To) {
	if s.metrics != nil {
		s.metrics(to)
	}
}

func (s *Set) Close() error {
	var errs []error
	if s.overlay != nil {
		errs = append(errs, s.overlay.close())
	}
	if s.own != nil {
		for _, f := range s.own.closers {
			f()
		}
	}
	for _, store := range s.stores {
		if !s.borrowed {
			errs = append(errs, store.Close())
		}
	}
	return errors.Join(errs...)
}
