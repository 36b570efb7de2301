package spool

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/logstore/disk"
)

// model does the same to a spool and to a real directory.
type model struct {
	t     *testing.T
	rand  *rand.Rand
	store *s3test.Memory
	s     *Spool
	dir   string
	// states has what each state must have.
	states map[int64]contents
}

// The history is so short that each sweep deletes all but the newest states.
const modelHistory = time.Millisecond

func TestSpoolIsLikeADirectory(t *testing.T) {
	for seed := range fixture.Size[uint64](1, 4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			m := &model{t: t, rand: fixture.Rand(seed), store: s3test.NewMemory(), dir: t.TempDir(), states: map[int64]contents{}}
			m.store.Hook = func(_ context.Context, r s3test.Request, do func() error) error {
				err := do()
				if r.Kind == s3test.Put && r.Number > 10 && r.Number%97 == 0 && r.Key != "klogfs-backup.txt" {
					return objects.ErrUnavailable
				}
				return err
			}
			m.s = openSpool(t, m.store, 1<<20, modelHistory)
			for range 25 {
				m.round()
			}
		})
	}
}

// round changes files while the spool commits, tidies and sweeps.
func (m *model) round() {
	t := m.t
	want := m.readDir()
	snap := m.s.Snapshot(false)
	var background sync.WaitGroup
	var errs [3]error
	background.Go(func() { errs[0] = m.s.Commit(t.Context(), snap) })
	background.Go(func() { errs[1] = m.s.Tidy(t.Context(), true) })
	if m.rand.IntN(3) == 0 {
		background.Go(func() { errs[2] = maintainNow(t, m.s) })
	}
	for range 60 {
		m.change()
	}
	background.Wait()
	must(t, errors.Join(errs[:]...))
	m.states[m.s.Status().State] = want
	checkContents(t, "the spool", readSpool(t, m.s), m.readDir())
	for _, number := range stateNumbers(m.store) {
		checkContents(t, fmt.Sprint("state ", number), readState(t, m.store, number), m.states[number])
	}
	if m.rand.IntN(6) == 0 {
		m.states[commit(t, m.s)] = m.readDir()
		must(t, appendTo(m.s, "lost-0/1.log", noise(0, 600<<10)))
		must(t, m.s.Close())
		m.s = openSpool(t, m.store, 1<<20, modelHistory)
	}
}

func (m *model) readDir() contents {
	all := contents{}
	root := os.DirFS(m.dir)
	must(m.t, fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			all[name], err = fs.ReadFile(root, name)
		}
		return err
	}))
	return all
}

func (m *model) someDir() string {
	return []string{"a-0", "a-0", "a-0", "b-0", "c-0", "c-0/sub"}[m.rand.IntN(6)]
}

func (m *model) someFile() string {
	if m.rand.IntN(12) == 0 {
		return "root.json"
	}
	return m.someDir() + "/" + []string{"1.log", "1.log", "2.log", "1.index"}[m.rand.IntN(4)]
}

func (m *model) someSize() int {
	return 1 + m.rand.IntN([]int{30, 300, 300, 300, 3000, 3000, 3000, 100 << 10}[m.rand.IntN(8)])
}

func (m *model) change() {
	file, other, dir, otherDir := m.someFile(), m.someFile(), m.someDir(), m.someDir()
	data := noise(m.rand.Uint64(), m.someSize())
	share := m.rand.Float64() * 1.05
	var do func(d disk.FS, root string) error
	switch kind := m.rand.IntN(100); {
	case kind < 75:
		do = edit(file, func(f disk.File, size int64) error { return write(f, data, size) })
	case kind < 78:
		do = edit(file, func(f disk.File, size int64) error { return write(f, data, int64(share*float64(size))) })
	case kind < 82:
		do = edit(file, func(f disk.File, size int64) error { return f.Truncate(int64(share * float64(size))) })
	case kind < 84:
		do = func(d disk.FS, root string) error {
			return d.Rename(filepath.Join(root, file), filepath.Join(root, other))
		}
	case kind < 86:
		do = func(d disk.FS, root string) error {
			return d.Rename(filepath.Join(root, dir), filepath.Join(root, otherDir+"x"))
		}
	case kind < 88:
		do = func(d disk.FS, root string) error {
			return d.Link(filepath.Join(root, file), filepath.Join(root, other))
		}
	case kind < 91:
		do = func(d disk.FS, root string) error { return d.Remove(filepath.Join(root, file)) }
	case kind < 93:
		do = func(d disk.FS, root string) error { return d.Remove(filepath.Join(root, dir)) }
	default:
		do = func(d disk.FS, root string) error { return d.Mkdir(filepath.Join(root, dir)) }
	}
	if got, want := do(m.s, m.s.Dir()), do(disk.OS{}, m.dir); (got == nil) != (want == nil) {
		m.t.Fatalf("the spool returns %v, a directory %v", got, want)
	}
}

func edit(name string, change func(f disk.File, size int64) error) func(disk.FS, string) error {
	return func(d disk.FS, root string) error {
		f, err := d.Create(filepath.Join(root, name))
		if err != nil {
			return err
		}
		info, err := f.Stat()
		if err == nil {
			err = change(f, info.Size)
		}
		return errors.Join(err, f.Close())
	}
}

func write(f disk.File, data []byte, off int64) error {
	_, err := f.WriteAt(data, off)
	return err
}
