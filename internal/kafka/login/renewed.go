package login

import (
	"cmp"
	"log/slog"
	"os"
	"sync"
	"syscall"

	"klogfs/logstore/condition"
)

// Renewed is a value that is built from a File, and again when that has changed or a file that it names. It is safe for
// concurrent use.
type Renewed[T any] struct {
	file  *File
	uses  func(key string) bool
	build func(Properties) (T, error)
	log   *slog.Logger

	mu         sync.Mutex
	value      T
	seen       stamps
	conditions condition.Tracker
}

// NewRenewed builds a value from the keys that it uses. log may be nil.
func NewRenewed[T any](f *File, uses func(key string) bool, build func(Properties) (T, error), log *slog.Logger) (*Renewed[T], error) {
	r := &Renewed[T]{file: f, uses: uses, build: build, log: cmp.Or(log, slog.New(slog.DiscardHandler))}
	return r, r.renew(false)
}

func (r *Renewed[T]) renew(again bool) error {
	r.seen = stamps{renewing: again}
	p, err := r.file.load(r.uses, &r.seen)
	if err != nil {
		return r.file.wrap(err)
	}
	value, err := r.build(p)
	if err == nil {
		r.value = value
	}
	return r.file.wrap(err)
}

// Get returns the value for the files as they are now. While these don't fit together, as between the renewal of a key
// and of its certificate, it returns the last one.
func (r *Renewed[T]) Get() T {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen.changed() {
		r.conditions.Report(r.log, slog.LevelWarn, "can't use the changed client configuration, keeping the old one", r.renew(true))
	}
	return r.value
}

// stamps tells whether some files have changed.
type stamps struct {
	byPath map[string]stamp
	// renewing is set if the files were read before.
	renewing bool
	// hasPipe is set if one of them can be read only once.
	hasPipe bool
}

// stamp is zero for a missing file.
type stamp struct {
	inode   uint64
	size    int64
	changed syscall.Timespec
}

func stampOf(path string) (_ stamp, isPipe bool) {
	info, err := os.Stat(path)
	if err != nil {
		return stamp{}, false
	}
	st := info.Sys().(*syscall.Stat_t)
	return stamp{st.Ino, st.Size, st.Ctim}, !info.Mode().IsRegular() && !info.IsDir()
}

func (s *stamps) add(path string) {
	if s.byPath == nil {
		s.byPath = map[string]stamp{}
	}
	if _, known := s.byPath[path]; !known {
		now, isPipe := stampOf(path)
		s.byPath[path], s.hasPipe = now, s.hasPipe || isPipe
	}
}

func (s *stamps) changed() bool {
	for path, old := range s.byPath {
		if now, _ := stampOf(path); now != old {
			return !s.hasPipe
		}
	}
	return false
}
