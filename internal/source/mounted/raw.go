package mounted

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/status"
	"klogfs/internal/source/tree"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// rawWatcher watches a mount of log directories. It opens raw/ as a log directory.
type rawWatcher struct {
	m      *Mount
	topics source.Topics
	local  source.Watcher // nil before the first call
}

// Logs implements source.Watcher.
func (w *rawWatcher) Logs(ctx context.Context) ([]source.State, error) {
	if m := w.m; w.local == nil {
		store, err := m.openRaw(w.topics.Has)
		if err != nil {
			return nil, err
		}
		m.mu.Lock()
		m.stores, w.local = append(m.stores, store), store.Watch(w.topics)
		m.mu.Unlock()
	}
	return w.local.Logs(ctx)
}

// openRaw opens some topics of the log directories behind the mount.
func (m *Mount) openRaw(has func(topic string) bool) (*local.Store, error) {
	dirs, opts := []string{m.path(tree.RawDir)}, m.opts.Options
	opts.ReadOnly, opts.MustExist, opts.Background, opts.Topics = true, true, false, has
	opts.AcceptLoss = opts.AcceptLoss || m.status.AcceptLoss
	switch {
	case m.status.Selection:
		opts.Disk = selectionDisk{raw: dirs[0]}
		opts.HasWriter = HasWriter
	case !m.opts.Follow && canBypass(dirs[0], m.status.LogDirs):
		dirs = m.status.LogDirs
	default:
		opts.Disk = RawDisk{}
		opts.HasWriter = HasWriter
	}
	return local.Open(dirs, opts)
}

// canBypass reports whether the log directories of a mount can be read directly, which is several times as fast as
// reading raw/. The user must own them or be root. They must also have the mount's meta.properties, because in another
// container their paths may lead to another store.
func canBypass(raw string, dirs []string) bool {
	for _, dir := range dirs {
		var info syscall.Stat_t
		if user := os.Geteuid(); syscall.Stat(dir, &info) != nil || user != 0 && user != int(info.Uid) {
			return false
		}
	}
	shown, err := layout.ReadFile(disk.OS{}, filepath.Join(raw, layout.MetaPropertiesFile))
	if err != nil || len(dirs) == 0 {
		return false
	}
	own, err := layout.ReadFile(disk.OS{}, filepath.Join(dirs[0], layout.MetaPropertiesFile))
	return err == nil && bytes.Equal(own, shown)
}

// HasWriter implements logstore.Options.HasWriter for a directory that may be raw/ of a mount, which shows no lock.
func HasWriter(dir string) bool {
	point := filepath.Join(dir, "..")
	if !IsMount(point) {
		return status.HasWriter(disk.OS{}, dir)
	}
	var st tree.Status
	err := tree.ReadJSON(filepath.Join(point, tree.StatusFile), &st)
	return err != nil || !st.Stopped
}

// RawDisk is the disk for a store in raw/ of a mount. A store lists a directory again when its modification time changes,
// but that of a mount's directories never does. So a follower would miss new partitions and segments.
type RawDisk struct{ disk.OS }

// Stat gives directories a time that changes every few seconds. Most changes are noticed sooner: a new topic of a
// klogfs store changes its marker file, and a roll changes the inode number of the old segment.
func (d RawDisk) Stat(name string) (disk.Info, error) {
	const period = 3 * time.Second
	info, err := d.OS.Stat(name)
	if info.Kind == disk.KindDir {
		info.ModTime = time.Now().Truncate(period).Add(-period) // a store distrusts a recent time, and lists again and again
	}
	return info, err
}
