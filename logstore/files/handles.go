// Package files implements a cache of open files, so that a store with many segments needs few file
// descriptors.
package files

import (
	"container/list"
	"errors"
	"fmt"
	"io/fs"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
)

// Cache keeps recently used files open, up to a limit. It never closes a file in use. If all files
// are in use, it opens more than the limit.
type Cache struct {
	disk disk.FS

	mu    locks.Mutex[locks.HandleCacheMu]
	limit int
	idle  *list.List // of *Handle with an open file that is not in use, least recently used first
	open  int        // number of open files
}

// Handle opens one file through the cache. A segment, for example, keeps a handle for its log.
type Handle struct {
	cache *Cache
	path  string
	write bool
	// WasReplaced reports whether a file differs from the one that was listed before: a broker's
	// cleaner replaces files with others of the same name. If it is nil, any file with the path
	// is accepted.
	WasReplaced func(disk.Info) bool

	// opening is held while the file is opened or renamed. Only users of this file wait for it.
	opening locks.Mutex[locks.HandleOpening]

	// The fields below are guarded by cache.mu.

	file    disk.File     // nil while the file is closed
	users   int           // number of calls of Acquire without Release
	elem    *list.Element // in cache.idle, nil while the file is closed or in use
	retired error         // set once the file must not be opened again
}

// NewCache returns a cache that keeps up to limit files open.
func NewCache(d disk.FS, limit int) *Cache {
	return &Cache{disk: d, limit: limit, idle: list.New()}
}

// Handle returns a new handle for the file with the path. If write is set, the file is opened for
// reading and writing.
func (c *Cache) Handle(path string, write bool) *Handle {
	return &Handle{cache: c, path: path, write: write}
}

// Acquire returns the open file. It stays open until Release was called as often as Acquire.
func (h *Handle) Acquire() (disk.File, error) {
	if f, err := h.acquireOpen(); f != nil || err != nil {
		return f, err
	}
	h.opening.Lock()
	defer h.opening.Unlock()
	if f, err := h.acquireOpen(); f != nil || err != nil {
		return f, err
	}
	f, err := h.openFile()
	if err != nil {
		if _, retired := h.acquireOpen(); retired != nil {
			err = retired // the file was deleted meanwhile
		}
		return nil, err
	}
	h.cache.mu.Lock()
	if retired := h.retired; retired != nil { // f may be another file that got the name
		h.cache.mu.Unlock()
		return nil, errors.Join(retired, f.Close())
	}
	h.file, h.users = f, 1
	h.cache.open++
	evicted := h.cache.evict()
	h.cache.mu.Unlock()
	closeAll(evicted)
	return f, nil
}

// Rename renames the file. The handle then opens it by the new path.
func (h *Handle) Rename(path string) error {
	h.opening.Lock()
	defer h.opening.Unlock()
	if err := h.cache.disk.Rename(h.path, path); err != nil {
		return err
	}
	h.path = path
	return nil
}

