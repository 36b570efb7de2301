package writing

import (
	"context"
	"errors"
	"strings"
	"sync"
	"syscall"
	"testing"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/logstore/produce"
	"klogfs/logstore/txn"
)

// fakeMount keeps what is reported, and counts the memory.
type fakeMount struct {
	Mount
	mu       sync.Mutex
	reported []string
	// used is the size of all shares. If isFull is set, none can grow.
	used   int
	isFull bool
}

func (*fakeMount) Errno(err error) syscall.Errno {
	for cause, errno := range map[error]syscall.Errno{
		nil: 0, source.ErrDenied: syscall.EACCES, source.ErrTooFewReplicas: syscall.EAGAIN, context.Canceled: syscall.EINTR,
		produce.ErrTooLarge: syscall.EMSGSIZE, txn.ErrInvalidBatch: syscall.EINVAL, produce.ErrUnconfirmed: syscall.ECANCELED,
	} {
		if errors.Is(err, cause) {
			return errno
		}
	}
	return syscall.EIO
}

func (m *fakeMount) Fail(_, _ string, err error) syscall.Errno { return m.Errno(err) }
func (*fakeMount) Warn(string, int64, string, string)          {}
func (m *fakeMount) NewShare(bool) Share                       { return &fakeShare{of: m} }

func (*fakeMount) UntilEnded(ctx context.Context, f func(context.Context) error) error { return f(ctx) }

func (m *fakeMount) Report(_, _ string, err error, _, _ string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reported = append(m.reported, err.Error())
}

type fakeShare struct {
	of   *fakeMount
	size int
}

func (s *fakeShare) Hold(size int) error {
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	if s.of.isFull && size > s.size {
		return syscall.ENOBUFS
	}
	s.of.used += size - s.size
	s.size = size
	return nil
}

// newFiles returns the Files of a fakeMount.
func newFiles(writeBehind bool) *Files {
	return New(&fakeMount{}, Options{WriteBehind: writeBehind, Releases: new(kernel.Releases)})
}

func (h *handle) fakeMount() *fakeMount { return h.all.mount.(*fakeMount) }

// open opens a file like a process that klogfs can't see.
func open(t *testing.T, all *Files, to source.Target, newWriter func() source.Writer, flags uint32) Handle {
	t.Helper()
	h, errno := all.Open(t.Context(), Node{To: to, NewWriter: newWriter}, syscall.O_WRONLY|flags)
	if errno != 0 {
		t.Fatal(errno)
	}
	return h
}

// fakeTarget is a partition that is also a writer of whole lines.
type fakeTarget struct {
	source.Target
	mu      sync.Mutex
	records []string
}

func (*fakeTarget) Name() string                       { return "t-0" }
func (*fakeTarget) Deleted() bool                      { return false }
func (*fakeTarget) Sync() error                        { return nil }
func (*fakeTarget) Pending() bool                      { return false }
func (*fakeTarget) FlushContext(context.Context) error { return nil }

func (p *fakeTarget) WriteContext(_ context.Context, b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records = append(p.records, strings.Fields(string(b))...)
	return len(b), nil
}
