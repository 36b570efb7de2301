package dump

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// readSize is the number of bytes to read at a time.
const readSize = 1 << 20

// reader reads a file at any position and buffers the following bytes.
type reader struct {
	f    *os.File
	size int64

	buf   []byte
	bufAt int64
}

// open opens another file and keeps the buffer.
func (r *reader) open(name string) error {
	f, size, err := openRegular(name)
	if err != nil {
		return err
	}
	*r = reader{f: f, size: size, buf: r.buf[:0]}
	return nil
}

// openRegular opens a file and returns its size. If it is not a regular file, it returns
// ErrUnknownFile. It never waits for the writer of a FIFO.
func openRegular(name string) (*os.File, int64, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%w: %s is not a regular file", ErrUnknownFile, name)
	}
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}

// readRegular reads a whole index or snapshot.
func readRegular(name string) ([]byte, error) {
	const limit = 256 << 20
	f, size, err := openRegular(name)
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, errors.Join(fmt.Errorf("%s has %d bytes, and an index or a snapshot may have 256 MiB: it is damaged, or another kind of file", name, size), f.Close())
	}
	b, err := io.ReadAll(io.LimitReader(f, limit))
	return b, errors.Join(err, f.Close())
}

func (r *reader) close() error { return r.f.Close() }

// view returns n bytes at a position. They are valid until the next call of view. If the
// file ends before that, view returns io.ErrUnexpectedEOF.
func (r *reader) view(at int64, n int) ([]byte, error) {
	from := at - r.bufAt
	if from >= 0 && from+int64(n) <= int64(len(r.buf)) {
		return r.buf[from : from+int64(n)], nil
	}
	if at < 0 || int64(n) > r.size-at {
		return nil, io.ErrUnexpectedEOF
	}
	want := int(min(int64(max(n, readSize)), r.size-at))
	have := 0
	if cap(r.buf) < want {
		r.buf = make([]byte, want)
	} else if from >= 0 && from < int64(len(r.buf)) {
		have = copy(r.buf[:cap(r.buf)], r.buf[from:])
	}
	r.buf, r.bufAt = r.buf[:want], at
	read, err := r.f.ReadAt(r.buf[have:], at+int64(have))
	r.buf = r.buf[:have+read]
	if len(r.buf) >= n {
		return r.buf[:n], nil
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return nil, err
}
