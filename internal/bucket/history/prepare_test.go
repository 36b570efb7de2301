package history_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/s3test"
)

func TestPrepareRefuses(t *testing.T) {
	key := newKey(t)
	encrypted := func(then format.Codec) func(*backup) {
		return func(b *backup) {
			b.codec = newCodec(b.t, key)
			b.live(1)
			b.codec = then
		}
	}
	versioned := func(attack func(*backup)) func(*backup) {
		return func(b *backup) {
			b.KeepVersions(true)
			b.live(3)
			attack(b)
		}
	}
	for name, c := range map[string]struct {
		setUp func(*backup)
		kind  error
		text  string
	}{
		"other files":      {func(b *backup) { b.Overwrite("photos/1.jpg", []byte("x")) }, nil, `other files, such as "photos/1.jpg"`},
		"file after data":  {func(b *backup) { b.upload("x"); b.Overwrite("z", nil) }, nil, `other files, such as "z"`},
		"clock behind":     {func(b *backup) { b.Advance(6 * time.Minute) }, nil, "is 6m0s behind"},
		"clock ahead":      {func(b *backup) { b.Advance(-time.Hour) }, nil, "is 1h0m0s ahead of"},
		"no key":           {encrypted(format.Codec{}), format.ErrNoKey, "s3://backups/backup"},
		"wrong key":        {encrypted(newCodec(t, newKey(t))), format.ErrWrongKey, ""},
		"other recipients": {encrypted(newCodec(t, key, newKey(t).Recipient().String())), nil, "is encrypted to " + key.Recipient().String()[:62] + "..., not to"},
		"needless key":     {func(b *backup) { b.live(1); b.codec = newCodec(b.t, key) }, format.ErrNotEncrypted, ""},
		"states deleted": {func(b *backup) {
			b.live(3)
			b.Remove(format.StateKey(1), format.StateKey(2), format.StateKey(3))
		}, format.ErrDamaged, "data, but no states"},
		"all hidden":         {versioned(func(b *backup) { b.Remove(b.Keys()...) }), format.ErrDamaged, "--as-of"},
		"newest hidden":      {versioned(func(b *backup) { b.Remove(format.StateKey(3)) }), format.ErrDamaged, "deleted or overwritten"},
		"newest overwritten": {versioned(func(b *backup) { b.forge(3) }), format.ErrDamaged, "deleted or overwritten"},
		"last number":        {versioned(func(b *backup) { b.forge(format.LastNumber) }), format.ErrDamaged, "has added"},
		"no conditions":      {func(b *backup) { b.IgnoreConditions() }, nil, "ignores conditional writes"},
		"may not ask for locks": {func(b *backup) {
			b.Hook = func(_ context.Context, r s3test.Request, do func() error) error {
				if r.Kind == s3test.LockConfig {
					return objects.ErrDenied
				}
				return do()
			}
		}, objects.ErrDenied, ""},
	} {
		withBackup(t, name, func(t *testing.T, b *backup) {
			c.setUp(b)
			before := b.Keys()
			_, _, err := history.Prepare(t.Context(), b, b.codec, history.Service{})
			wantError(t, err, c.kind, c.text)
			if after := b.Keys(); !slices.Equal(before, after) {
				t.Errorf("the keys were %q, and are %q", before, after)
			}
		})
	}
}