// openFile opens the file. If WasReplaced is set, it returns ErrDeleted if the file was deleted or
// replaced.
func (h *Handle) openFile() (disk.File, error) {
	if h.write {
		return h.cache.disk.Edit(h.path)
	}
	f, err := h.cache.disk.Open(h.path)
	if h.WasReplaced == nil {
		return f, err
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %w", layout.ErrDeleted, err)
	}
	if err != nil {
		return nil, err
	}
	if err := h.verifyListed(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// verifyListed returns ErrDeleted if an open file isn't the one that was listed before. It compares
// the open file and then its path, and one match is enough: some file systems return different
// inode numbers for them.
func (h *Handle) verifyListed(f disk.File) error {
	opened, err := f.Stat()
	if err != nil || !h.WasReplaced(opened) {
		return err
	}
	named, err := h.cache.disk.Stat(h.path)
	if err != nil || h.WasReplaced(named) {
		return fmt.Errorf("%s was replaced: %w", h.path, errors.Join(layout.ErrDeleted, err))
	}
	return nil
}

// acquireOpen counts one more user of the file and returns it, or nil if the file is closed. If the
// handle was retired, it returns the cause.
func (h *Handle) acquireOpen() (disk.File, error) {
	h.cache.mu.Lock()
	defer h.cache.mu.Unlock()
	if h.retired != nil {
		return nil, h.retired
	}
	if h.file == nil {
		return nil, nil
	}
	if h.elem != nil {
		h.cache.idle.Remove(h.elem)
		h.elem = nil
	}
	h.users++
	return h.file, nil
}

// Release ends a use of the file that Acquire began.
func (h *Handle) Release() {
	h.cache.mu.Lock()
	h.users--
	var evicted []disk.File
	if h.users == 0 {
		h.elem = h.cache.idle.PushBack(h)
		if h.retired != nil {
			evicted = append(evicted, h.cache.removeIdle(h))
		} else {
			evicted = h.cache.evict()
		}
	}
	h.cache.mu.Unlock()
	closeAll(evicted)
}

// Retire closes the file as soon as it is no longer in use. From now on, Acquire returns cause.
func (h *Handle) Retire(cause error) error {
	h.cache.mu.Lock()
	h.retired = cause
	var f disk.File
	if h.elem != nil {
		f = h.cache.removeIdle(h)
	}
	h.cache.mu.Unlock()
	if f == nil {
		return nil
	}
	return f.Close()
}

// IsRetired reports whether Retire was called.
func (h *Handle) IsRetired() bool {
	h.cache.mu.Lock()
	defer h.cache.mu.Unlock()
	return h.retired != nil
}

// Close closes all files that are not in use. The others, and files that are opened later, are closed
// as soon as nobody uses them.
func (c *Cache) Close() {
	c.mu.Lock()
	c.limit = 0
	evicted := c.evict()
	c.mu.Unlock()
	closeAll(evicted)
}

// Deleted returns the paths of open files that are not in use, and that another process has deleted or replaced.
// Their disk space isn't freed until their handles are retired. Only handles with WasReplaced are checked.
func (c *Cache) Deleted() []string {
	var paths []string
	for _, h := range c.idleHandles() {
		if h.WasReplaced == nil {
			continue
		}
		h.opening.Lock()
		path := h.path
		h.opening.Unlock()
		if info, err := c.disk.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && h.WasReplaced(info) {
			paths = append(paths, path)
		}
	}
	return paths
}

func (c *Cache) idleHandles() []*Handle {
	c.mu.Lock()
	defer c.mu.Unlock()
	var handles []*Handle
	for e := c.idle.Front(); e != nil; e = e.Next() {
		handles = append(handles, e.Value.(*Handle))
	}
	return handles
}

// evict removes unused files from the cache until it is within its limit. The caller must hold mu,
// and close the files after unlocking it.
func (c *Cache) evict() []disk.File {
	var files []disk.File
	for c.open > c.limit && c.idle.Len() > 0 {
		files = append(files, c.removeIdle(c.idle.Front().Value.(*Handle)))
	}
	return files
}

// removeIdle removes the file of an idle handle from the cache and returns it. The caller must hold
// mu.
func (c *Cache) removeIdle(h *Handle) disk.File {
	f := h.file
	c.idle.Remove(h.elem)
	h.file, h.elem = nil, nil
	c.open--
	return f
}

// closeAll closes files that were removed from the cache. It ignores errors: all writes have
// reached the page cache, and a sync reports its own errors.
func closeAll(files []disk.File) {
	for _, f := range files {
		_ = f.Close()
	}
}

// Sync syncs the file of a handle. It does nothing if the file was deleted.
func Sync(h *Handle) error {
	f, err := h.Acquire()
	if errors.Is(err, layout.ErrDeleted) {
		return nil
	}
	if err != nil {
		return err
	}
	defer h.Release()
	return f.Sync()
}

// Trim truncates the file of a handle to size, if it is longer.
func Trim(h *Handle, size int64) error {
	f, err := h.Acquire()
	if err != nil {
		return err
	}
	defer h.Release()
	info, err := f.Stat()
	if err != nil || info.Size <= size {
		return err
	}
	return f.Truncate(size)
}
