// Package mounted is the source for a mount. It uses only the files of the mount, so it needs no access to the log
// directories or the cluster behind them. Only klogfs follow opens these files without this package.
//
//	mounted.go           recognizing and opening a mount, and what it tells about itself
//	version.go           refusing the mount of another version of klogfs
//	files.go             reading and writing files, and what their errnos mean
//	topics.go            topics; log.go: partitions; groups.go: consumer groups
//	raw.go               the batches of log directories; fetch.go: those of a cluster
//	selection.go         the batches of log directories, if the mount shows only some topics
//	destination.go       a topic to produce to
//	partition_writer.go  one of its partitions
//	quotas.go            the quotas that slow down the mount of a cluster
//
// A Mount keeps no file open, unless it is watched or produced to. So the store can be unmounted and mounted again.
package mounted

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/system"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/fetched"
	"klogfs/internal/source/local"
	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partitioner"
	"klogfs/logstore/txn"
)

// Mount is a source.Source.
type Mount struct {
	name, point string
	opts        source.Options
	// status is that of the time of Open.
	status tree.Status
	// stopWatching ends watchQuotas. It is nil if that doesn't run.
	stopWatching context.CancelFunc

	mu      sync.Mutex
	stores  []*local.Store // of watchers
	written []*os.File     // of destinations
}

var (
	_ source.Keeper       = (*Mount)(nil)
	_ schema.OriginFinder = (*Mount)(nil)
)

func newMount(name string, opts source.Options) (*Mount, error) {
	point, err := filepath.Abs(name) // this stays valid when the mount is restarted
	if err != nil {
		return nil, err
	}
	return &Mount{name: name, point: point, opts: opts}, nil
}

// Open opens the mount with a path. It refuses a mount that doesn't have tree.Version.
func Open(name string, opts source.Options) (*Mount, error) {
	m, err := newMount(name, opts)
	if err != nil {
		return nil, err
	}
	if m.status, err = m.Status(); err != nil {
		return nil, err
	}
	if !opts.SkipCorruptGiven {
		m.opts.SkipCorrupt = m.status.OnCorrupt == "skip"
	}
	if !opts.IsolationGiven {
		if m.opts.Isolation, err = txn.ParseIsolation(m.status.Isolation); err != nil {
			return nil, fmt.Errorf("the mount %s: %w", name, err)
		}
	}
	if m.isCluster() && m.status.Isolation != m.opts.Isolation.String() {
		return nil, fmt.Errorf("%s shows a cluster with --isolation %s: for %s, use %s instead", name, m.status.Isolation, m.opts.Isolation, m.status.Cluster.Address)
	}
	if opts.Partitioner == (partitioner.Partitioner{}) && m.status.Partitioner != "" {
		if m.opts.Partitioner, err = partitioner.Parse(m.status.Partitioner); err != nil {
			return nil, fmt.Errorf("the partitioner %q of the mount %s %w", m.status.Partitioner, name, err)
		}
	}
	m.opts.DecodeBudget = cmp.Or(opts.DecodeBudget, batch.DefaultMaxBytes)
	if m.isCluster() && opts.OnQuota != nil {
		ctx, cancel := context.WithCancel(context.Background())
		m.stopWatching = cancel
		go m.watchQuotas(ctx)
	}
	return m, nil
}

// Status returns the state of the mount as it is now.
func (m *Mount) Status() (tree.Status, error) {
	if err := m.checkVersion(); err != nil {
		return tree.Status{}, err
	}
	return m.readStatus()
}

func (m *Mount) readStatus() (st tree.Status, _ error) {
	switch err := tree.ReadJSON(m.path(tree.StatusFile), &st); {
	case tree.HasEnded(err):
		return st, fmt.Errorf("the process of the mount %s has ended: mount it again, or give its log directory", m.name)
	case errors.Is(err, os.ErrPermission):
		return st, fmt.Errorf("%w: only the user who mounted %s can access it, unless it was mounted with --allow-other", err, m.name)
	case errors.Is(err, os.ErrNotExist), st.PID == 0 && !errors.As(err, new(*os.PathError)): // topics and mirrors have such a file, too
		return st, fmt.Errorf("%s is not a klogfs mount: give the directory where klogfs mount shows the files", m.name)
	case err != nil:
		return st, fmt.Errorf("%s is not a klogfs mount: %w", m.name, err)
	}
	return st, nil
}

func (m *Mount) isCluster() bool { return m.status.Cluster != nil }

// Info implements source.Source.
func (m *Mount) Info() source.Info {
	info := source.Info{
		Name: m.name, What: "a mount", LogDirs: m.status.LogDirs, SkipCorrupt: m.opts.SkipCorrupt, Readers: local.Readers(),
		Partitioner: m.opts.Partitioner, IsSelection: m.status.Selection,
	}
	if m.status.Selection && !m.isCluster() { // no command may go around the mount
		info.LogDirs = []string{m.path(tree.RawDir)}
	}
	if m.isCluster() {
		info.Timeout, info.Volatile, info.Readers = time.Duration(m.status.Cluster.TimeoutMs)*time.Millisecond, true, fetched.Readers()
	}
	return info
}

