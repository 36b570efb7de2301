package spool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/logstore/layout"
)

func TestLargeFileGoesThroughSmallSpoolOnce(t *testing.T) {
	const limit, size = 1 << 20, 20 << 20
	store := s3test.NewMemory()
	s := openSpool(t, store, limit, DefaultHistory)
	data := noise(1, size)
	for some := range slices.Chunk(data, 100<<10) {
		must(t, appendTo(s, "t-0/0.log", some))
		must(t, s.Tidy(t.Context(), false))
		if used := s.Status().Used; used > limit {
			t.Fatalf("the spool has %d bytes", used)
		}
	}
	number := commit(t, s)
	if c := store.Counts(); c.Uploaded > size+size/100 || c.Downloaded > 0 {
		t.Errorf("%+v for %d bytes", c, size)
	}
	if pieces := s.piecesOf(s.root.find("t-0/0.log")); !pieces[0].Table || len(pieces) > foldCount+8 {
		t.Errorf("the file has %d pieces", len(pieces))
	}
	checkContents(t, "the state", readState(t, store, number), contents{"t-0/0.log": data})

	f, err := s.Edit(s.Dir() + "/t-0/0.log")
	must(t, err)
	must(t, errors.Join(f.Truncate(3<<20+5), write(f, []byte("end"), 3<<20+5), f.Close()))
	checkContents(t, "the state that is cut within a table", readState(t, store, commit(t, s)), contents{"t-0/0.log": append(data[:3<<20+5], "end"...)})
}

func TestLongRunGetsItsOwnObject(t *testing.T) {
	store := s3test.NewMemory()
	s := openSpool(t, store, 1<<30, DefaultHistory)
	want := contents{"a-0/0.log": noise(1, 100), "b-0/0.log": noise(2, ownObject+1), "c-0/0.log": noise(3, smallPiece)}
	for name, data := range want {
		must(t, appendTo(s, name, data))
	}
	checkContents(t, "the state", readState(t, store, commit(t, s)), want)
	objectOf := func(name string) string { return s.piecesOf(s.root.find(name))[0].Block.Object }
	if a := objectOf("a-0/0.log"); a != objectOf("c-0/0.log") || a == objectOf("b-0/0.log") {
		t.Errorf("the objects are %s, %s and %s", a, objectOf("b-0/0.log"), objectOf("c-0/0.log"))
	}
}

func TestManyQuietFilesNeedFewRequestsAndPieces(t *testing.T) {
	const files, commits = 300, 70
	store := s3test.NewMemory()
	s := openSpool(t, store, 1<<30, DefaultHistory)
	want := contents{}
	for i := range commits {
		for p := range files {
			name := fmt.Sprintf("t-%03d/0.log", p)
			line := fmt.Appendf(nil, "record %3d of partition %3d\n", i, p)
			want[name] = append(want[name], line...)
			must(t, appendTo(s, name, line))
		}
		commit(t, s)
		must(t, s.Tidy(t.Context(), true))
	}
	if c := store.Counts(); c.Requests > 5*commits {
		t.Errorf("%+v for %d commits", c, commits)
	}
	if n := len(s.piecesOf(s.root.find("t-007/0.log"))); n > 2*mergeCount {
		t.Errorf("a file has %d pieces", n)
	}
	checkContents(t, "the state", readState(t, store, commit(t, s)), want)

	before, err := history.Newest(t.Context(), store, format.Codec{})
	must(t, err)
	for p := range files / 2 {
		must(t, layout.RemoveAll(s, fmt.Sprintf("%s/t-%03d", s.Dir(), p)))
		delete(want, fmt.Sprintf("t-%03d/0.log", p))
	}
	checkContents(t, "the state with fewer files", readState(t, store, commit(t, s)), want)
	after, err := history.Newest(t.Context(), store, format.Codec{})
	must(t, err)
	if len(before.Shards) != 5 || len(after.Shards) != 3 || !slices.Equal(before.Shards[4].Layers, after.Shards[2].Layers) {
		t.Errorf("%d shards have become %d, or an unchanged one was written again", len(before.Shards), len(after.Shards))
	}
}

func TestOutageFillsTheSpool(t *testing.T) {
	const limit = 256 << 10
	var down atomic.Bool
	store := s3test.NewMemory()
	store.Hook = func(_ context.Context, _ s3test.Request, do func() error) error {
		if down.Load() {
			return objects.ErrUnavailable
		}
		return do()
	}
	s := openSpool(t, store, limit, DefaultHistory)
	down.Store(true)
	must(t, appendTo(s, "t-0/first", []byte("first")))
	first := s.Snapshot(false)
	ctx, cancel := context.WithCancel(t.Context())
	failed := make(chan error)
	go func() { failed <- s.Commit(ctx, first) }()
	fixture.Eventually(t, func() bool { return s.Status().Err != nil })
	cancel()
	if err := <-failed; !errors.Is(err, context.Canceled) || !errors.Is(err, objects.ErrUnavailable) {
		t.Errorf("the commit returns %v", err)
	}

	data := noise(1, 4*limit)
	go func() {
		var err error
		for some := range slices.Chunk(data, 10<<10) {
			err = errors.Join(err, appendTo(s, "t-0/0.log", some))
		}
		failed <- err
	}()
	fixture.Eventually(t, func() bool { return s.Status().Full })
	if status := s.Status(); status.Used > limit || status.Used < limit-10<<10 || status.State != 0 {
		t.Errorf("%+v", status)
	}
	down.Store(false)
	must(t, <-failed)
	checkContents(t, "the second state", readState(t, store, commit(t, s)), contents{"t-0/first": []byte("first"), "t-0/0.log": data})
	checkContents(t, "the first state", readState(t, store, 1), contents{"t-0/first": []byte("first")})
	must(t, s.Status().Err)
}

