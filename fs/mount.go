package fs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/fs/internal/writing"
	"klogfs/internal/base/location"
	"klogfs/internal/base/lru"
	"klogfs/internal/base/system"
	"klogfs/internal/search/topictext"
	"klogfs/internal/source"
	"klogfs/internal/source/recent"
)

// ErrNoFUSE is returned if the machine has no FUSE device, or this user can't open it.
var ErrNoFUSE = errors.New("FUSE is not available")

// Options configure a mount. The zero value is a good default.
type Options struct {
	// StartsChild lets the mount start this program again, to make inotify events. See IsChild.
	StartsChild bool
	// AllowOther lets other users access the mount. The kernel checks modes and owners.
	AllowOther bool
	// AllowDelete lets writers delete topics, partitions, records, keys and committed offsets, also by a setting.
	AllowDelete bool
	// ExactSizes gives every program the exact size of a view, however long measuring takes.
	ExactSizes bool
	// EstimateFor has the names of more programs that get an estimated size at once, as ls and tail do. "all" stands for
	// all programs, and "none" removes those that klogfs knows.
	EstimateFor []string
	// WriteBehind lets a write(2) of lines return before they are stored. Then close(2) and fsync(2) wait for them, and
	// return their errors. It is for a cluster, where each write would take a round trip.
	WriteBehind bool
	// Grace, if not nil, is how much the timestamps of a partition may be out of order. Then a range of times ends at the partition's
	// first record that is so long after the range. Otherwise it is searched up to the end of the log.
	Grace *time.Duration
	// ListLimit is how many of the newest offsets the directory offset lists, 0 for all.
	ListLimit int
	// UID and GID own all files.
	UID, GID uint32
	// Umask is removed from all modes.
	Umask uint32
	// Schemas, if not nil, are shown in the directory schema of each partition.
	Schemas SchemaFinder
	// Extra are options for the kernel, from KernelOptions.
	Extra []string
	// Debug logs every request.
	Debug bool
	// Log receives messages for operators. nil discards them.
	Log *slog.Logger
}

// Mount is a mounted store.
type Mount struct {
	store    source.Store
	can      *source.Abilities
	info     source.Info
	recent   *recent.Reader
	opts     Options
	log      *slog.Logger
	point    string
	inProc   caller.Mount
	started  time.Time
	server   *fuse.Server
	root     *rootNode
	kernel   *kernel.FS
	writing  *writing.Files
	events   events
	releases kernel.Releases
	removed  removals
	nodes    versions
	// isBucket is set if the log directory is in a bucket.
	isBucket bool
	// isHandedOver is set if another process has made the mount.
	isHandedOver bool
	// measuring, lastOpened and openViews are for the attributes of views.
	measuring  measuring
	lastOpened lastOpened
	openViews  openViews
	// estimates and changes are by the paths of files.
	estimates lru.Cache[string, int64]
	changes   lru.Cache[string, lastChange]
	// topicTexts is nil if the store can't show whole topics.
	topicTexts *topictext.Texts
	// justMeasured has a *topictext.Text for a viewBy.
	justMeasured sync.Map
	// foundKeys has a *foundKey for a thread whose lookup the kernel is about to repeat.
	foundKeys sync.Map
	// hasPassthrough is set if the kernel offers passthrough, and this process may use it.
	hasPassthrough bool
	// noPassthrough holds the log directories whose files the kernel can't read without klogfs,
	// because of their file system.
	noPassthrough map[string]bool
	registry      *prometheus.Registry
	traffic       traffic
	metrics       metricsFile
	errors        errorsFile
	memory        openMemory
	lastXattrs    lastXattrs
	// stopWatching makes the store stop reporting changes of topics.
	stopWatching func()
}

