package topictext

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// site is a store with the topic t, and a model of its records.
type site struct {
	t     *testing.T
	store *local.Store
	texts *Texts
	rand  *rand.Rand
	// unmerged has the records of each partition that merged hasn't returned yet.
	unmerged [][]line
	clock    int64
}

type line struct {
	timestamp int64
	value     string
}

func newSite(t *testing.T, partitions int32) *site {
	s := &site{t: t, store: local.New(teststore.Open(t, t.TempDir(), logstore.Options{})), rand: fixture.Rand(1), unmerged: make([][]line, partitions)}
	s.must(s.store.CreateTopic(t.Context(), "t", partitions, nil))
	s.texts = New(Options{
		Source: s.store.Can.WholeTopics, Info: s.store.Info(), MostJump: math.MaxInt64, Log: slog.New(slog.DiscardHandler),
		AwaitWriters: func(context.Context, string) error { return nil },
	})
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) partition(number int) source.Partition {
	p, err := s.store.Partition(s.t.Context(), naming.TopicPartition{Topic: "t", Partition: int32(number)})
	s.must(err)
	return p
}

// produce adds a batch of about 100 bytes a record to each partition. Timestamps are out of order, and often equal.
func (s *site) produce(records int) {
	for number := range s.unmerged {
		var text []byte
		for i := range records {
			l := line{s.clock + int64(i) + s.rand.Int64N(20), fmt.Sprintf("%d-%d-%d-%s", number, s.clock, i, strings.Repeat("x", s.rand.IntN(170)))}
			s.unmerged[number] = append(s.unmerged[number], l)
			text = fmt.Appendf(text, "{\"timestamp\":%d,\"value\":%q}\n", l.timestamp, l.value)
		}
		_, err := s.partition(number).NewLineWriter(format.JSONL).WriteContext(s.t.Context(), text)
		s.must(err)
	}
	s.clock += int64(records / 2)
}

// merged returns the text of the records since the last call.
func (s *site) merged() (text []byte) {
	for {
		first := -1
		for i, lines := range s.unmerged {
			if len(lines) > 0 && (first < 0 || lines[0].timestamp < s.unmerged[first][0].timestamp) {
				first = i
			}
		}
		if first < 0 {
			return text
		}
		text = append(append(text, s.unmerged[first][0].value...), '\n')
		s.unmerged[first] = s.unmerged[first][1:]
	}
}

func (s *site) text() *Text {
	return s.texts.Text(s.partition(0), format.Values, view.Everything())
}

func (s *site) open() *Reader {
	r, err := s.text().Open(s.t.Context())
	s.must(err)
	s.t.Cleanup(r.Close)
	return r
}

func (s *site) size(t *Text) int64 {
	size, err := t.SizeContext(s.t.Context())
	s.must(err)
	return size
}

func (s *site) deleteRecords(number int) {
	_, err := s.partition(number).DeleteRecords(s.t.Context(), -1)
	s.must(err)
}

func read(r *Reader, pos int64, size int) ([]byte, error) {
	text, buf, err := r.ReadText(context.Background(), pos, size)
	if err != nil {
		return nil, err
	}
	defer buf.Release()
	return bytes.Clone(text), nil
}

func (s *site) readRest(r *Reader, pos int64) (all []byte) {
	for {
		text, err := read(r, pos+int64(len(all)), 100_000)
		s.must(err)
		if len(text) == 0 {
			return all
		}
		all = append(all, text...)
	}
}

// evict does what other readers would do during a pause.
func evict(r *Reader) {
	r.lockAlways()
	defer r.unlock()
	r.stopMerge()
	r.all.cache.removeAll(r.Text)
}

func TestRandomReads(t *testing.T) {
	s := newSite(t, 5)
	for range 10 {
		s.produce(2000)
	}
	r := s.open()
	want := s.merged()
	for round := range 4 {
		if size := s.size(r.Text); size != int64(len(want)) {
			t.Fatalf("round %d: the size is %d, want %d", round, size, len(want))
		}
		for i := range 20 {
			pos := s.rand.IntN(len(want))
			if i == 19 { // the next records must come after these
				pos = len(want) - 1
			}
			size := 1 + s.rand.IntN(1<<20)
			got, err := read(r, int64(pos), size)
			if err != nil || !bytes.Equal(got, want[pos:min(pos+size, len(want))]) {
				t.Fatalf("round %d: %d bytes at %d of %d differ: %v", round, size, pos, len(want), err)
			}
			if i%3 == 0 {
				evict(r)
			}
		}
		s.must(s.store.GrowTopic(t.Context(), "t", int32(len(s.unmerged)+1)))
		s.unmerged = append(s.unmerged, nil)
		s.clock = 0
		s.produce(300)
		want = append(want, s.merged()...)
	}
	if !bytes.Equal(s.readRest(r, 0), want) {
		t.Error("the whole text differs")
	}
}

