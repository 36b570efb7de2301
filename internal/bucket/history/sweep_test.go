package history_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// After 12 days, the history and its grace begin with state 4. Each state has three objects of its own.
const (
	days   = 12
	cutoff = 4
)

func TestSweep(t *testing.T) {
	withBackup(t, "expired", func(t *testing.T, b *backup) {
		b.live(8)
		if swept, err := b.sweep(); swept != (history.Swept{}) || err != nil {
			t.Errorf("got %+v, %v within the history", swept, err)
		}
		b.live(days - 8)
		kept := []string{"data/", "data/000000000001-notes", "notes", "states/notes", format.NewDataKey(cutoff + 1)}
		for _, key := range kept {
			b.Overwrite(key, []byte("x"))
		}
		b.Overwrite(format.NewDataKey(cutoff), []byte("of a writer that was killed"))
		swept, err := b.sweep()
		if swept.States != cutoff-1 || swept.Objects != 3*(cutoff-1)+1 || swept.Bytes == 0 || err != nil {
			t.Errorf("got %+v, %v", swept, err)
		}
		b.wantReadable(cutoff)
		for _, key := range kept {
			if b.Content(key) == nil {
				t.Errorf("%s was deleted", key)
			}
		}
		b.forge(1) // as a writer that has lost leaves it
		if swept, err := b.sweep(); swept != (history.Swept{States: 1}) || err != nil {
			t.Errorf("got %+v, %v", swept, err)
		}
		time.Sleep(10 * week)
		_, err = b.sweep()
		must(t, err)
		b.wantReadable(days)
	})
	withBackup(t, "longer history of another writer", func(t *testing.T, b *backup) {
		b.live(days)
		b.commit(0, func(s *format.State) { s.History = 2 * week })
		if swept, err := b.sweep(); swept != (history.Swept{}) || err != nil {
			t.Errorf("got %+v, %v", swept, err)
		}
	})
	withBackup(t, "floor", func(t *testing.T, b *backup) {
		early := b.upload("late")[0]
		for range 3 {
			b.commit(day, func(s *format.State) { s.Floor = 1 })
		}
		time.Sleep(2 * week)
		_, err := b.sweep()
		must(t, err)
		b.files["t-0/late"] = &format.File{Inode: 9, Pieces: []format.Piece{whole(early)}}
		b.commit(0)
		b.wantReadable(4)
	})
}

// A sweep is killed at each request, or another sweep and a commit run there. What remains must be the same in the end.
func TestSweepInterrupted(t *testing.T) {
	for n, reached := 1, true; reached; n++ {
		for _, how := range []string{"before", "after", "second"} {
			withBackup(t, fmt.Sprint(how, n), func(t *testing.T, b *backup) {
				b.live(days)
				first := *b
				first.Memory = &s3test.Memory{Bucket: b.Bucket}
				first.Hook = func(_ context.Context, r s3test.Request, do func() error) error {
					switch {
					case r.Number == n && how == "second":
						if _, err := b.sweep(); err != nil {
							t.Error(err)
						}
					case r.Number == n && how == "after":
						do()
						return objects.ErrUnavailable
					case r.Number >= n && how != "second":
						return objects.ErrUnavailable
					}
					return do()
				}
				_, err := first.sweep()
				reached = first.Counts().Requests >= n
				if (err != nil) != (reached && how != "second") {
					t.Errorf("got %v", err)
				}
				for number := int64(1); number <= days; number++ {
					if b.Content(format.StateKey(number)) != nil || number == cutoff {
						b.wantReadable(number)
						break
					}
				}
				_, err = b.sweep()
				must(t, err)
				if got, want := len(b.Keys()), 2+4*(days-cutoff+1); got != want {
					t.Errorf("%d objects remain, want %d", got, want)
				}
			})
		}
	}
}

func TestSweepRefuses(t *testing.T) {
	// at changes the backup just after the cutoff was stored.
	at := func(change func(*backup)) func(*backup) {
		return func(b *backup) {
			b.live(cutoff - 1)
			b.commit(0)
			change(b)
			time.Sleep(day)
			b.live(days - cutoff)
		}
	}
	key := format.StateKey(cutoff)
	for name, c := range map[string]struct {
		setUp func(*backup)
		text  string
	}{
		"damaged cutoff": {at(func(b *backup) { b.Overwrite(key, []byte("garbage")) }), "was changed"},
		"forged cutoff":  {at(func(b *backup) { b.forge(cutoff) }), "gives up the object"},
		"other backup": {at(func(b *backup) {
			b.all[cutoff-1].Backup = "other"
			b.Overwrite(key, b.seal(b.all[cutoff-1]))
		}), "different backups"},
		"overwritten cutoff": {at(func(b *backup) { b.KeepVersions(false); b.Overwrite(key, b.Content(key)) }), "deleted or overwritten"},
		"missing layer":      {at(func(b *backup) { b.Remove(b.all[cutoff-1].Shards[0].Layers[0].Object) }), "is missing"},
		"missing table":      {at(func(b *backup) { b.Remove(b.files["t-0/stays"].Pieces[0].Block.Object) }), "is missing"},
		"forged newest":      {func(b *backup) { b.live(days); b.forge(500) }, "are missing"},
		"old forged newest":  {func(b *backup) { b.live(days); b.forge(500); time.Sleep(2 * week) }, "are missing"},
	} {
		withBackup(t, name, func(t *testing.T, b *backup) {
			c.setUp(b)
			before := b.Keys()
			_, err := b.sweep()
			wantError(t, err, format.ErrDamaged, c.text)
			if !slices.Equal(before, b.Keys()) {
				t.Error("objects were deleted")
			}
		})
	}
}

// Requests grow with the pages of the listings, not with the states or the objects.
func TestLongHistory(t *testing.T) {
	withBackup(t, "requests", func(t *testing.T, b *backup) {
		states := fixture.Size[int64](3_000, 120_000)
		b.live(1)
		state := *b.all[0]
		for state.Number = 2; state.Number <= states; state.Number++ {
			object := []byte("never read")
			if (state.Number-states/2)/4 == 0 || state.Number == states {
				state.Floor = state.Number + 1
				state.Time = time.Now()
				object = b.seal(&state)
			}
			b.Overwrite(format.StateKey(state.Number), object)
			b.Overwrite(format.NewDataKey(state.Number), nil)
			time.Sleep(time.Second)
		}
		middle := b.Now().Add(-time.Duration(states/2) * time.Second)
		b.ResetCounts()
		time.Sleep(week + day - b.Now().Sub(middle))
		swept, err := b.sweep()
		if pages := int(states / 1000); err != nil || swept.States != int(states/2-1) || b.Counts().Requests > 5*pages/2+12 {
			t.Errorf("got %+v, %v after %+v", swept, err, b.Counts())
		}
		if n := len(slices.DeleteFunc(b.Keys(), func(key string) bool { return !strings.HasPrefix(key, format.DataPrefix) })); n != 5+int(states/2) {
			t.Errorf("%d objects remain", n)
		}
	})
}
