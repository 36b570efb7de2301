package txn

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// testLog is a log of sealed segments.
type testLog struct {
	env       *segment.Env
	segs      []*segment.Segment
	end       int64
	snapshots map[int64][]index.ProducerEntry // at the start of each segment
	own       bool
}

func newTestLog(t *testing.T) *testLog {
	t.Helper()
	e := &segment.Env{
		Disk: memdisk.New(), Log: slog.New(slog.DiscardHandler), Dir: "/p-0", Renumbered: func() bool { return false },
		Rebuilt: func(*segment.Segment, []byte, []byte) {}, Retired: func(*segment.Segment) {},
	}
	e.Shared = segment.NewShared(e.Disk, time.Now, segment.Limits{Files: 10, Indexes: 1 << 20, Decoded: 1 << 20, Budget: 1 << 20})
	topic := config.NewTopic(nil, nil, batch.CodecNone)
	e.Config.Store(&topic)
	if err := e.Disk.Mkdir(e.Dir); err != nil {
		t.Fatal(err)
	}
	return &testLog{env: e, snapshots: map[int64][]index.ProducerEntry{}}
}

func (l *testLog) Writable() bool                   { return l.own }
func (l *testLog) LiveSegments() []*segment.Segment { return l.segs }
func (l *testLog) LogStartOffset() int64            { return l.segs[0].Base }
func (l *testLog) EndOffset() int64                 { return l.end }
func (l *testLog) CountCorruption(error)            {}
func (l *testLog) NewestSnapshot(segs []*segment.Segment) ([]index.ProducerEntry, int) {
	for i := len(segs) - 1; i > 0; i-- {
		if entries, ok := l.snapshots[segs[i].Base]; ok {
			return entries, i
		}
	}
	return nil, 0
}

func (*testLog) SnapshotAtEnd([]*segment.Segment) (_ []index.ProducerEntry, offset, pos int64, ok bool) {
	return nil, 0, 0, false
}

// addSegment adds a segment with these bytes, which ends at an offset.
func (l *testLog) addSegment(t *testing.T, log []byte, end int64) {
	t.Helper()
	name := l.env.Path(layout.SegmentFile(l.end, layout.SuffixLog))
	err := layout.WriteFile(l.env.Disk, name, log, false)
	info, err2 := l.env.Disk.Stat(name)
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	s := segment.New(l.env, segment.File{Base: l.end, Info: info})
	s.SealAt(int64(len(log)), end)
	l.segs, l.end = append(l.segs, s), end
}

const transactional batch.Attributes = 1 << 4

// newBatch returns a batch of one record: the marker, if it is not nil, or data. Producer 0 does not
// use transactions.
func newBatch(t *testing.T, offset, producer int64, marker *Marker) []byte {
	t.Helper()
	opts := batch.BuilderOptions{Producer: &batch.Producer{ID: producer}, Transactional: producer > 0 || marker != nil}
	key, value := []byte("key"), make([]byte, 100)
	if marker != nil {
		opts.Control, opts.Producer.BaseSequence = true, -1
		key, value = binary.BigEndian.AppendUint16(make([]byte, 2), uint16(marker.kind)), make([]byte, 6)
	}
	return testbatch.At(t, offset, opts, func(b *batch.Builder) { b.Append(1000, key, value, nil) })
}

// TestOneState: appends, and readers that start at a snapshot or at the start of the log, all come to
// the same result. A replay leaves the same producers as the appends.
func TestOneState(t *testing.T) {
	for seed := range uint64(200) {
		rng := fixture.Rand(seed)
		l, appended := newTestLog(t), NewProducers(nil, 0)
		open, aborted := map[int64][]int64{}, map[int64]bool{} // the offsets of transactions
		var headers []batch.Header
		for range 1 + rng.IntN(4) {
			l.snapshots[l.end] = appended.Entries()
			var log []byte
			end := l.end
			for range 1 + rng.IntN(20) {
				var marker *Marker
				producer := rng.Int64N(4)
				if rng.IntN(3) == 0 {
					marker = &Marker{kind: batch.ControlType(rng.IntN(2))}
					for _, offset := range open[producer] {
						aborted[offset] = marker.kind == batch.ControlAbort
					}
					delete(open, producer)
				} else if producer > 0 {
					open[producer] = append(open[producer], end)
				}
				raw := newBatch(t, end, producer, marker)
				h, err := batch.ParseHeader(raw)
				if err != nil {
					t.Fatal(err)
				}
				appended.Add(&h, marker)
				headers, log, end = append(headers, h), append(log, raw...), end+1
			}
			l.addSegment(t, log, end)
		}
		stable := l.end
		for _, offsets := range open {
			stable = min(stable, offsets[0])
		}

		entries, i := l.NewestSnapshot(l.segs)
		replayed := NewProducers(entries, l.segs[i].Base)
		for _, s := range l.segs[i:] {
			if err := replayed.Replay(l, s, 0); err != nil {
				t.Fatal(err)
			}
		}
		own, fromStart := *l, *l
		own.own, fromStart.snapshots = true, nil
		for name, c := range map[string]struct {
			log   *testLog
			state *Producers
		}{
			"appended": {&own, appended}, "replayed": {&own, replayed},
			"read from a snapshot": {l, NewProducers(nil, 0)}, "read from the start": {&fromStart, NewProducers(nil, 0)},
		} {
			txns := Transactions{Log: c.log}
			txns.Track(c.state)
			if got, err := txns.StableOffset(); got != stable || err != nil {
				t.Fatalf("seed %d, %s: last stable offset %d, %v, want %d", seed, name, got, err, stable)
			}
			for _, h := range headers {
				if got, err := txns.Hides(&h); got != aborted[h.BaseOffset] || err != nil {
					t.Fatalf("seed %d, %s: offset %d is hidden: %t, %v", seed, name, h.BaseOffset, got, err)
				}
			}
			if diff := cmp.Diff(appended.AbortedIn(0, l.end), txns.AbortedIn(0, l.end)); diff != "" {
				t.Fatalf("seed %d, %s: aborted transactions: %s", seed, name, diff)
			}
		}
		if diff := cmp.Diff(appended.Entries(), replayed.Entries()); diff != "" {
			t.Fatalf("seed %d: replayed producers: %s", seed, diff)
		}
	}
}