// TestMergeGoesOn stops the merge after each read.
func TestMergeGoesOn(t *testing.T) {
	for _, partitions := range []int32{1, 7} {
		s := newSite(t, partitions)
		for range 6 {
			s.produce(500)
		}
		r := s.open()
		var got []byte
		for more := []byte{0}; len(more) > 0; got = append(got, more...) {
			var err error
			more, err = read(r, int64(len(got)), 20_000)
			s.must(err)
			evict(r)
		}
		if !bytes.Equal(got, s.merged()) {
			t.Errorf("the text of %d partitions differs", partitions)
		}
	}
}

func TestRemovedRecords(t *testing.T) {
	s := newSite(t, 3)
	s.produce(5000)
	all := s.merged()
	straight := s.open()
	measured := s.open()
	begun, err := read(straight, 0, 200_000)
	s.must(err)
	size := s.size(measured.Text)
	evict(straight)
	s.deleteRecords(1)

	got := append(begun, s.readRest(straight, int64(len(begun)))...)
	lines := func(text []byte, prefix string) (kept string) {
		var b strings.Builder
		for l := range bytes.Lines(text) {
			if bytes.HasPrefix(l, []byte(prefix)) {
				b.Write(l)
			}
		}
		return b.String()
	}
	if lines(got, "0-") != lines(all, "0-") || lines(got, "2-") != lines(all, "2-") || !strings.HasPrefix(lines(all, "1-"), lines(got, "1-")) {
		t.Error("a reader that goes straight through has lost or cut records")
	}
	if len(got) == len(all) || s.size(straight.Text) != int64(len(got)) {
		t.Errorf("it has got %d of %d bytes, and the size is %d", len(got), len(all), s.size(straight.Text))
	}
	evict(straight)
	if _, err := read(straight, 100, 10); !errors.Is(err, syscall.ESTALE) {
		t.Errorf("going back: %v", err)
	}
	if text, err := read(measured, size-100, 100); !errors.Is(err, syscall.ESTALE) {
		t.Errorf("going to the old end: %q, %v", text, err)
	}
}

// TestSizeEndsBetweenLines checks that records with older timestamps come after a size that was told before them.
func TestSizeEndsBetweenLines(t *testing.T) {
	s := newSite(t, 3)
	s.produce(10)
	r := s.open()
	want := s.merged()
	for range 3 {
		s.clock = 0
		s.produce(10)
		s.size(r.Text)
		want = append(want, s.merged()...)
	}
	if !bytes.Equal(s.readRest(r, 0), want) {
		t.Error("the text differs")
	}
}

func TestSeekAfterRemoval(t *testing.T) {
	s := newSite(t, 3)
	s.produce(5000)
	r := s.open()
	pos := s.size(r.Text) / 2
	s.deleteRecords(1)
	for {
		text, err := read(r, pos, 8192)
		if errors.Is(err, syscall.ESTALE) {
			return
		}
		if len(text) == 0 {
			t.Fatalf("the text ends at %d: %v", pos, err)
		}
		pos += int64(len(text))
	}
}

func TestSizeAfterRemoval(t *testing.T) {
	s := newSite(t, 3)
	s.produce(5000)
	r := s.open()
	_, err := read(r, 0, 200_000)
	s.must(err)
	evict(r)
	s.deleteRecords(1)
	if size, want := s.size(r.Text), 200_000+len(s.readRest(r, 200_000)); size != int64(want) {
		t.Errorf("the size is %d, want %d", size, want)
	}
}

// TestDamage damages a batch after its partition was measured.
func TestDamage(t *testing.T) {
	s := newSite(t, 3)
	s.produce(10)
	s.produce(10)
	s.produce(10)
	whole := s.size(s.text())
	segment := filepath.Join(s.store.LogDirs()[0], "t-1", "00000000000000000000.log")
	fixture.EditFile(t, segment, func(b []byte) []byte { return fixture.Flip(len(b) / 2)(b) })

	r := s.open()
	before, err := read(r, 0, 1<<20)
	s.must(err)
	for range 2 {
		if _, err := read(r, int64(len(before)), 1); len(before) == 0 || !batch.IsCorruption(err) {
			t.Errorf("after %d bytes: %v", len(before), err)
		}
	}
	s.texts.Info.SkipCorrupt = true
	rest := s.readRest(s.open(), 0)
	if size := s.size(s.text()); bytes.Count(rest, []byte("\n")) != 80 || size != int64(len(rest)) {
		t.Errorf("%d of %d bytes are left, and the size is %d", len(rest), whole, size)
	}
}

