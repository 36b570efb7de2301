package commit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

func newSite(t *testing.T) *site {
	t.Parallel()
	store := teststore.Open(t, t.TempDir(), logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, store, "t", nil), strings.Split("0123456789", "")...)
	return &site{Store: local.New(store), t: t}
}

// consume returns the offset in the name of each batch with its lines, such as "4:456". do may fail a batch.
func (s *site) consume(ctx context.Context, follows bool, do func(Batch) error) (batches []string, _ error) {
	committed, _ := source.CommittedOffsets(ctx, s, "g") // a new group has none
	group := &search.Group{Name: "g", Offsets: committed}
	report := func(err error) { fmt.Fprintln(&s.reports, err) }
	opts := search.Options{
		Topics: source.Topics{"t"}, Group: group, Since: math.MinInt64, Until: math.MaxInt64, Printer: &search.Printer{}, Follow: follows, Report: report,
	}
	work := Work{Topics: s, Records: 4, Do: func(b Batch) error {
		text, err := io.ReadAll(b.Text)
		batches = append(batches, b.Name[len(b.Name)-1:]+":"+strings.ReplaceAll(string(text), "\n", ""))
		return errors.Join(err, do(b))
	}}
	err := Consume(ctx, Options{Groups: s, Group: group, Follows: follows, Report: report}, work, func(ctx context.Context, to io.Writer) error {
		_, err := search.New(s, opts, to).Run(ctx)
		return err
	})
	return batches, err
}

func (s *site) checkBatches(got []string, committed int64, want ...string) {
	s.t.Helper()
	if !slices.Equal(got, want) || s.committed() != committed {
		s.t.Errorf("got the batches %q and the commit %d, want %q and %d", got, s.committed(), want, committed)
	}
}

// A repeated batch has the same name, also if its first records were deleted meanwhile.
func TestBatchKeepsItsName(t *testing.T) {
	s := newSite(t)
	failure := errors.New("failure")
	got, err := s.consume(t.Context(), false, func(b Batch) error { return map[int64]error{4: failure}[b.From] })
	s.checkBatches(got, 4, "0:0123", "4:4567")
	if !errors.Is(err, failure) {
		t.Errorf("got %v", err)
	}
	log, err := s.Log(t.Context(), tp)
	if err == nil {
		_, err = log.DeleteRecords(t.Context(), 5)
	}
	if err != nil {
		t.Fatal(err)
	}
	got, err = s.consume(t.Context(), false, func(Batch) error { return nil })
	s.checkBatches(got, 10, "4:5678", "9:9")
	if !errors.Is(err, search.ErrIncomplete) || !strings.Contains(s.reports.String(), "missed up to 1 records") {
		t.Errorf("got %v after the reports %q", err, s.reports.String())
	}
}

func TestSomebodyCommitsDuringBatch(t *testing.T) {
	s := newSite(t)
	got, err := s.consume(t.Context(), false, func(Batch) error { return s.Store.CommitOffsets(t.Context(), "g", offsets{tp: 2}) })
	s.checkBatches(got, 2, "0:0123")
	if err == nil || !strings.Contains(err.Error(), "somebody else") {
		t.Errorf("got %v", err)
	}
}

// A follower begins the next batch only when it knows that the last one is committed.
func TestAnswerForBatchIsLost(t *testing.T) {
	s := newSite(t)
	ctx, signal := context.WithCancel(t.Context())
	defer signal()
	got, err := s.consume(ctx, true, func(b Batch) error {
		if b.From == 0 {
			s.timeOuts.Store(1)
		}
		if b.Next == 10 {
			signal()
		}
		return nil
	})
	s.checkBatches(got, 10, "0:0123", "4:4567", "8:89")
	if !errors.Is(err, context.Canceled) || !strings.Contains(s.reports.String(), "trying again") {
		t.Errorf("got %v after the reports %q", err, s.reports.String())
	}
}
