package history_test

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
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

// opens returns the number of the state at a time, or 0, and the warnings or the error.
func (b *backup) opens(at time.Time, trust bool) (int, string) {
	var log strings.Builder
	state, err := b.asOf(b, trust, at, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		return 0, err.Error()
	}
	return int(state.Number), log.String()
}

// wantOpens checks the state at a time, and a part of the messages. "" stands for none.
func (b *backup) wantOpens(at time.Time, trust bool, number int, text string) {
	b.t.Helper()
	got, said := b.opens(at, trust)
	if got != number || !strings.Contains(said, text) || text == "" && said != "" {
		b.t.Errorf("got state %d and %q, want %d and %q", got, said, number, text)
	}
}

// wantRanges checks the states that the times of the ranges open, and a part of the warnings.
func (b *backup) wantRanges(trust bool, want, text string) {
	b.t.Helper()
	timeline, stop := history.NewTimeline(b.t.Context(), b, b.codec, trust)
	defer stop()
	var log strings.Builder
	ranges, err := timeline.Ranges(slog.New(slog.NewTextHandler(&log, nil)))
	must(b.t, err)
	var got []string
	for _, r := range ranges {
		from, _ := b.opens(r.From, trust)
		to, _ := b.opens(r.To, trust)
		got = append(got, fmt.Sprint(from, "-", to))
	}
	if strings.Join(got, " ") != want || !strings.Contains(log.String(), text) || text == "" && log.Len() > 0 {
		b.t.Errorf("got %v and %q, want %s and %q", got, &log, want, text)
	}
}

func (b *backup) emptyCopy(versions bool) *backup {
	copied := *b
	copied.Memory = s3test.NewMemory()
	if versions {
		copied.KeepVersions(false)
	}
	return &copied
}

func (b *backup) copyTo(copied *backup, keys []string) {
	for _, key := range keys {
		if copied.Content(key) == nil {
			time.Sleep(time.Millisecond)
			copied.Overwrite(key, b.Content(key))
		}
	}
}

func (b *backup) run(states int) {
	for range states {
		b.commit(5 * time.Second)
	}
}

// However a copy was made, --as-of opens the right state, or names the flag that does.
func TestCopies(t *testing.T) {
	for seed := range uint64(12) {
		withBackup(t, fmt.Sprint(seed), func(t *testing.T, b *backup) {
			versions := seed%2 == 0
			copied := b.emptyCopy(versions)
			for range 3 {
				b.run(2 + int(seed))
				keys := b.Keys()
				fixture.Rand(seed).Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
				b.copyTo(copied, keys)
				time.Sleep(day)
			}
			for i, state := range b.all {
				at := state.Time.Add(time.Second)
				b.wantOpens(at, false, i+1, "")
				copied.wantOpens(at, true, i+1, "")
				if got, said := copied.opens(at, false); (got == i+1) == versions || !strings.Contains(said, "--trust-state-times") {
					t.Errorf("got %d and %q for state %d", got, said, i+1)
				}
			}
			n := len(b.all) / 3
			want := fmt.Sprintf("1-%d %d-%d %d-%d", n, n+1, 2*n, 2*n+1, 3*n)
			b.wantRanges(false, want, "")
			copied.wantRanges(true, want, "")
			if !versions {
				copied.wantRanges(false, want, "disagree")
			}
		})
	}
	withBackup(t, "each state at once", func(_ *testing.T, b *backup) {
		copied := b.emptyCopy(true)
		for range 3 {
			b.run(1)
			keys := b.Keys()
			slices.Reverse(keys)
			b.copyTo(copied, keys)
		}
		copied.wantOpens(b.all[1].Time.Add(time.Second), false, 1, "--trust-state-times")
		copied.wantRanges(false, "1-3", "--trust-state-times")
	})
}

// Wherever some states have a time from a clock that was ahead, no other state is opened in silence.
func TestClockWasAhead(t *testing.T) {
	const states = 14
	for first := range states {
		for _, stuck := range []int{1, 3, states} {
			withBackup(t, fmt.Sprint(first, stuck), func(t *testing.T, b *backup) {
				begun := time.Now()
				for i := range states {
					b.commit(time.Hour, func(s *format.State) {
						if i >= first && i < first+stuck {
							s.Time = begun.Add(day + time.Duration(i))
						}
					})
				}
				for i := range states {
					at := begun.Add(time.Duration(i)*time.Hour + time.Minute)
					isWrong := i >= first && i < first+stuck
					if got, said := b.opens(at, false); got != i+1 || isWrong && !strings.Contains(said, "clock") {
						t.Errorf("got %d and %q for state %d", got, said, i+1)
					}
					if got, said := b.opens(at, true); got != i+1 && said == "" {
						t.Errorf("with trust, got %d for state %d", got, i+1)
					}
				}
			})
		}
	}
}