func TestSecondWriterStops(t *testing.T) {
	for name, commits := range map[string]int{"the number is taken": 1, "the number has expired": 3} {
		t.Run(name, func(t *testing.T) {
			store := s3test.NewMemory()
			winner := openSpool(t, store, 1<<20, 0)
			commit(t, winner)
			loser := openSpool(t, store, 1<<20, 0)
			must(t, errors.Join(appendTo(winner, "t-0/0.log", []byte("winner")), appendTo(loser, "t-0/0.log", []byte("loser"))))
			for range commits {
				commit(t, winner)
			}
			store.Advance(time.Second)
			must(t, maintainNow(t, winner))
			if err := loser.Commit(t.Context(), loser.Snapshot(false)); !errors.Is(err, ErrOtherWriter) {
				t.Errorf("the commit returns %v", err)
			}
			if _, err := loser.Reserve(t.Context(), 1); !errors.Is(err, ErrOtherWriter) {
				t.Errorf("Reserve returns %v", err)
			}
			checkContents(t, "the newest state", readState(t, store, commit(t, winner)), contents{"t-0/0.log": []byte("winner")})
		})
	}
}

func TestWriterNoticesDeletedObjects(t *testing.T) {
	store := s3test.NewMemory()
	s := openSpool(t, store, 1<<20, DefaultHistory)
	must(t, appendTo(s, "t-0/0.log", []byte("record")))
	commit(t, s)
	store.Remove(s.piecesOf(s.root.find("t-0/0.log"))[0].Block.Object)
	if err := maintainNow(t, s); !errors.Is(err, format.ErrDamaged) {
		t.Errorf("without an object, Maintain returns %v", err)
	}
	store.ResetCounts()
	if err := s.Maintain(t.Context()); !errors.Is(err, format.ErrDamaged) || store.Counts().Requests > 0 {
		t.Errorf("at once again, Maintain returns %v after %+v", err, store.Counts())
	}
	commit(t, s)
	store.Remove(store.Keys()...)
	next := openSpool(t, store, 1<<20, DefaultHistory)
	commit(t, next)
	if err := s.Commit(t.Context(), s.Snapshot(false)); !errors.Is(err, format.ErrDamaged) {
		t.Errorf("in a new backup, the old writer's Commit returns %v", err)
	}
	commit(t, next)
}

func TestLastStateStaysIfOthersWereDeleted(t *testing.T) {
	store := s3test.NewMemory()
	s := openSpool(t, store, 1<<20, DefaultHistory)
	must(t, appendTo(s, "t-0/0.log", []byte("record")))
	store.Remove(format.StateKey(commit(t, s)))
	if err := s.Commit(t.Context(), s.Snapshot(false)); !errors.Is(err, format.ErrDamaged) {
		t.Errorf("Commit returns %v", err)
	}
	checkContents(t, "the last state", readState(t, store, 2), contents{"t-0/0.log": []byte("record")})
}

func TestBackupWithoutStatesIsNotBegunAgain(t *testing.T) {
	store := s3test.NewMemory()
	s := openSpool(t, store, 1<<20, DefaultHistory)
	must(t, appendTo(s, "t-0/0.log", []byte("record")))
	store.Remove(format.StateKey(commit(t, s)))
	if _, err := Open(t.Context(), Options{Store: store, Dir: t.TempDir(), Limit: 1 << 20}); !errors.Is(err, format.ErrDamaged) {
		t.Errorf("Open returns %v", err)
	}
}

// zstd stores noise as it is, so it can be found in the objects.
func TestDeletedBytesLeaveSharedObjects(t *testing.T) {
	store := s3test.NewMemory()
	s := openSpool(t, store, 1<<20, DefaultHistory)
	store.Advance(-100 * day) // the earlier clock counts
	secret, kept := noise(1, 64), noise(2, 20<<10)
	must(t, errors.Join(appendTo(s, "a-0/0.log", secret), appendTo(s, "b-0/0.log", kept)))
	commit(t, s)
	must(t, s.Remove(s.Dir()+"/a-0/0.log"))
	days := 0
	for ; slices.ContainsFunc(store.Keys(), func(key string) bool { return bytes.Contains(store.Content(key), secret) }) && days < 30; days++ {
		commit(t, s)
		must(t, maintainNow(t, s))
		commit(t, s)
		store.Advance(day + time.Minute)
	}
	if days < 8 || days > 2*7+3 {
		t.Errorf("the bytes have stayed for %d days", days)
	}
	for _, number := range stateNumbers(store) {
		checkContents(t, fmt.Sprint("state ", number), readState(t, store, number), contents{"b-0/0.log": kept})
	}
}

func TestLocksAreRenewed(t *testing.T) {
	store := s3test.NewMemory()
	store.KeepVersions(true)
	s := openSpool(t, store, 1<<20, day)
	must(t, appendTo(s, "t-0/0.log", []byte("record")))
	commit(t, s)
	checkLocks := func(least time.Duration) {
		t.Helper()
		for _, key := range store.Keys() {
			if until := store.LockedUntil(key); strings.HasPrefix(key, format.DataPrefix) && time.Until(until) < least {
				t.Errorf("%s is locked until %v", key, until)
			}
		}
	}
	checkLocks(3 * day)

	longer := openSpool(t, store, 1<<20, 10*day)
	must(t, longer.Maintain(t.Context()))
	checkLocks(21 * day)
	commit(t, longer)
	store.ResetCounts()
	must(t, longer.Maintain(t.Context()))
	if c := store.Counts(); c.Requests > 0 {
		t.Errorf("%+v when nothing is due", c)
	}
}