// New mounts a store. When it returns without an error, the mount can be used. The caller must
// close the store after Wait. Outside Linux, the error matches errors.ErrUnsupported.
// The mount makes no inotify events: they need a second process, which only the klogfs command starts.
// Without it, Linux can also put zeros into sendfile(2) of a view that grows, as in other FUSE file systems. read(2) is safe.
func New(store source.Store, mountPoint string, opts Options) (*Mount, error) {
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	point, err := CheckMountPoint(mountPoint, store.LogDirs())
	if err != nil {
		return nil, err
	}
	if err := os.Mkdir(point, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("create mount point: %w", err)
	}
	m := &Mount{store: store, opts: opts, log: opts.Log, point: point, started: time.Now(), noPassthrough: map[string]bool{}, removed: removals{log: opts.Log}}
	m.isHandedOver = IsHandedOver(point)
	if m.isHandedOver {
		m.opts.StartsChild = false
		caller.HideAll()
	}
	m.estimates = lru.NewShared[string, int64](mostEstimates)
	m.changes = lru.NewShared[string, lastChange](mostChanges)
	m.can = store.Abilities()
	m.info = m.store.Info()
	m.isBucket = slices.ContainsFunc(store.LogDirs(), location.IsBucket)
	m.recent = recent.NewReader(store)
	m.writing = m.newWriting()
	for _, dir := range store.LogDirs() {
		m.noPassthrough[dir] = m.isBucket || system.IsStacked(dir) // the kernel can't read files there without klogfs
	}
	m.root = &rootNode{dirNode{node: node{m: m}}}
	raw := gofs.NewNodeFS(m.root, &gofs.Options{
		NullPermissions: true, UID: opts.UID, GID: opts.GID,
	})
	m.kernel = kernel.New(raw, m.root.EmbeddedInode(), kernel.Options{
		IsCluster: m.info.Slow(), IsBucket: m.isBucket, Panicked: m.panicked, Log: m.log,
	})
	m.measuring.limits = diskLimits
	if m.isRemote() {
		m.measuring.limits = networkLimits
	}
	m.topicTexts = m.newTopicTexts()
	m.registry = newRegistry(m.can.Metrics, m.kernel.Metrics.Collect)
	m.metrics.registry = m.registry
	addFusermountToPath()
	noEvents, err := m.mountServer()
	if err != nil {
		return nil, m.mountError(err)
	}
	m.stopWatching = func() {}
	if m.can.AfterTopicChange != nil {
		m.stopWatching = m.can.AfterTopicChange(m.kernel.Nodes.Expire)
	}
	mounted, err := mountedAt(point)
	if mounted != nil {
		m.inProc = caller.Mount{ID: mounted.ID, Device: mounted.Minor}
	}
	m.startEvents(noEvents)
	m.hasPassthrough = m.server.KernelSettings().Flags64()&fuse.CAP_PASSTHROUGH != 0 && os.Geteuid() == 0 && mountsItself()
	// The mount exists already. Don't call WaitMount: it opens a file in the mount, and a
	// process that is killed while it waits for its own answer never ends.
	go m.server.Serve()
	return m, err
}

// isRemote reports whether records must be downloaded.
func (m *Mount) isRemote() bool { return m.info.Slow() || m.isBucket }

// mayWrite reports whether the caller may write to writable files. It decides like the kernel, by
// owner, group and umask.
func (m *Mount) mayWrite(ctx context.Context) bool {
	user, ok := fuse.FromContext(ctx)
	mode := writable &^ m.opts.Umask
	switch {
	case !m.opts.AllowOther || ok && user.Uid == 0:
		return true
	case ok && user.Uid == m.opts.UID:
		return mode&0o200 != 0
	case ok && inGroup(user, m.opts.GID):
		return mode&0o020 != 0
	}
	return mode&0o002 != 0
}

// capHandleKillPrivV2 is a flag of FUSE's protocol, which go-fuse defines only for Linux.
const capHandleKillPrivV2 = 1 << 28

// checksPermissions reports whether the kernel asks for the mode of each file that it opens.
func (o *Options) checksPermissions() bool {
	return o.AllowOther || slices.Contains(o.Extra, "default_permissions")
}

