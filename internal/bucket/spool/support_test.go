package spool

import (
	"bytes"
	"io"
	"maps"
	"path"
	"slices"
	"testing"
	"time"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/logstore/layout"
)

// contents has the content of files by their paths from the root.
type contents map[string][]byte

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openSpool(t *testing.T, store *s3test.Memory, limit int64, keep time.Duration) *Spool {
	t.Helper()
	s, err := Open(t.Context(), Options{Store: store, Dir: t.TempDir(), Limit: limit, History: &keep})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

func commit(t *testing.T, s *Spool) int64 {
	t.Helper()
	must(t, s.Commit(t.Context(), s.Snapshot(false)))
	return s.Status().State
}

// noise returns bytes that don't compress.
func noise(seed uint64, size int) []byte {
	r := fixture.Rand(seed)
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

func appendTo(s *Spool, name string, data []byte) error {
	name = path.Join(s.Dir(), name)
	if err := s.Mkdir(path.Dir(name)); err != nil {
		return err
	}
	f, err := s.Create(name)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		_, err = f.WriteAt(data, info.Size)
	}
	if err != nil {
		return err
	}
	return f.Close()
}

// readState returns the files of a state, as a new process finds them.
func readState(t *testing.T, store *s3test.Memory, number int64) contents {
	t.Helper()
	state, err := history.Read(t.Context(), store, format.Codec{}, number)
	must(t, err)
	r := blocks.NewReader(store, format.Codec{}, blocks.Options{})
	defer func() { must(t, r.Close()) }()
	files := maps.Clone(state.Files)
	for _, sh := range state.Shards {
		listing, err := r.Listing(t.Context(), sh.Layers)
		must(t, err)
		maps.Copy(files, listing)
	}
	all := contents{}
	for name, f := range files {
		if f.Dir {
			continue
		}
		all[name] = make([]byte, f.Size())
		if n, err := r.ReadAt(t.Context(), f, all[name], 0); n < len(all[name]) || err != nil && err != io.EOF { //nolint:errorlint // as io.ReaderAt says
			t.Fatalf("state %d, %s: %v", number, name, err)
		}
	}
	return all
}

func readSpool(t *testing.T, s *Spool) contents {
	t.Helper()
	var names []string
	s.mu.Lock()
	s.root.walk("", func(name string, n *node) {
		if !n.isDir() {
			names = append(names, name)
		}
	})
	s.mu.Unlock()
	all := contents{}
	for _, name := range names {
		var err error
		all[name], err = layout.ReadFile(s, path.Join(s.Dir(), name))
		must(t, err)
	}
	return all
}

func checkContents(t *testing.T, what string, got, want contents) {
	t.Helper()
	gotNames, wantNames := slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want))
	if !slices.Equal(gotNames, wantNames) {
		t.Fatalf("%s has the files %q, want %q", what, gotNames, wantNames)
	}
	for name := range want {
		if !bytes.Equal(got[name], want[name]) {
			t.Fatalf("%s: %s has %d bytes that differ from the %d wanted", what, name, len(got[name]), len(want[name]))
		}
	}
}

func stateNumbers(store *s3test.Memory) (numbers []int64) {
	for _, key := range store.Keys() {
		if number, ok := format.ParseStateKey(key); ok {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// maintainNow runs Maintain as if a day had passed.
func maintainNow(t *testing.T, s *Spool) error {
	t.Helper()
	s.mu.Lock()
	s.next.Swept = time.Time{}
	s.mu.Unlock()
	s.failed = failedTry{}
	return s.Maintain(t.Context())
}
