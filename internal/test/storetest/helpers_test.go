package storetest

import (
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/clean"
	"klogfs/logstore/view"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// mustOpen opens a store that the caller must close. By default, its disk is a faultDisk.
func mustOpen(t testing.TB, dir string, opts logstore.Options) *logstore.Store {
	t.Helper()
	if opts.Disk == nil {
		opts.Disk = new(faultDisk)
	}
	s, err := logstore.Open([]string{dir}, teststore.WithoutTimers(opts))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// openStore is like mustOpen, but the store is closed when the test ends. Until then it stays in
// memory, so tests that open thousands of stores must use mustOpen.
func openStore(t testing.TB, dir string, opts logstore.Options) *logstore.Store {
	t.Helper()
	s := mustOpen(t, dir, opts)
	t.Cleanup(func() { teststore.Close(t, s) })
	return s
}

// readUntil reads a view from a position to its end or to an error. It returns the position there.
func readUntil(r *view.Reader, pos int64, size int) (int64, error) {
	for {
		b, err := r.Read(pos, size)
		if err != nil {
			return pos, err
		}
		n := len(b.B)
		b.Release()
		if n == 0 {
			return pos, nil
		}
		pos += int64(n)
	}
}

func valueAt(p *logstore.Partition, offset int64) (string, error) {
	l, err := p.Locate(offset)
	if err != nil {
		return "", err
	}
	b, err := l.ReadValue(nil)
	return string(b), err
}

// compact cleans all records.
func compact(t testing.TB, p *logstore.Partition) clean.Result {
	t.Helper()
	teststore.Roll(t, p)
	did, err := p.Compact(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return did
}

func bases(p *logstore.Partition) []int64 {
	var all []int64
	for _, s := range p.Views.Log.Segments() {
		all = append(all, s.Base)
	}
	return all
}

// clock is a clock that a test sets.
type clock struct{ ms int64 }

func (c *clock) now() time.Time { return time.UnixMilli(c.ms) }
