package history_test

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"testing"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/s3test"
)

var discard = slog.New(slog.DiscardHandler)

func (b *backup) asOf(store objects.Store, trust bool, at time.Time, log *slog.Logger) (*format.State, error) {
	timeline, stop := history.NewTimeline(b.t.Context(), store, b.codec, trust)
	defer stop()
	return timeline.AsOf(at, log)
}

// wantAsOf checks the state at a time.
func (b *backup) wantAsOf(at time.Time, number int) {
	b.t.Helper()
	state, err := b.asOf(b, false, at, discard)
	if err != nil || state.Number != int64(number) || len(state.Shards) == 0 {
		b.t.Errorf("got %+v, %v, want state %d", state, err, number)
	}
}

func (b *backup) wantNoneAsOf(at time.Time, text string) {
	b.t.Helper()
	_, err := b.asOf(b, false, at, discard)
	wantError(b.t, err, history.ErrTooEarly, text)
}

func (b *backup) rangeOf(first, last int) string {
	return fmt.Sprintf("from %s to %s", b.all[first-1].Time.Format(time.RFC3339), b.all[last-1].Time.Format(time.RFC3339))
}

func TestAsOf(t *testing.T) {
	for _, versions := range []bool{false, true} {
		withBackup(t, fmt.Sprint("versions=", versions), func(t *testing.T, b *backup) {
			_, err := b.asOf(b, false, time.Now(), discard)
			wantError(t, err, history.ErrNoBackup, "empty")
			if versions {
				b.KeepVersions(true)
			}
			b.commit(day, func(s *format.State) { s.Unfinished = true })
			b.live(4)
			b.wantNoneAsOf(b.noon(1).Add(-day), b.rangeOf(1, 5))
			b.wantNoneAsOf(b.noon(1), "upload wasn't finished")
			b.commit(day, func(s *format.State) { s.Time = s.Time.Add(time.Minute) })
			b.wantAsOf(b.all[5].Time.Add(-time.Second), 5)
			b.forge(7)
			b.forge(1000)
			for number := 2; number <= 6; number++ {
				b.wantAsOf(b.noon(number), number)
			}
			time.Sleep(time.Second)
			b.Overwrite(format.StateKey(1001), []byte("garbage"))
			_, err = b.asOf(b, false, time.Now(), discard)
			wantError(t, err, format.ErrDamaged, "choose a time before")
		})
	}
}

func TestAsOfAfterAttack(t *testing.T) {
	withBackup(t, "locked", func(t *testing.T, b *backup) {
		b.KeepVersions(true)
		b.live(12)
		_, err := b.sweep()
		must(t, err)
		keys := b.Keys()
		b.Remove(keys...)
		for _, key := range keys {
			b.Overwrite(key, []byte("garbage"))
		}
		for _, number := range []int64{1, 5, 12, 13, 14, 5000, format.LastNumber} {
			b.forge(number)
		}
		b.Expire()
		for number := 1; number <= 12; number++ {
			b.wantAsOf(b.noon(number), number)
		}
		b.wantNoneAsOf(b.noon(1).Add(-day), "its states are from")

		time.Sleep(4 * day) // the first states have lost their locks, and only forged ones have their numbers
		b.Expire()
		b.wantNoneAsOf(b.noon(1), "its states are from")
		b.wantAsOf(b.noon(12), 12)
	})
}

func TestAsOfExpired(t *testing.T) {
	withBackup(t, "objects go first", func(t *testing.T, b *backup) {
		b.KeepVersions(true)
		b.live(14)
		_, err := b.sweep()
		must(t, err)
		b.wantAsOf(b.noon(1), 1)
		must(t, b.Lock(t.Context(), format.StateKey(1), b.firstVersion(format.StateKey(1)), time.Now().Add(day)))
		b.Expire()
		b.wantNoneAsOf(b.noon(1), "it has expired, and some of its objects are gone; its states are "+b.rangeOf(6, 14))
	})
}

func (b *backup) firstVersion(key string) string {
	for info, err := range b.Versions(b.t.Context(), key) {
		must(b.t, err)
		return info.Version
	}
	return ""
}

// A copy has new times, also if it is brought up to date now and then.
func TestAsOfInCopy(t *testing.T) {
	withBackup(t, "twice", func(t *testing.T, b *backup) {
		copied := *b
		copied.Memory = s3test.NewMemory()
		for range 2 {
			b.live(10)
			time.Sleep(time.Hour)
			for _, key := range b.Keys() {
				if copied.Content(key) == nil {
					copied.Overwrite(key, b.Content(key))
				}
			}
		}
		for number := 1; number <= 20; number++ {
			copied.wantAsOf(b.noon(number), number)
		}
		copied.wantNoneAsOf(b.noon(1).Add(-day), b.rangeOf(1, 20))
	})
}

func TestAsOfWarnsOfAGap(t *testing.T) {
	withBackup(t, "without versions", func(t *testing.T, b *backup) {
		b.live(6)
		b.Remove(format.StateKey(3), format.StateKey(4))
		for number, warns := range map[int]bool{1: false, 4: true, 5: false} {
			var log strings.Builder
			_, err := b.asOf(b, false, b.noon(number), slog.New(slog.NewTextHandler(&log, nil)))
			if err != nil || strings.Contains(log.String(), "next states were deleted") != warns {
				t.Errorf("state %d: %v, and the log %q", number, err, &log)
			}
		}
	})
}

// backdated has a forged state, whose multipart upload was begun at a time.
type backdated struct {
	objects.Store
	number int64
	begun  time.Time
}

func (b backdated) Versions(ctx context.Context, prefix string) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		for info, err := range b.Store.Versions(ctx, prefix) {
			if info.Key == format.StateKey(b.number) {
				info.Stored = b.begun
				info.InParts = true
			}
			if !yield(info, err) {
				return
			}
		}
	}
}

func TestAsOfIgnoresMultipartUploads(t *testing.T) {
	withBackup(t, "with locks", func(t *testing.T, b *backup) {
		b.KeepVersions(true)
		b.live(3)
		b.forge(4)
		state, err := b.asOf(backdated{b, 4, b.noon(1)}, false, b.noon(2), discard)
		if err != nil || state.Number != 2 {
			t.Errorf("got %+v, %v", state, err)
		}
	})
}