// TestDamageEndsTransactions: damage that may hide a marker ends the open transactions, for a replay as
// for readers. Readers get an error for their records.
func TestDamageEndsTransactions(t *testing.T) {
	l := newTestLog(t)
	log := newBatch(t, 0, 1, nil)
	from := len(log)
	log = append(log, newBatch(t, 1, 1, &Marker{kind: batch.ControlCommit})...)
	log = append(log, newBatch(t, 2, 1, nil)...)
	for i := from; i < len(log); i++ {
		log[i] ^= 0xa5
	}
	l.addSegment(t, append(log, newBatch(t, 3, 2, nil)...), 4)
	replayed := NewProducers(nil, 0)
	if err := replayed.Replay(l, l.segs[0], 0); err != nil {
		t.Fatal(err)
	}
	own := *l
	own.own = true
	for _, log := range []*testLog{l, &own} {
		txns := Transactions{Log: log}
		txns.Track(replayed)
		stable, err := txns.StableOffset()
		hidden, doubt := txns.Hides(&batch.Header{ProducerID: 1, Attributes: transactional})
		if stable != 3 || err != nil || !hidden || !errors.Is(doubt, ErrInDoubt) {
			t.Errorf("own log %t: last stable offset %d, %v; hidden %t, %v", log.own, stable, err, hidden, doubt)
		}
	}
}

// TestAbortAfterDamage: a transaction that was aborted after a damaged part is not in doubt if the
// transaction index has it. A replay keeps its entry.
func TestAbortAfterDamage(t *testing.T) {
	l := newTestLog(t)
	log := newBatch(t, 0, 1, nil)
	from := len(log)
	log = append(log, newBatch(t, 1, 0, nil)...)
	log = append(log, newBatch(t, 2, 0, nil)...)
	for i := from; i < len(log); i++ {
		log[i] ^= 0xa5
	}
	log = append(log, newBatch(t, 3, 1, nil)...)
	log = append(log, newBatch(t, 4, 1, &Marker{kind: batch.ControlAbort})...)
	l.addSegment(t, log, 5)
	want := index.AbortedTxn{ProducerID: 1, FirstOffset: 0, LastOffset: 4, LastStableOffset: 5}
	if err := layout.WriteFile(l.env.Disk, l.segs[0].Path(layout.SuffixTxn), want.Append(nil), false); err != nil {
		t.Fatal(err)
	}
	replayed := NewProducers(nil, 0)
	if err := replayed.Replay(l, l.segs[0], 0); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[int64]index.AbortedTxn{4: want}, replayed.AbortedIn(0, 5)); diff != "" {
		t.Error(diff)
	}
}

// TestProducersOfOneTime: if there are too many producers with equal timestamps, only a tenth is
// forgotten. Those with an open transaction and those that wrote last are kept.
func TestProducersOfOneTime(t *testing.T) {
	ps := NewProducers(nil, 0)
	for id := range int64(MostProducers + 1) {
		h := batch.Header{ProducerID: id, MaxTimestamp: 1000, BaseOffset: id, Magic: batch.Magic}
		if id == 0 {
			h.Attributes = transactional
		}
		ps.Add(&h, nil)
	}
	if got, want := len(ps.ByID), MostProducers-MostProducers/10+1; got != want {
		t.Errorf("%d producers are left, want %d", got, want)
	}
	for id, known := range map[int64]bool{0: true, 1: false, MostProducers / 10: false, MostProducers/10 + 1: true, MostProducers: true} {
		if got := ps.ByID[id] != nil; got != known {
			t.Errorf("producer %d is known: %v", id, got)
		}
	}
}
