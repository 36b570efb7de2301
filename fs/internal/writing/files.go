package writing

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/internal/source/admission"
)

// Files has all files of a mount that are open for writing, and the order in which they were opened and written.
type Files struct {
	// Writers have just written to a file, and Guests have just opened the file of another user.
	Writers, Guests Writers

	mount  Mount
	opts   Options
	topics *admission.Topics
	shown  caller.Events[toldSize]
	// inheritedNothing saves most searches of hasTwin: a process inherits files only when it starts.
	inheritedNothing caller.Events[nodeOpener]

	// clock counts the opens, and the stored values of keys.
	clock atomic.Int64

	mu    sync.Mutex
	files map[gofs.StableAttr]*file
}

// A file is open at least once. Files.mu guards open and node.
type file struct {
	id   gofs.StableAttr
	open map[*handle]bool
	// storedAt is Files.clock when a value was last stored, if the file is that of a key.
	storedAt atomic.Int64
	// node is the identity of the node that lookups share.
	node gofs.StableAttr
	// hadSeveral is set once the file was open twice at the same time.
	hadSeveral atomic.Bool
	// storing is held from reading a key's value until the next one is stored.
	storing sync.Mutex
}

// New returns the Files of a mount.
func New(mount Mount, opts Options) *Files {
	topics := &admission.Topics{Records: opts.Recent, Partitioner: opts.Partitioner, Advice: advice}
	return &Files{mount: mount, opts: opts, topics: topics, files: map[gofs.StableAttr]*file{}}
}

// Open opens a file with the flags of open(2). It returns ESTALE if the kernel must look up the name again.
func (all *Files) Open(ctx context.Context, n Node, flags uint32) (Handle, syscall.Errno) {
	if errno := all.awaitClosed(ctx, n.topic(), kernel.ReleaseWait); errno != 0 {
		return nil, errno
	}
	h := all.newHandle(ctx, n, flags)
	switch w := h.w.(type) {
	case *keyWriter:
		h.route()
		h.kind = newKey(h, w, flags)
	case source.ValueWriter: // a blob has no key, and takes any bytes
		h.kind = newBlob(h, w, flags)
	default:
		h.kind = newLines(h, flags)
	}
	all.Writers.Add(ctx, n.File.Ino) // the file looks empty again
	all.add(h)
	h.by.SharesNode = h.hasTwin()
	if h.by.SharesNode && !kernel.Of(ctx).IsRetry {
		all.leaveNode(h.file)
		all.remove(h)
		return nil, syscall.ESTALE
	}
	return h.kind, 0
}

func (all *Files) add(h *handle) {
	all.mu.Lock()
	defer all.mu.Unlock()
	id := h.node.File
	f := all.files[id]
	if f == nil {
		f = &file{id: id, node: id, open: map[*handle]bool{}}
		all.files[id] = f
	} else {
		f.hadSeveral.Store(true)
	}
	f.open[h] = true
	h.file = f
	h.openedAt = all.clock.Add(1)
}

func (all *Files) remove(h *handle) {
	all.mu.Lock()
	defer all.mu.Unlock()
	f := h.file
	delete(f.open, h)
	if len(f.open) == 0 && all.files[f.id] == f {
		delete(all.files, f.id)
	}
}

// Unlink discards the unfinished values of a key that is about to be deleted. It reports whether there was an open
// file. When it returns, records that were being appended are in the log.
func (all *Files) Unlink(ctx context.Context, id gofs.StableAttr) bool {
	all.mu.Lock()
	var open []*handle
	if f := all.files[id]; f != nil {
		open = slices.Collect(maps.Keys(f.open))
		delete(all.files, id) // a new file with this name is another file
	}
	all.mu.Unlock()
	for _, h := range open {
		h.mu.Lock()
		h.unlinked = true
		if h.by.Mode == syscall.O_RDWR {
			_ = h.w.(*keyWriter).take(ctx) // the open file can still read it, unless it is damaged
		}
		h.mu.Unlock()
	}
	return len(open) > 0
}

// IsOpen reports whether a file is open for writing.
func (all *Files) IsOpen(id gofs.StableAttr) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.files[id] != nil
}

// handles returns the handles of all files.
func (all *Files) handles() (handles []*handle) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, f := range all.files {
		handles = slices.AppendSeq(handles, maps.Keys(f.open))
	}
	return handles
}

// handlesOf returns those handles of a file that match.
func (all *Files) handlesOf(id gofs.StableAttr, matches func(*handle) bool) []*handle {
	all.mu.Lock()
	defer all.mu.Unlock()
	if f := all.files[id]; f != nil {
		return f.handles(matches)
	}
	return nil
}

// others returns those other handles of a handle's file that match.
func (h *handle) others(matches func(*handle) bool) []*handle {
	h.all.mu.Lock()
	defer h.all.mu.Unlock()
	return h.file.handles(func(o *handle) bool { return o != h && matches(o) })
}

func (f *file) handles(matches func(*handle) bool) (handles []*handle) {
	for h := range f.open {
		if matches(h) {
			handles = append(handles, h)
		}
	}
	return handles
}
