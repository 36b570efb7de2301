package spool

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// file is an open file.
type file struct {
	s        *Spool
	n        *node
	name     string
	writable bool
	// closed is guarded by Spool.mu.
	closed bool
}

// newFile opens a node. The caller must hold mu.
func (s *Spool) newFile(name string, n *node, writable bool) (disk.File, error) {
	if n.isDir() && writable {
		return nil, pathError("open", name, syscall.EISDIR)
	}
	n.handles++
	return &file{s: s, n: n, name: name, writable: writable}, nil
}

// ReadAt waits while the bucket is unavailable.
func (f *file) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, pathError("read", f.name, syscall.EINVAL)
	}
	done := 0
	for done < len(p) {
		n, err := f.locate(p[done:], off+int64(done))()
		done += n
		switch {
		case errors.Is(err, os.ErrClosed) && f.s.alive.Err() == nil: // the batch was uploaded meanwhile
		case err != nil:
			return done, pathError("read", f.name, err)
		case n == 0:
			return done, io.EOF
		}
	}
	return done, nil
}

// locate returns a function that reads some bytes at a position into p, or none at the end of the file.
func (f *file) locate(p []byte, off int64) (read func() (int, error)) {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	n := f.n
	end := n.tailStart()
	if off >= end {
		tail := n.tail[min(off, n.size)-end:]
		return func() (int, error) { return copy(p, tail), nil }
	}
	for _, part := range slices.Backward(n.parts) {
		if start := end - part.size; off >= start {
			at := part.run.find(off - start)
			p = p[:min(int64(len(p)), at.size, end-off)]
			return func() (int, error) { return part.run.batch.file.ReadAt(p, at.position) }
		}
		end -= part.size
	}
	stored := &format.File{Inode: n.inode, Pieces: n.pieces}
	return func() (int, error) { return f.s.readStored(stored, p[:min(int64(len(p)), end-off)], off) }
}

func (s *Spool) readStored(f *format.File, p []byte, off int64) (n int, err error) {
	isTemporary := func(err error) bool { return errors.Is(err, objects.ErrUnavailable) }
	err = s.repeat(s.waiting, isTemporary, func() error {
		n, err = s.reader.ReadAt(s.waiting, f, p, off)
		return err
	})
	return n, err
}

// WriteAt is made for appends and small files. Elsewhere, it writes the rest of the file again.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	if !f.writable || off < 0 {
		return 0, pathError("write", f.name, syscall.EBADF)
	}
	if len(p) == 0 {
		return 0, nil
	}
	data := p
	size := f.size()
	if after := size - off - int64(len(p)); after > 0 {
		data = slices.Concat(p, make([]byte, after))
		if _, err := f.ReadAt(data[len(p):], size-after); err != nil {
			return 0, err
		}
	}
	if off > size {
		if err := f.Truncate(off); err != nil {
			return 0, err
		}
	}
	if err := f.replaceFrom(off, data); err != nil {
		return 0, pathError("write", f.name, err)
	}
	return len(p), nil
}

// replaceFrom replaces the content from a position on. After an error, the file is unchanged.
func (f *file) replaceFrom(off int64, data []byte) error {
	s, n := f.s, f.n
	s.mu.Lock()
	keptTail := n.tail[:max(off-n.tailStart(), 0)]
	limit := n.inline
	if off > 0 && limit == inlineFile {
		limit = inlineTail
	}
	if len(keptTail)+len(data) <= limit {
		defer s.mu.Unlock()
		if off < n.size {
			n.shorten(off)
		}
		n.tail = append(n.tail, data...)
		s.grow(n, len(data))
		return nil
	}
	s.mu.Unlock()
	if len(keptTail) > 0 {
		data = slices.Concat(keptTail, data)
	}
	// The cleaner leaves room for the fetched records.
	isUrgent := !strings.HasSuffix(f.name, layout.SuffixCleaned)
	return s.write(data, isUrgent, func(b *batch, at span) {
		n.shorten(off - int64(len(keptTail)))
		b.append(n, at)
		s.grow(n, len(data))
	})
}

// grow notes that bytes were added to a file. The caller must hold mu.
func (s *Spool) grow(n *node, bytes int) {
	n.size += int64(bytes)
	n.modified = time.Now()
	s.touch(n)
}

// Truncate implements disk.File.
func (f *file) Truncate(size int64) error {
	if !f.writable || size < 0 {
		return pathError("truncate", f.name, syscall.EINVAL)
	}
	for end := f.size(); end < size; end = f.size() {
		if err := f.replaceFrom(end, make([]byte, min(size-end, blockSize))); err != nil {
			return pathError("truncate", f.name, err)
		}
	}
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	if size < f.n.size {
		f.n.shorten(size)
		f.s.grow(f.n, 0)
	}
	return nil
}

func (f *file) size() int64 {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	return f.n.size
}

// Stat implements disk.File.
func (f *file) Stat() (disk.Info, error) {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	return f.n.info(path.Base(f.name)), nil
}

// Close implements disk.File.
func (f *file) Close() error {
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	if f.closed {
		return pathError("close", f.name, fs.ErrClosed)
	}
	f.closed = true
	f.n.handles--
	return nil
}

// Sync does nothing: only Commit makes anything durable.
func (*file) Sync() error { return nil }

// NextData implements disk.File. There are no holes.
func (*file) NextData(off int64) (int64, error) { return off, nil }

// Fd implements disk.File.
func (*file) Fd() int { return -1 }