func TestPrepare(t *testing.T) {
	const roundTrip = time.Second
	for name, c := range map[string]struct {
		setUp      func(*backup)
		newest     int64
		roundTrips time.Duration
	}{
		"empty":            {func(*backup) {}, 0, 3},
		"folders":          {func(b *backup) { b.Overwrite("", nil); b.Overwrite("states/", nil) }, 0, 4},
		"killed first run": {func(b *backup) { b.upload("x"); b.Overwrite(format.NewDataKey(2), nil) }, 0, 4},
		"backup": {func(b *backup) {
			b.live(2)
			b.Overwrite(format.MarkerKey, []byte(format.Marker))
			b.Overwrite("note", nil)
		}, 2, 3},
	} {
		withBackup(t, name, func(t *testing.T, b *backup) {
			b.KeepVersions(true)
			c.setUp(b)
			b.Hook = func(_ context.Context, _ s3test.Request, do func() error) error {
				time.Sleep(roundTrip)
				return do()
			}
			start := time.Now()
			newest, locks, err := history.Prepare(t.Context(), b, b.codec, history.Service{})
			must(t, err)
			if !locks || (newest == nil) != (c.newest == 0) || newest != nil && newest.Number != c.newest {
				t.Errorf("got %+v and %v", newest, locks)
			}
			if got := time.Since(start) / roundTrip; got != c.roundTrips {
				t.Errorf("got %d round trips, want %d", got, c.roundTrips)
			}
			if got := string(b.Content(format.MarkerKey)); got != format.Marker {
				t.Errorf("the marker is %q", got)
			}
		})
	}
}

func TestPrepareBesideAnotherWriter(t *testing.T) {
	withBackup(t, "at once", func(t *testing.T, b *backup) {
		var writers sync.WaitGroup
		for range 8 {
			writers.Go(func() {
				if newest, _, err := history.Prepare(t.Context(), b, b.codec, history.Service{}); newest != nil || err != nil {
					t.Errorf("got %v, %v", newest, err)
				}
			})
		}
		writers.Wait()
	})
	withBackup(t, "between the listings", func(t *testing.T, b *backup) {
		b.upload("x")
		late := &s3test.Memory{Bucket: b.Bucket}
		late.Hook = func(_ context.Context, r s3test.Request, do func() error) error {
			if r.Number == 4 {
				b.live(4)
			}
			return do()
		}
		if newest, _, err := history.Prepare(t.Context(), late, b.codec, history.Service{}); err != nil || newest == nil || newest.Number != 4 {
			t.Errorf("got %v, %v", newest, err)
		}
	})
}

func TestNewest(t *testing.T) {
	withBackup(t, "causes", func(t *testing.T, b *backup) {
		want := func(kind error, text string) {
			t.Helper()
			_, err := history.Newest(t.Context(), b, b.codec)
			wantError(t, err, kind, text)
		}
		b.KeepVersions(false)
		b.Overwrite("states/", nil)
		want(history.ErrNoBackup, "it is empty")
		b.Overwrite("x/y", nil)
		want(history.ErrNoBackup, `other files, such as "x/y"`)
		b.upload("x")
		want(history.ErrNoBackup, "has not committed a state")
		b.live(3)
		b.ResetCounts()
		if state, err := history.Newest(t.Context(), b, b.codec); err != nil || state.Number != 3 || b.Counts().Requests != 2 {
			t.Errorf("got %+v, %v after %+v", state, err, b.Counts())
		}
		b.Overwrite(format.StateKey(3), []byte("garbage"))
		want(format.ErrDamaged, "was changed")
		b.Remove(b.Keys()...)
		want(history.ErrNoBackup, "--as-of")
	})
}

// Only a sweep finds missing objects, so a writer that continues in a copy must not put it off.
func TestSweepIsDueInCopy(t *testing.T) {
	withBackup(t, "copied at once, and updated later", func(t *testing.T, b *backup) {
		b.Overwrite(format.MarkerKey, []byte(format.Marker))
		copied := b.emptyCopy(false)
		for _, delay := range []time.Duration{0, time.Minute} {
			b.commit(delay, func(s *format.State) { s.Swept = s.Time })
			b.copyTo(copied, b.Keys())
			for store, isDue := range map[*backup]bool{b: false, copied: true} {
				state, _, err := history.Prepare(t.Context(), store, b.codec, history.Service{})
				must(t, err)
				if state.Swept.IsZero() != isDue {
					t.Errorf("after %v: swept at %v, want due=%v", delay, state.Swept, isDue)
				}
			}
		}
	})
}