// Watch implements source.Source.
func (m *Mount) Watch(topics source.Topics) source.Watcher {
	if m.isCluster() {
		return &fetchWatcher{m, fetched.NewCatalog(topics, batch.NewBudget(m.opts.DecodeBudget))}
	}
	if m.status.Selection && m.mayLackPartitions() {
		return &gapsWatcher{rawWatcher: rawWatcher{m: m, topics: topics}}
	}
	return &rawWatcher{m: m, topics: topics}
}

// Close implements source.Source.
func (m *Mount) Close() (err error) {
	if m.stopWatching != nil {
		m.stopWatching()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.stores {
		err = errors.Join(err, s.Close())
	}
	m.stores = nil
	return errors.Join(err, m.closeWritten())
}

// Sample implements source.Sampler.
func (m *Mount) Sample(context.Context) (*activity.Sample, error) {
	if err := m.checkVersion(); err != nil {
		return nil, err
	}
	var s activity.Sample
	switch err := tree.ReadJSON(m.path(tree.SampleFile), &s); {
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("no store is mounted on %s", m.point)
	case tree.HasEnded(err):
		return nil, fmt.Errorf("the process of the mount on %s has ended", m.point)
	case err != nil:
		return nil, err
	}
	return &s, nil
}

// Newest implements source.Sampler.
func (m *Mount) Newest(_ context.Context, tp naming.TopicPartition) (records []activity.Record, err error) {
	if err = layout.ValidateTopic(tp.Topic); err == nil {
		err = tree.ReadJSON(m.path(tp.String(), tree.NewestFile), &records)
	}
	return records, translate(err, tp.String(), nil)
}

// FindSchema implements schema.OriginFinder.
func (m *Mount) FindSchema(_ context.Context, id schema.ID, tp naming.TopicPartition) (*schema.Schema, error) {
	var file schema.File
	if err := tree.ReadJSON(m.path(tp.String(), schema.Dir, id.String()), &file); err != nil {
		return nil, schema.Unavailable(err)
	}
	if file.Unavailable {
		return nil, schema.Unavailable(errors.New(file.Error))
	}
	if file.Schema == nil {
		return nil, errors.New(file.Error)
	}
	file.Key = file.ForKeys
	file.Schema.Owners = file.Owners
	file.Schema.ForKeys().Owners = file.Owners
	return file.Schema, nil
}

// FindSubject implements schema.OriginFinder.
func (m *Mount) FindSubject(_ context.Context, subject string, tp naming.TopicPartition) (found schema.Lookup, err error) {
	name, ok := tree.Escape(subject + schema.LatestSuffix)
	if !ok {
		return found, errors.New("its name is too long for a mount: give its ID")
	}
	if err = tree.ReadJSON(m.path(tp.String(), schema.Dir, name), &found); err == nil && found.Error != "" {
		err = errors.New(found.Error)
	}
	return found, err
}

// ReadSetAside parses tree.SetAsideFile, which not every mount has.
func (m *Mount) ReadSetAside(entries any) error {
	return tree.ReadJSON(m.path(tree.SetAsideFile), entries)
}

// RunPass implements source.Keeper.
func (m *Mount) RunPass(_ context.Context, command string) error {
	return m.writeWithReason(m.name, command+"\n", 0, tree.ControlFile, nil)
}

// MeasureSizes implements source.Keeper.
func (m *Mount) MeasureSizes(ctx context.Context) (int64, error) {
	var bytes atomic.Int64
	err := timelimit.Abandon(ctx, 0, func() error {
		n, err := tree.ReadNumber(m.path(tree.SizesFile))
		bytes.Store(n)
		return err
	})
	return bytes.Load(), err
}

// IsMount reports whether dir is the root of a klogfs mount, or a partition or a topic there.
func IsMount(dir string) bool {
	if !IsFUSE(dir) {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, tree.StatusFile))
	return err == nil && !logdir.IsLogDir(dir) // a mirror has such a file, too
}

// IsFUSE reports whether dir is in any FUSE mount.
func IsFUSE(dir string) bool {
	mounted, err := system.IsFUSE(dir)
	return err == nil && mounted
}

// MayBeMount is like IsMount, but also true for a mount whose process has ended, or that this user can't access.
func MayBeMount(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, tree.StatusFile))
	return tree.HasEnded(err) || errors.Is(err, os.ErrPermission) && IsFUSE(dir) || IsMount(dir)
}

// Root returns the mount point that a path is in, and the topic that the path belongs to, if any. It returns neither for
// other paths, and for raw/, which is a log directory.
func Root(path string) (point, topic string) {
	path, err := filepath.Abs(path)
	for point = path; err == nil && point != "/" && IsFUSE(point); point = filepath.Dir(point) {
		if info, err := os.Stat(filepath.Join(point, tree.SampleFile)); err == nil && !info.IsDir() { // a group can have any name
			return point, topic
		}
		if filepath.Base(point) == tree.RawDir {
			break
		}
		if filepath.Base(filepath.Dir(point)) == tree.TopicsDir {
			topic = filepath.Base(point)
		} else if tp, err := layout.ParseTopicPartition(filepath.Base(point)); err == nil {
			topic = tp.Topic
		}
	}
	return "", ""
}