func (m *Mount) mountOptions() *fuse.MountOptions {
	options := slices.Clone(m.opts.Extra)
	if m.opts.AllowOther {
		options = append(options, "default_permissions")
	}
	if !m.store.Writable() {
		options = append(options, "ro")
	}
	return &fuse.MountOptions{
		AllowOther: m.opts.AllowOther, Options: options, Name: "klogfs",
		// FsName is shown by df and mount.
		FsName:   m.store.Name(),
		MaxWrite: optimalIO, MaxBackground: 64, DirectMount: !m.isHandedOver, PanicHandler: m.panicked,
		Debug: m.opts.Debug, Logger: slog.NewLogLogger(m.log.Handler(), slog.LevelInfo),
		// Listing a directory with millions of entries must not look up each one.
		DisableReadDirPlus:   true,
		IgnoreSecurityLabels: true,
		// The kernel would keep locks by node, and the files that produce have several.
		EnableLocks: m.store.Writable(),
		// DIRECT_IO_ALLOW_MMAP allows mmap of growing files. Without HANDLE_KILLPRIV_V2 the
		// kernel requests a security attribute at every write, although no file is setuid.
		// With ATOMIC_O_TRUNC, Open gets the flag O_TRUNC.
		ExtraCapabilities: fuse.CAP_DIRECT_IO_ALLOW_MMAP | capHandleKillPrivV2 | fuse.CAP_ATOMIC_O_TRUNC,
	}
}

// panicked logs a panic in a request. The request fails with EIO, and the mount continues to
// work.
func (m *Mount) panicked(cause any) fuse.Status {
	m.log.Error("request failed: bug in klogfs", slog.Any("cause", cause), slog.String("stack", string(debug.Stack())))
	return fuse.EIO
}

// passthrough reports whether the kernel can read the sealed segments in a log directory
// without klogfs.
func (m *Mount) passthrough(logDir string) bool { return m.hasPassthrough && !m.noPassthrough[logDir] }

// Wait returns when the mount has ended.
func (m *Mount) Wait() {
	m.server.Wait()
	m.stopWatching()
	m.events.close()
	mounted, err := mountedAt(m.point)
	m.writing.FinishLate(err != nil || mounted != nil && mounted.Minor == m.inProc.Device) // an aborted mount stays in the tree
	m.writing.FinishBehind()
	m.removed.flush()
}

// Point returns the path of the mount point.
func (m *Mount) Point() string { return m.point }

// Detach removes the mount from the tree immediately, unless that was done before. The mount ends
// when its last file is closed. Detach returns when the lines that were written behind are stored.
func (m *Mount) Detach() error {
	m.events.close()
	defer m.writing.FinishBehind()
	defer func() { _ = m.awaitClosed(context.Background(), kernel.AllTopics) }() // only the context can fail it
	if mounted, err := mountedAt(m.point); err != nil || mounted == nil || mounted.Minor != m.inProc.Device {
		return err
	}
	defer m.removed.flush() // Wait may not return before the process exits
	return Detach(m.point)
}

// Unmount unmounts the klogfs mount at a path, whichever process serves it. With force, it
// succeeds even while files are open.
func Unmount(path string, force bool) error {
	if err := system.CheckMount(); err != nil {
		return err
	}
	point, err := canonical(path)
	if err != nil {
		return err
	}
	mounted, err := mountedAt(point)
	if err != nil {
		return err
	}
	if mounted == nil {
		return fmt.Errorf("%s is not a klogfs mount, see /proc/self/mounts", path)
	}
	if user := mountedBy(mounted); os.Geteuid() != 0 && user != strconv.Itoa(os.Geteuid()) {
		return fmt.Errorf("%s was mounted by the user with ID %s: only that user and root can unmount it: %w", path, user, unix.EPERM)
	}
	if force {
		return Detach(point)
	}
	err = system.Unmount(point)
	if errors.Is(err, unix.EPERM) {
		err = fusermount("-u", point)
	}
	if err != nil {
		return fmt.Errorf("unmount %s: %w", path, err)
	}
	return nil
}

// Detach removes a mount from the tree, even while files are open.
func Detach(point string) error {
	err := system.Detach(point)
	if errors.Is(err, unix.EPERM) {
		return fusermount("-uz", point)
	}
	return err
}

func checkFUSE() error {
	f, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	switch {
	case err == nil:
		return f.Close()
	case errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENODEV):
		return fmt.Errorf("%w: /dev/fuse is missing: load the kernel module (modprobe fuse), or give the container the device", ErrNoFUSE)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w: permission denied opening /dev/fuse: its mode should be 0666; a container needs the device and CAP_SYS_ADMIN", ErrNoFUSE)
	}
	return fmt.Errorf("%w: %w", ErrNoFUSE, err)
}
