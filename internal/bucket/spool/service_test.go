package spool

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/s3test"
)

// rivals are two single writers that both continue the state 1.
type rivals struct {
	*s3test.Server
	t    *testing.T
	a, b *Spool
}

func newRivals(t *testing.T) *rivals {
	r := &rivals{Server: s3test.Start(t), t: t}
	r.Bucket.IgnoreConditions()
	r.a = r.open()
	commit(t, r.a)
	r.b = r.open()
	must(t, appendTo(r.a, "t-0/0.log", []byte("a")))
	must(t, appendTo(r.b, "t-0/0.log", []byte("b")))
	return r
}

func (r *rivals) open() *Spool {
	store := r.Store(r.t, "")
	service := history.Service{SingleWriter: true, SetWriting: store.SetWriting}
	s, err := Open(r.t.Context(), Options{Store: store, Service: service, Dir: r.t.TempDir(), Limit: 1 << 24})
	must(r.t, err)
	r.t.Cleanup(func() { must(r.t, s.Close()) })
	return s
}

func (r *rivals) commit(s *Spool, want error) {
	r.t.Helper()
	if err := s.Commit(r.t.Context(), s.Snapshot(false)); !errors.Is(err, want) {
		r.t.Errorf("got %v, want %v", err, want)
	}
}

// atSecondState calls a hook for the first upload of the state 2.
func (r *rivals) atSecondState(hook func() s3test.Fault) {
	var done atomic.Bool
	r.SetHook(func(request s3test.Request) s3test.Fault {
		if request.Kind != s3test.Put || request.Key != format.StateKey(2) || done.Swap(true) {
			return s3test.Fault{}
		}
		return hook()
	})
}

func (r *rivals) wantNewest(content string) {
	r.t.Helper()
	checkContents(r.t, "the backup", readSpool(r.t, r.open()), contents{"t-0/0.log": []byte(content)})
}

// If two writers have both promised to be alone, one stops, and the newest state is whole.
func TestTwoSingleWriters(t *testing.T) {
	t.Run("paused", func(t *testing.T) {
		r := newRivals(t)
		r.commit(r.b, nil)
		r.commit(r.b, nil)
		before := r.Bucket.Content(format.StateKey(2))
		r.commit(r.a, ErrOtherWriter)
		if !bytes.Equal(r.Bucket.Content(format.StateKey(2)), before) {
			t.Error("a state was replaced")
		}
		r.commit(r.b, nil)
		r.wantNewest("b")
	})
	t.Run("between attempts", func(t *testing.T) {
		r := newRivals(t)
		r.atSecondState(func() s3test.Fault {
			r.commit(r.b, nil)
			return s3test.Fault{Reset: true}
		})
		r.commit(r.a, ErrOtherWriter)
		r.wantNewest("b")
	})
	t.Run("at once", func(t *testing.T) {
		r := newRivals(t)
		r.atSecondState(func() s3test.Fault {
			r.commit(r.b, nil)
			return s3test.Fault{}
		})
		r.commit(r.a, nil)
		r.commit(r.b, ErrOtherWriter)
		r.wantNewest("a")
	})
	t.Run("late request", func(t *testing.T) {
		r := newRivals(t)
		r.atSecondState(func() s3test.Fault {
			r.commit(r.b, nil)
			r.commit(r.b, nil)
			return s3test.Fault{}
		})
		r.commit(r.a, ErrOtherWriter)
		r.wantNewest("b")
	})
	t.Run("replaced before the answer", func(t *testing.T) {
		r := newRivals(t)
		r.atSecondState(func() s3test.Fault {
			return s3test.Fault{After: func() { r.Bucket.Overwrite(format.StateKey(2), []byte("other")) }}
		})
		r.commit(r.a, ErrOtherWriter)
	})
	t.Run("only a lost answer", func(t *testing.T) {
		r := newRivals(t)
		r.atSecondState(func() s3test.Fault { return s3test.Fault{DropAnswer: true} })
		r.commit(r.a, nil)
		r.commit(r.a, nil)
		r.wantNewest("a")
	})
}

// The promise that there is no Object Lock ends with the first locked state, even if the bucket got its locks later.
func TestNoObjectLock(t *testing.T) {
	store := s3test.NewMemory()
	limited := &s3test.Memory{Bucket: store.Bucket, Address: store.Address}
	limited.Hook = func(_ context.Context, r s3test.Request, do func() error) error {
		if r.Kind == s3test.LockConfig {
			return objects.ErrDenied
		}
		return do()
	}
	opts := Options{Store: limited, Service: history.Service{NoObjectLock: true}, Dir: t.TempDir(), Limit: 1 << 24}
	s, err := Open(t.Context(), opts)
	must(t, err)
	commit(t, s)
	must(t, s.Close())
	wantRefusal := func(through *s3test.Memory) {
		t.Helper()
		opts.Store = through
		if _, err := Open(t.Context(), opts); err == nil || !strings.Contains(err.Error(), "do without --no-object-lock") {
			t.Errorf("got %v", err)
		}
	}
	store.KeepVersions(true)
	wantRefusal(store)
	commit(t, openSpool(t, store, opts.Limit, time.Hour))
	wantRefusal(limited)
}