// With versions, no state counts before it is stored, whatever time it claims. Only a time within an upload causes a warning.
func TestLateStates(t *testing.T) {
	for _, delay := range []time.Duration{5 * time.Millisecond, 30 * time.Second} {
		withBackup(t, delay.String(), func(_ *testing.T, b *backup) {
			b.KeepVersions(false)
			time.Sleep(time.Millisecond / 2)
			for range 5 {
				b.commit(10*time.Millisecond, func(*format.State) { time.Sleep(delay) })
			}
			for i, state := range b.all {
				b.wantOpens(state.Time.Add(time.Millisecond/2), false, i, "--trust-state-times")
				b.wantOpens(state.Time.Add(delay/2), false, i, "--trust-state-times")
				b.wantOpens(state.Time.Add(delay), false, i+1, "")
			}
			b.wantRanges(false, "1-5", "")
		})
	}
}

// wholeSeconds is a service whose times have no fractions.
type wholeSeconds struct{ objects.Store }

func (w wholeSeconds) Versions(ctx context.Context, prefix string) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		w.Store.Versions(ctx, prefix)(func(info objects.Info, err error) bool {
			info.Stored = info.Stored.Truncate(time.Second)
			return yield(info, err)
		})
	}
}

// A copy that follows each commit closely, with data first, looks like an original. It still opens no other state in silence.
func TestQuickCopies(t *testing.T) {
	for _, versions := range []bool{false, true} {
		withBackup(t, fmt.Sprint("versions=", versions), func(t *testing.T, b *backup) {
			copied := b.emptyCopy(versions)
			for range 8 {
				b.commit(700 * time.Millisecond)
				b.copyTo(copied, b.Keys())
			}
			for _, store := range []objects.Store{copied, wholeSeconds{copied}} {
				for _, want := range b.all[1:] {
					var log strings.Builder
					got, err := b.asOf(store, false, want.Time.Add(100*time.Millisecond), slog.New(slog.NewTextHandler(&log, nil)))
					must(t, err)
					isWrong := got.Number != want.Number
					if isWrong != (log.Len() > 0) || isWrong && !versions {
						t.Errorf("%T: got state %d and %q, want %d", store, got.Number, &log, want.Number)
					}
				}
			}
		})
	}
}

func TestDamagedStateBlocksNoOther(t *testing.T) {
	for damaged := 1; damaged <= 7; damaged++ {
		withBackup(t, fmt.Sprint(damaged), func(_ *testing.T, b *backup) {
			b.live(7)
			b.Overwrite(format.StateKey(int64(damaged)), []byte("garbage"))
			for _, trust := range []bool{false, true} {
				for i, state := range b.all {
					if i+1 != damaged {
						b.wantOpens(state.Time, trust, i+1, "")
					} else if i > 0 {
						b.wantOpens(state.Time, trust, i, "can't be read")
					}
				}
			}
		})
	}
}

func TestRanges(t *testing.T) {
	withBackup(t, "unfinished, missing, hidden and damaged", func(_ *testing.T, b *backup) {
		for range 3 {
			b.commit(time.Second, func(s *format.State) { s.Unfinished = true })
		}
		b.wantRanges(false, "", "")
		b.run(5)
		b.Remove(format.StateKey(6))
		b.KeepVersions(false)
		b.run(5)
		b.Remove(format.StateKey(10), format.StateKey(11))
		b.wantRanges(false, "4-5 7-9 10-11 12-13", "missing")
		b.Overwrite(format.StateKey(14), []byte("garbage"))
		b.wantRanges(false, "4-5 7-9 10-11 12-13", "can't be read")
	})
	withBackup(t, "swept", func(t *testing.T, b *backup) {
		b.KeepVersions(false)
		b.run(3)
		time.Sleep(2 * week)
		b.run(2)
		_, err := b.sweep()
		must(t, err)
		b.wantRanges(false, "3-3 4-5", "")
	})
	withBackup(t, "copied twice, long ago", func(_ *testing.T, b *backup) {
		b.KeepVersions(false)
		b.run(3)
		for _, key := range b.Keys() {
			b.Overwrite(key, b.Content(key))
		}
		time.Sleep(2 * week)
		b.wantRanges(true, "1-3", "")
	})
	withBackup(t, "few requests", func(t *testing.T, b *backup) {
		b.run(1000)
		time.Sleep(day)
		b.run(1000)
		for trust, most := range map[bool]int{false: 40, true: 100} {
			b.ResetCounts()
			b.wantRanges(trust, "1-1000 1001-2000", "")
			if got := b.Counts(); got.Requests > most {
				t.Errorf("with trust=%v: %+v", trust, got)
			}
		}
	})
}

func TestSweepNeedsBothClocks(t *testing.T) {
	withBackup(t, "the service is ahead", func(t *testing.T, b *backup) {
		b.live(3)
		b.Advance(10 * week)
		if swept, err := b.sweep(); err != nil || swept.States > 0 {
			t.Errorf("got %+v, %v", swept, err)
		}
	})
}