// TestBusyTopic adds records at each snapshot. A reader must still find an end, and get them after it.
func TestBusyTopic(t *testing.T) {
	s := newSite(t, 2)
	snapshots := 0
	s.texts.AwaitWriters = func(context.Context, string) error {
		snapshots++
		if snapshots < 1000 {
			s.produce(1)
		}
		return nil
	}
	r := s.open()
	r.StopAtKnownEnd(true)
	text := s.readRest(r, 0)
	if !bytes.Equal(text, s.merged()) || snapshots != 1 {
		t.Errorf("the reader has %d bytes after %d snapshots", len(text), snapshots)
	}
	r.StopAtKnownEnd(false)
	if more, err := read(r, int64(len(text)), 1); len(more) == 0 {
		t.Errorf("it gets no new records after the end: %v", err)
	}
}

func TestPausedReadersFreeMemory(t *testing.T) {
	s := newSite(t, 4)
	for range 5 {
		s.produce(2000)
	}
	var readers []*Reader
	for range 5 {
		r := s.open()
		_, err := read(r, 0, 1)
		s.must(err)
		readers = append(readers, r)
	}
	fixture.Eventually(t, func() bool { return s.texts.budget.Merges() <= 1 })
	want := s.merged()[1:]
	for _, r := range readers {
		if !bytes.Equal(s.readRest(r, 1), want) {
			t.Error("the text differs after the pause")
		}
	}
}

// TestWideMergesAreLimited has more readers than may merge at a time. Some pause, and all go back.
func TestWideMergesAreLimited(t *testing.T) {
	s := newSite(t, widePartitions+1)
	for range 3 {
		s.produce(100)
	}
	want := s.merged()
	var readers []*Reader
	for range 3 * wideMerges {
		r := s.open()
		_, err := read(r, 0, 1)
		s.must(err)
		readers = append(readers, r)
		if running := s.texts.budget.Merges(); running > wideMerges+1 {
			t.Fatalf("%d merges run", running)
		}
	}
	var wg sync.WaitGroup
	for _, r := range readers {
		wg.Go(func() {
			rest := s.readRest(r, 1)
			evict(r)
			if !bytes.Equal(rest, want[1:]) || !bytes.Equal(s.readRest(r, 0), want) {
				t.Error("the text differs")
			}
		})
	}
	wg.Wait()
}

func TestLimits(t *testing.T) {
	s := newSite(t, 4)
	for range 10 {
		s.produce(2000)
	}
	s.texts.MostJump = 6 << 20
	r := s.open()
	estimate, isExact, err := r.Announce(t.Context())
	if want := 2 * len(s.merged()); err != nil || isExact || estimate < int64(want) {
		t.Errorf("the estimate is %d, %v, want over %d: %v", estimate, isExact, want, err)
	}
	if _, err := read(r, s.size(r.Text)-1, 1); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a long jump: %v", err)
	}
	_, err = read(r, 5<<20, 1)
	s.must(err)

	s.texts.MostJump = math.MaxInt64
	r = s.open()
	_, _, err = r.Announce(t.Context())
	s.must(err)
	r.SetUpperHalf(textfile.Refused)
	if _, err := read(r, estimate-100, 10); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a jump to the end of the estimate: %v", err)
	}
}

func TestNumbering(t *testing.T) {
	s := newSite(t, 2)
	s.produce(10)
	number := func(text *Text) uint64 {
		s.size(text)
		n, err := text.CurrentNumbering(t.Context())
		s.must(err)
		return n
	}
	open := s.open()
	first := number(open.Text)
	if number(s.text()) != first {
		t.Error("the same text has another number")
	}
	s.produce(10)
	if grown, fresh := number(open.Text), number(s.text()); grown == fresh || fresh == first {
		t.Errorf("texts in other orders have the numbers %d, %d and %d", first, grown, fresh)
	}
}

func TestLogsChange(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*site, *Reader) error
		want   error
	}{
		"partition deleted": {func(s *site, _ *Reader) error {
			return s.store.DeletePartition(s.t.Context(), s.partition(1).TopicPartition())
		}, layout.ErrDeleted},
		"topic created again": {func(s *site, _ *Reader) error {
			return errors.Join(s.store.DeleteTopic(s.t.Context(), "t"), s.store.CreateTopic(s.t.Context(), "t", 2, nil))
		}, layout.ErrDeleted},
		"truncated": {func(_ *site, r *Reader) error { // a store never truncates its logs
			r.logs[1].Truncation = &partition.Truncation{}
			r.logs[1].Truncation.Next.Store(&partition.Truncation{End: 5})
			return nil
		}, syscall.ESTALE},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 2)
			s.produce(10)
			unread := s.open()
			atEnd := s.open()
			end := len(s.readRest(atEnd, 0))
			s.must(test.change(s, unread))
			if name == "truncated" {
				s.must(test.change(s, atEnd))
			}
			_, unreadErr := read(unread, 0, 100)
			_, endErr := read(atEnd, int64(end), 100)
			if !errors.Is(unreadErr, test.want) || !errors.Is(endErr, test.want) {
				t.Errorf("at the start: %v; at the end: %v", unreadErr, endErr)
			}
		})
	}
}
