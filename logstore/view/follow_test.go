package view

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

func (l *testLog) follow(t testing.TB, f format.Format) *Follower {
	t.Helper()
	follower, err := l.Follow(f)
	if err != nil {
		t.Fatal(err)
	}
	return follower
}

// readLines reads n lines.
func readLines(f *Follower, n int) (string, error) {
	var out strings.Builder
	for seen := 0; seen < n; {
		b, err := f.Read(context.Background(), 1000)
		if err != nil {
			return out.String(), err
		}
		seen += strings.Count(string(b.B), "\n")
		out.Write(b.B)
		b.Release()
	}
	return out.String(), nil
}

// TestFollowers checks that each of many followers gets every record once and in order, while new
// segments are created.
func TestFollowers(t *testing.T) {
	l := newLog(t, map[string]string{"segment.bytes": "2000"})
	l.append(t, "before")
	const records = 2000
	var want strings.Builder
	for i := range records {
		fmt.Fprintln(&want, i)
	}
	var readers sync.WaitGroup
	for range 20 {
		f := l.follow(t, format.Values)
		readers.Go(func() {
			defer f.Close()
			if got, err := readLines(f, records); err != nil || got != want.String() {
				t.Errorf("got %d bytes of %d, %v", len(got), want.Len(), err)
			}
		})
	}
	for i := range records {
		l.append(t, fmt.Sprint(i))
	}
	readers.Wait()
}

// TestFollowerEnds checks the errors that end waiting.
func TestFollowerEnds(t *testing.T) {
	s := newStore(memdisk.New())
	p, q := s.open(t, "p", true, nil), s.open(t, "q", true, nil)
	ctx, cancel := context.WithCancel(t.Context())
	for _, test := range []struct {
		name string
		l    *testLog
		ctx  context.Context
		end  func()
		want error
	}{
		{"cancel", p, ctx, cancel, context.Canceled},
		{"delete", q, t.Context(), func() { _ = q.Log.Drop() }, layout.ErrDeleted},
		{"close", p, t.Context(), func() { close(s.env.Done) }, layout.ErrClosed},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := test.l.follow(t, format.JSONL)
			defer f.Close()
			failed := make(chan error)
			go func() {
				_, err := f.Read(test.ctx, 100)
				failed <- err
			}()
			fixture.Eventually(t, test.l.Log.Awaited)
			test.end()
			if err := <-failed; !errors.Is(err, test.want) {
				t.Errorf("it ended with %v, want %v", err, test.want)
			}
		})
	}
}

// TestFollowBroker follows a log while a broker appends records and creates a segment.
func TestFollowBroker(t *testing.T) {
	d := memdisk.New()
	first := testbatch.Log(t, 0, 10, "a")
	writeFile(t, d, segmentPath(0), first)
	f := newStore(d).open(t, "t", false, nil).follow(t, format.Values)
	defer f.Close()
	got := make(chan string)
	go func() {
		text, err := readLines(f, 20)
		if err != nil {
			t.Error(err)
		}
		got <- text
	}()
	second, secondText := testbatch.Log(t, 10, 20, "a"), testbatch.Lines(10, 20, "a")
	third, thirdText := testbatch.Log(t, 20, 30, "a"), testbatch.Lines(20, 30, "a")
	writeFile(t, d, segmentPath(0), append(first, second...))
	writeFile(t, d, segmentPath(20), third)
	if text := <-got; text != secondText+thirdText {
		t.Errorf("got %q", text)
	}
}

// TestFollowTruncatedLog checks that a follower gets all records that a broker appends after it has
// truncated its log, even those with lower offsets than the first one that the follower waited for.
func TestFollowTruncatedLog(t *testing.T) {
	d := memdisk.New()
	old := testbatch.Log(t, 0, 5, "old")
	writeFile(t, d, segmentPath(0), old)
	f := newStore(d).open(t, "t", false, nil).follow(t, format.Values)
	defer f.Close()
	kept := testbatch.Log(t, 0, 2, "old")
	writeFile(t, d, segmentPath(0), kept)
	done, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.Read(done, 1000); !errors.Is(err, context.Canceled) {
		t.Errorf("after the truncation: %v", err)
	}
	added, want := testbatch.Log(t, 2, 7, "new"), testbatch.Lines(2, 7, "new")
	writeFile(t, d, segmentPath(0), append(kept, added...))
	if got, err := readLines(f, 2); err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

// TestReplacedEnd checks that readers get the records with which a broker has replaced others, even if
// the log has grown beyond its former end meanwhile.
func TestReplacedEnd(t *testing.T) {
	d := memdisk.New()
	writeFile(t, d, segmentPath(0), testbatch.Log(t, 0, 10, "old"))
	l := newStore(d).open(t, "t", false, nil)
	f, r := l.follow(t, format.Values), l.View(format.Values).Open()
	defer f.Close()
	defer r.Close()
	pos, err := readUntil(r, 0, 1000)
	if err != nil {
		t.Fatal(err)
	}
	log := testbatch.Log(t, 0, 5, "old")
	for i := int64(5); i < 12; i++ {
		b := testbatch.Log(t, i, i+1, "new")
		batch.SetPartitionLeaderEpoch(b, 1)
		log = append(log, b...)
	}
	writeFile(t, d, filepath.Join(filepath.Dir(segmentPath(0)), layout.EpochFile), []byte("0\n2\n0 0\n1 5\n"))
	writeFile(t, d, segmentPath(0), log)
	want := testbatch.Lines(5, 12, "new")
	if b, err := f.Read(t.Context(), 1000); err != nil || string(b.B) != want {
		t.Errorf("follower: %q, %v", b.B, err)
	}
	if b, err := r.Read(pos, 1000); err != nil || string(b.B) != want {
		t.Errorf("reader: %q, %v", b.B, err)
	}
}

// BenchmarkFollow measures the time from an append until followers have the record. p99-ns is the
// 99th percentile.
func BenchmarkFollow(b *testing.B) {
	for _, readers := range []int{1, 100} {
		b.Run(fmt.Sprintf("readers=%d", readers), func(b *testing.B) {
			l := newLog(b, nil)
			arrived := make(chan time.Time, readers)
			ctx, cancel := context.WithCancel(b.Context())
			var all sync.WaitGroup
			for range readers {
				f := l.follow(b, format.Values)
				all.Go(func() {
					defer f.Close()
					for {
						got, err := f.Read(ctx, 1<<17)
						if err != nil {
							return
						}
						arrived <- time.Now()
						got.Release()
					}
				})
			}
			var took []time.Duration
			for b.Loop() {
				start := time.Now()
				l.append(b, "a record")
				for range readers {
					took = append(took, (<-arrived).Sub(start))
				}
			}
			cancel()
			all.Wait()
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)*99/100]), "p99-ns")
		})
	}
}

// TestMeasureDeletedSegment: a broker deletes a segment before its text is measured. The view
// then has the text of the remaining segments.
func TestMeasureDeletedSegment(t *testing.T) {
	d := memdisk.New()
	deleted := testbatch.Log(t, 0, 5, "a")
	kept, want := testbatch.Log(t, 5, 9, "a"), testbatch.Lines(5, 9, "a")
	writeFile(t, d, segmentPath(0), deleted)
	writeFile(t, d, segmentPath(5), kept)
	l := newStore(d).open(t, "t", false, nil)
	if err := d.Remove(segmentPath(0)); err != nil {
		t.Fatal(err)
	}
	if got := readAll(t, l.View(format.Values), 1000); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
