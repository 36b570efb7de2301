package commit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

var tp = naming.TopicPartition{Topic: "t"}

// site is a store whose topic has ten lines of two bytes. Its commits can fail after they have taken effect.
type site struct {
	*local.Store
	t        *testing.T
	commits  atomic.Int32
	timeOuts atomic.Int32
	reports  fixture.Buffer
	// pipe has the output, and ended gets the result of Print.
	pipe   *os.File
	ended  chan error
	signal context.CancelFunc
}

func (s *site) CommitOffsets(ctx context.Context, group string, o offsets) error {
	s.commits.Add(1)
	err := s.Store.CommitOffsets(ctx, group, o)
	if s.timeOuts.Add(-1) >= 0 {
		return source.ErrTimeout
	}
	return err
}

func start(t *testing.T, follows bool) *site {
	if _, err := (&output{mode: os.ModeNamedPipe, file: os.Stdin}).unread(); errors.Is(err, errors.ErrUnsupported) {
		t.Skip("this system doesn't tell what a pipe holds")
	}
	t.Parallel()
	store := teststore.Open(t, t.TempDir(), logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, store, "t", nil), strings.Split("0123456789", "")...)
	pipe, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	ctx, signal := context.WithCancel(t.Context())
	s := &site{Store: local.New(store), t: t, pipe: pipe, ended: make(chan error, 1), signal: signal}
	group := &search.Group{Name: "g"}
	report := func(err error) { fmt.Fprintln(&s.reports, err) }
	opts := search.Options{
		Topics: source.Topics{"t"}, Group: group, Since: math.MinInt64, Until: math.MaxInt64, Printer: &search.Printer{}, Follow: follows, Report: report,
	}
	go func() {
		defer close(s.ended)
		defer out.Close()
		commits := Options{Groups: s, Group: group, Follows: follows, Report: report}
		s.ended <- Print(ctx, commits, Output{Writer: out, File: out}, func(ctx context.Context, to io.Writer) error {
			_, err := search.New(s, opts, to).Run(ctx)
			return err
		})
	}()
	t.Cleanup(func() {
		pipe.Close()
		<-s.ended
	})
	return s
}

func (s *site) take(bytes int) {
	if _, err := io.ReadFull(s.pipe, make([]byte, bytes)); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) committed() int64 {
	all, _ := source.CommittedOffsets(s.t.Context(), s.Store, "g") // a new group is at 0
	return all[tp]
}

func (s *site) awaitCommit(want int64) {
	s.t.Helper()
	fixture.Eventually(s.t, func() bool { return s.committed() >= want })
	if got := s.committed(); got != want {
		s.t.Fatalf("offset %d is committed, want %d", got, want)
	}
}

func TestOnlyWholeRecordsThatWereTaken(t *testing.T) {
	s := start(t, false)
	s.take(7)
	s.awaitCommit(3)
	s.take(13)
	if err := <-s.ended; err != nil || s.committed() != 10 {
		t.Errorf("offset %d is committed: %v", s.committed(), err)
	}
}

func TestReaderGoes(t *testing.T) {
	s := start(t, false)
	s.take(5)
	s.pipe.Close()
	if err := <-s.ended; !errors.Is(err, ErrUndelivered) || s.committed() != 2 {
		t.Errorf("offset %d is committed: %v", s.committed(), err)
	}
}

func TestSignalWhileReaderPauses(t *testing.T) {
	s := start(t, false)
	s.take(8)
	s.signal()
	if err := <-s.ended; !errors.Is(err, context.Canceled) || s.committed() != 4 {
		t.Errorf("offset %d is committed: %v", s.committed(), err)
	}
}

// A record that is larger than the pipe can't be finished while the reader pauses. That must not pass as a clean end.
func TestSignalWithinRecord(t *testing.T) {
	s := start(t, true)
	teststore.Produce(t, teststore.Partition(t, s.Store.Store, "t-0"), strings.Repeat("x", 500_000))
	s.take(21)
	s.signal()
	if err := <-s.ended; !errors.Is(err, errCutRecord) || s.committed() != 10 {
		t.Errorf("offset %d is committed: %v", s.committed(), err)
	}
}

func TestSomebodyElseCommits(t *testing.T) {
	s := start(t, true)
	s.take(4)
	s.awaitCommit(2)
	teststore.Commit(t, s.Store.Store, "g", "t-0", 1)
	s.take(16)
	if err := <-s.ended; err == nil || !strings.Contains(err.Error(), "from offset 2 of t-0 to 1") || s.committed() != 1 {
		t.Errorf("offset %d is committed: %v", s.committed(), err)
	}
}

// TestAnswerIsLost checks that a follower doesn't take its own commit for somebody else's.
func TestAnswerIsLost(t *testing.T) {
	s := start(t, true)
	s.take(1)
	s.timeOuts.Store(1)
	s.take(3)
	s.awaitCommit(2)
	s.take(16)
	s.awaitCommit(10)
	if !strings.Contains(s.reports.String(), "timed out: trying again") {
		t.Errorf("the reports are %q", s.reports.String())
	}
}

func TestRenewal(t *testing.T) {
	store := teststore.Open(t, t.TempDir(), logstore.Options{})
	teststore.NewTopic(t, store, "t", nil)
	s := &site{Store: local.New(store)}
	c := printer{newCommitter(Options{Groups: s, Group: &search.Group{Name: "g"}}), &output{mode: os.ModeSocket}}
	if err := c.Start(t.Context(), offsets{tp: 0}); err != nil {
		t.Fatal(err)
	}
	c.renewed = time.Now().Add(-renewal)
	for range 3 {
		if _, err := c.commitDelivered(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.commits.Load(); got != 2 {
		t.Errorf("%d commits, want the first one and a renewal", got)
	}
}

// TestSyncFails gives the output a file that can't be synced.
func TestSyncFails(t *testing.T) {
	store := teststore.Open(t, t.TempDir(), logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, store, "t", nil), "a")
	file, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	s := &site{Store: local.New(store), t: t}
	group := &search.Group{Name: "g"}
	opts := search.Options{Topics: source.Topics{"t"}, Group: group, Since: math.MinInt64, Until: math.MaxInt64, Printer: &search.Printer{}}
	err = Print(t.Context(), Options{Groups: s, Group: group}, Output{Writer: file, File: file}, func(ctx context.Context, to io.Writer) error {
		_, err := search.New(s, opts, to).Run(ctx)
		return errors.Join(err, file.Close())
	})
	if !errors.Is(err, os.ErrClosed) || s.committed() != 0 {
		t.Errorf("offset %d is committed: %v", s.committed(), err)
	}
}
