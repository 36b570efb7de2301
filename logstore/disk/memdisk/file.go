package memdisk

import (
	"errors"
	"io"
	"io/fs"

	"golang.org/x/sys/unix"

	"klogfs/logstore/disk"
)

// file is an open file.
type file struct {
	d     *Disk
	n     *node
	name  string
	write bool
}

// ReadAt reads what was written, durable or not.
func (f *file) ReadAt(b []byte, off int64) (int, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if off >= int64(len(f.n.data)) {
		return 0, io.EOF
	}
	n := copy(b, f.n.data[off:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// ErrStopped can be returned by the function given to Disk.Fail. It simulates a machine
// that has stopped: the call has no effect, and pending changes are not lost.
var ErrStopped = errors.New("the machine has stopped")

// ErrShort can be returned by the function given to Disk.Fail. It makes a write store only
// a part of its bytes, as when the disk becomes full.
var ErrShort = errors.New("short write")

// WriteAt writes to the file. Sync makes the change durable.
func (f *file) WriteAt(b []byte, off int64) (int, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if !f.write {
		return 0, &fs.PathError{Op: "write", Path: f.name, Err: unix.EBADF}
	}
	err := f.d.beforeOp("WriteAt", f.name)
	if errors.Is(err, ErrShort) {
		b = b[:len(b)/2]
	} else if err != nil {
		return 0, err
	}
	f.n.change(change{off, append([]byte{}, b...)})
	f.n.modified = f.d.now()
	return len(b), err
}

// change applies a change that is not durable yet.
func (n *node) change(c change) {
	n.data = c.apply(n.data)
	n.pending = append(n.pending, c)
}

// apply returns content with the change.
func (c change) apply(content []byte) []byte {
	if c.data == nil {
		return resize(content, c.at)
	}
	if end := c.at + int64(len(c.data)); end > int64(len(content)) {
		content = resize(content, end)
	}
	copy(content[c.at:], c.data)
	return content
}

// resize truncates content, or extends it with zeros.
func resize(content []byte, size int64) []byte {
	if size <= int64(len(content)) {
		return content[:size:size]
	}
	return append(content, make([]byte, size-int64(len(content)))...)
}

// Truncate changes the size of the file.
func (f *file) Truncate(size int64) error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if err := f.d.beforeOp("Truncate", f.name); err != nil {
		return err
	}
	f.n.change(change{at: size})
	f.n.modified = f.d.now()
	return nil
}

// Sync makes the content durable. If it fails, the changes are lost for good, and the next
// Sync succeeds without them. The kernel behaves in the same way.
func (f *file) Sync() error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	err := f.d.beforeOp("Sync", f.name)
	if err == nil {
		for _, c := range f.n.pending {
			f.n.durable = c.apply(f.n.durable)
		}
	}
	if !errors.Is(err, ErrStopped) {
		f.n.pending = nil
	}
	return err
}

// Stat returns information about the file.
func (f *file) Stat() (disk.Info, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	return f.n.info(f.name), nil
}

// NextData returns off, because the files have no holes.
func (f *file) NextData(off int64) (int64, error) { return off, nil }

// Fd returns −1, because there is no descriptor.
func (f *file) Fd() int { return -1 }

// Close does nothing.
func (f *file) Close() error { return nil }
