package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
	"klogfs/internal/source"
)

// leastSendfile is the size from which on sendfile(2) is cheaper than copying.
const leastSendfile = 16 << 10

var buffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// sendFetched sends the response to a fetch.
func (c *conn) sendFetched(r *fetchResponse) error {
	if len(r.files) == 0 {
		return c.write(r.b)
	}
	buffer := buffers.Get().(*[64 << 10]byte)
	defer buffers.Put(buffer)
	s, done := sender{conn: c, pending: buffer[:0]}, 0
	for _, f := range r.files {
		s.add(r.b[done:f.at])
		if system.CanSendFile && c.TLS == nil && f.Size >= leastSendfile {
			s.sendfile(f.FileRange)
		} else {
			s.copy(f.FileRange)
		}
		done = f.at
	}
	s.add(r.b[done:])
	s.flush()
	s.cork(false)
	return s.err
}

// A sender gathers the small parts of a response. After an error, its methods do nothing.
type sender struct {
	*conn
	pending []byte
	corked  bool
	err     error
}

func (s *sender) flush() {
	if s.err == nil {
		s.err = s.write(s.pending)
	}
	s.pending = s.pending[:0]
}

// room adds up to n bytes to pending, and returns them for the caller to fill.
func (s *sender) room(n int64) []byte {
	if len(s.pending) == cap(s.pending) {
		s.flush()
	}
	from := len(s.pending)
	s.pending = s.pending[:min(int64(from)+n, int64(cap(s.pending)))]
	return s.pending[from:]
}

func (s *sender) add(b []byte) {
	for len(b) > 0 && s.err == nil {
		b = b[copy(s.room(int64(len(b))), b):]
	}
}

func (s *sender) copy(f source.FileRange) {
	for end := f.Pos + f.Size; f.Pos < end && s.err == nil; {
		b := s.room(end - f.Pos)
		if err := f.Segment.ReadFull(b, f.Pos); err != nil {
			s.err = fmt.Errorf("%w: %w", errSegment, err)
		}
		f.Pos += int64(len(b))
	}
}

// cork keeps the kernel from sending a header in a packet of its own, which would wake the client for nothing.
func (s *sender) cork(on bool) {
	if on == s.corked {
		return
	}
	s.corked = on
	_ = s.control(func(fd int) { system.Cork(fd, on) }) // the next write reports a closed socket
}

// sendfile lets the kernel move batches from the page cache to the socket.
func (s *sender) sendfile(f source.FileRange) {
	s.cork(true)
	if s.flush(); s.err != nil {
		return
	}
	failed := f.Segment.WithFd(func(file int) (failed error) {
		for end := f.Pos + f.Size; f.Pos < end && failed == nil && s.err == nil; {
			from := f.Pos
			failed = s.sendPart(file, &f.Pos, min(end, f.Pos+mostAtOnce))
			s.counted.sent.Add(f.Pos - from)
		}
		return failed
	})
	if errors.Is(failed, errors.ErrUnsupported) { // the file has no descriptor, or the kernel can't send from it
		s.copy(f)
	} else if failed != nil {
		s.err = fmt.Errorf("%w: %w", errSegment, failed)
	}
}

// sendPart sends the bytes of a file up to a position, and moves pos. It returns an error of the file, and keeps one of the socket.
func (s *sender) sendPart(file int, pos *int64, end int64) (failed error) {
	raw, err := s.tcp.SyscallConn()
	if err == nil {
		err = s.tcp.SetWriteDeadline(time.Now().Add(s.stallTime()))
	}
	if s.err = err; err != nil {
		return nil
	}
	err = raw.Write(func(socket uintptr) (done bool) {
		for *pos < end && failed == nil && s.err == nil {
			switch n, err := system.SendFile(int(socket), file, pos, int(end-*pos)); {
			case errors.Is(err, unix.EAGAIN):
				return false
			case errors.Is(err, unix.EINTR):
			case errors.Is(err, unix.EPIPE), errors.Is(err, unix.ECONNRESET), errors.Is(err, unix.ETIMEDOUT):
				s.err = err
			case err != nil:
				failed = err
			case n == 0:
				failed = io.ErrUnexpectedEOF // the log was truncated
			}
		}
		return true
	})
	s.err = cmp.Or(s.err, timeoutAs(err, errStalled))
	return failed
}
