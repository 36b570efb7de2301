package fs

import "klogfs/fs/internal/kernel"

// The cat of uutils reads with splice(2), and that of busybox with sendfile(2). If the first call fails, both go on with read(2).
// klogfs makes it fail where it would go wrong:
//
//   - Some kernels, such as 6.18, serve these calls from the page cache. They stop at the file's size, and never ask for the end.
//   - Others, such as 6.1 and 6.12, send ordinary reads. But one that waits keeps the pipe's reader from getting earlier text.

// refusesPages reports whether a read at a position must fail, so that cat uses read(2). Other programs may be using mmap(2).
//
// Some versions of cat can't go on after they have got pages from the cache. So after the start of the text, cat is refused only
// if it would go wrong, and the cache has nothing.
func (h *viewHandle) refusesPages(r *kernel.Request, off int64) bool {
	if !r.FillsPages {
		return false
	}
	needsEnd := !h.n.isExact.Load()
	if (off == 0 || needsEnd && !h.n.hasPages.Load()) && r.Thread().Program().IsCat() {
		return true
	}
	h.n.hasPages.Store(true)
	return false
}

// followSize is the size of a follow file. With 0, splice(2) would end at once, without a request that could be refused.
const followSize = 4096

// refusesSplice reports whether a read of a follow file must fail, so that the program uses read(2).
func (h *followHandle) refusesSplice(r *kernel.Request) bool {
	if r.FillsPages {
		return true
	}
	if h.wasRead.Load() {
		return false
	}
	splices := r.Thread().Splices()
	h.wasRead.Store(!splices)
	return splices
}
