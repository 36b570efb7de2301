package fs

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"klogfs/fs/internal/caller"

	gofs "github.com/hanwen/go-fuse/v2/fs"
)

// writeHandles holds all files that are open for writing, and the order in which they were opened
// and written. Files are identified by their StableAttr, because a name that is looked up twice
// at the same time can have two nodes.
type writeHandles struct {
	mu    sync.Mutex
	count int
	files map[gofs.StableAttr]*writtenFile
}

type writtenFile struct {
	id   gofs.StableAttr
	open map[*writeHandle]bool
	// wrote is when each process wrote last.
	wrote map[caller.ID]int
	// node is the identity of the node that lookups share.
	node gofs.StableAttr
	// hadSeveral is set once the file was open twice at the same time.
	hadSeveral atomic.Bool
	// storing is held from reading a key's value until the next one is stored.
	storing sync.Mutex
}

// add adds an open file.
func (w *writeHandles) add(h *writeHandle, id gofs.StableAttr) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.files == nil {
		w.files = map[gofs.StableAttr]*writtenFile{}
	}
	f := w.files[id]
	if f == nil {
		f = &writtenFile{id: id, node: id, open: map[*writeHandle]bool{}, wrote: map[caller.ID]int{}}
		w.files[id] = f
	} else {
		f.hadSeveral.Store(true)
	}
	f.open[h] = true
	w.count++
	h.file, h.openedAt = f, w.count
}

func (w *writeHandles) remove(h *writeHandle) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f := h.file
	delete(f.open, h)
	if len(f.open) == 0 && w.files[f.id] == f {
		delete(w.files, f.id)
	}
	for o := range f.open {
		if o.by.Process == h.by.Process {
			return
		}
	}
	delete(f.wrote, h.by.Process) // so that the map doesn't grow while others keep the file open
}

// unlink discards the unfinished records of a deleted file. It reports whether there was an open
// file. When it returns, records that were being appended are in the log.
func (w *writeHandles) unlink(id gofs.StableAttr) bool {
	w.mu.Lock()
	var open []*writeHandle
	if f := w.files[id]; f != nil {
		open = slices.Collect(maps.Keys(f.open))
		delete(w.files, id) // a new file with this name is another file
	}
	w.mu.Unlock()
	for _, h := range open {
		h.mu.Lock()
		h.unlinked = true
		h.mu.Unlock()
	}
	return len(open) > 0
}

// isOpen reports whether a file is open for writing.
func (w *writeHandles) isOpen(file gofs.StableAttr) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.files[file] != nil
}

// all returns the handles of all files.
func (w *writeHandles) all() (handles []*writeHandle) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.files {
		handles = slices.AppendSeq(handles, maps.Keys(f.open))
	}
	return handles
}

// noteWrite records the time of a write.
func (w *writeHandles) noteWrite(h *writeHandle) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count++
	h.file.wrote[h.by.Process] = w.count
}

// rewritten reports whether the process of a handle wrote to the file after it had opened the
// handle.
func (w *writeHandles) rewritten(h *writeHandle) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return h.by.Process != 0 && h.file.wrote[h.by.Process] > h.openedAt
}
