package s3_test

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/s3test"
)

// TestStores runs the contract of objects.Store on the client with both servers, and on the store that unit tests use instead.
func TestStores(t *testing.T) {
	for _, locks := range []bool{false, true} {
		t.Run(fmt.Sprint("memory/locks=", locks), func(t *testing.T) {
			m := s3test.NewMemory()
			if locks {
				m.KeepVersions(true)
			}
			testStore(t, m, locks)
		})
		t.Run(fmt.Sprint("go/locks=", locks), func(t *testing.T) {
			server := s3test.Start(t)
			if locks {
				server.Bucket.KeepVersions(true)
			}
			server.Bucket.Overwrite("a b+ü/prod2/a/1", []byte("of a neighbor"))
			testStore(t, server.Store(t, "a b+ü/prod"), locks)
		})
	}
	t.Run("minio", func(t *testing.T) {
		m := s3test.StartMinIO(t)
		testStore(t, m.Store(t, "a b+ü/prod"), false)
		testStore(t, m.StoreOf(t, "s3://"+s3test.LockedBucket, m.Writer), true)
	})
}

func testStore(t *testing.T, store objects.Store, locks bool) {
	ctx := t.Context()
	if got, err := store.Locks(ctx); got != locks || err != nil {
		t.Fatalf("Locks: got %v, %v", got, err)
	}
	until := time.Now().Add(time.Hour)
	for _, key := range []string{"a/2", "a/1", "a/3", "b/1"} {
		must(t, store.Create(ctx, key, []byte("0123456789"), until))
	}
	wantError(t, store.Create(ctx, "a/1", []byte("other"), until), objects.ErrExists)
	testRanges(t, store)
	testOneWinner(t, store)
	if got := describe(t, store.List(ctx, "a/", 2)); !slices.Equal(got, []string{"a/1 10", "a/2 10", "a/3 10"}) {
		t.Errorf("List: got %q", got)
	}

	must(t, store.Delete(ctx, []string{"a/1", "a/2", "a/missing"}))
	_, err := store.Read(ctx, "a/1", "", 0, objects.Whole)
	wantError(t, err, objects.ErrNotFound)
	must(t, store.Create(ctx, "a/2", []byte("new"), time.Time{}))
	want := []string{"a/2 3", "a/3 10"}
	if got := describe(t, store.List(ctx, "a/", 1000)); !slices.Equal(got, want) {
		t.Errorf("List: got %q, want %q", got, want)
	}
	if locks {
		want = slices.Concat([]string{"a/1 10 hidden", "a/2 10 hidden"}, want)
	}
	if got := describe(t, store.Versions(ctx, "a/")); !slices.Equal(got, want) {
		t.Errorf("Versions: got %q, want %q", got, want)
	}
	for info, err := range store.Versions(ctx, "a/") {
		must(t, err)
		content, err := store.Read(ctx, info.Key, info.Version, 0, objects.Whole)
		if err != nil || int64(len(content)) != info.Size {
			t.Errorf("read %+v: got %q, %v", info, content, err)
		}
		if locks {
			must(t, store.Lock(ctx, info.Key, info.Version, until.Add(time.Hour)))
			must(t, store.Lock(ctx, info.Key, info.Version, until))
		}
	}
}

func testRanges(t *testing.T, store objects.Store) {
	for _, c := range []struct {
		position, n int64
		want        string
	}{{0, objects.Whole, "0123456789"}, {7, objects.Whole, "789"}, {0, 1, "0"}, {3, 4, "3456"}, {8, 5, "89"}, {10, 5, ""}, {20, 5, ""}} {
		got, err := store.Read(t.Context(), "a/1", "", c.position, c.n)
		if string(got) != c.want || err != nil {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func testOneWinner(t *testing.T, store objects.Store) {
	var writers sync.WaitGroup
	var winners atomic.Int32
	for range 8 {
		writers.Go(func() {
			err := store.Create(t.Context(), "race", []byte("mine"), time.Time{})
			if err == nil {
				winners.Add(1)
			} else if !errors.Is(err, objects.ErrExists) {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	if winners.Load() != 1 {
		t.Errorf("%d writers have created the same object", winners.Load())
	}
}

// The versions of a key keep their order across pages, and long lists are deleted in several requests.
func TestManyObjects(t *testing.T) {
	server := s3test.Start(t)
	server.Bucket.KeepVersions(false)
	var keys, want []string
	for i := range 1100 {
		keys = append(keys, fmt.Sprintf("%04d", i))
		for size := range 3 {
			server.Bucket.Overwrite("p/"+keys[i], make([]byte, size))
			want = append(want, fmt.Sprint(keys[i], " ", size, " hidden"))
		}
	}
	store := server.Store(t, "p")
	if got := describe(t, store.List(t.Context(), "", 5000)); len(got) != len(keys) {
		t.Errorf("got %d objects, want %d", len(got), len(keys))
	}
	must(t, store.Delete(t.Context(), keys))
	server.Bucket.Remove("p/0000") // moves the ends of the pages into the keys
	if got := describe(t, store.Versions(t.Context(), "")); !slices.Equal(got, want) {
		t.Errorf("got %d versions, want %d in order", len(got), len(want))
	}
	if counts := server.Counts(); counts.Requests != 2+2+5 {
		t.Errorf("got %+v", counts)
	}
}

func describe(t *testing.T, infos iter.Seq2[objects.Info, error]) (lines []string) {
	t.Helper()
	for info, err := range infos {
		must(t, err)
		line := fmt.Sprint(info.Key, " ", info.Size)
		if info.Hidden {
			line += " hidden"
		}
		if info.Stored.IsZero() {
			t.Errorf("%s has no time", info.Key)
		}
		lines = append(lines, line)
	}
	return lines
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}
