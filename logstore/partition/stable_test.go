package partition

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// TestStableOffset checks that the last stable offset of a broker's log is the one that readers of
// committed records get.
func TestStableOffset(t *testing.T) {
	logs := fixture.Unpack(t, "logs")
	s := openStore(t, logs, options{readOnly: true, isolation: txn.ReadUncommitted})
	committed := openStore(t, logs, options{readOnly: true})
	files, err := os.ReadDir(logs)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if !f.IsDir() {
			continue
		}
		p := s.log(t, f.Name())
		want, err := committed.log(t, f.Name()).LastStableOffset()
		if err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second call reads only new batches
			got, err := p.StableOffset()
			if err != nil || got != want {
				t.Errorf("%s is stable up to %d, %v, want %d", p.Name(), got, err, want)
			}
		}
	}
}

// TestStableOffsetFollows checks that the last stable offset stays at an open transaction until its
// marker is there, also if the transaction is only known from a snapshot.
func TestStableOffsetFollows(t *testing.T) {
	txn := func(base int64) []byte {
		raw := newBatch(t, batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 7}}, 1, "x")
		batch.SetBaseOffset(raw, base)
		return raw
	}
	first := slices.Concat(testbatch.Values(t, 0, 1, "a"), txn(1))
	second := testbatch.Values(t, 2, 1, "b", "c")
	dir := testbatch.Broker(t, map[int64][]byte{0: first, 2: second})
	snapshot := index.AppendProducers(nil, []index.ProducerEntry{{ProducerID: 7, LastSequence: -1, LastOffset: 1, CurrentTxnFirstOffset: 1}})
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(2, layout.SuffixProducers)), snapshot)
	s := openStore(t, dir, options{readOnly: true})
	check := func(want int64) {
		t.Helper()
		if got := s.log(t, "p-0").Status().LastStableOffset; got == nil || *got != want {
			t.Errorf("stable up to %v, want %d", got, want)
		}
	}
	check(1)
	second = slices.Concat(second, commitMarker(t, 4, 7))
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(2, layout.SuffixLog)), second)
	check(5)
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(2, layout.SuffixLog)), slices.Concat(second, txn(5), testbatch.Values(t, 6, 1, "d")))
	check(5)
}

// TestStableOffsetAtLogStart deletes the first records of an open transaction. The last stable
// offset must stay at the log start offset: while the log is open, after a start, and for another
// process that reads the log.
func TestStableOffsetAtLogStart(t *testing.T) {
	dir := t.TempDir()
	topic := map[string]string{"segment.bytes": "200"}
	s := openStore(t, dir, options{topic: topic, isolation: txn.ReadUncommitted})
	p := s.log(t, "t-0")
	opts := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 7}}
	raw := newBatch(t, opts, testNow, "open")
	h, err := batch.ParseHeader(raw)
	if err == nil {
		_, err = p.AppendProduced(&h, nil, raw, []segment.Batch{{Size: len(raw), Records: 1, MaxTimestamp: testNow}}, testNow)
	}
	if err != nil {
		t.Fatal(err)
	}
	for range 10 {
		put(t, p, "a", "b", "c")
	}
	const start = 20
	if at, err := p.DeleteRecords(start); err != nil || at != start || p.Segments()[0].Base == 0 {
		t.Fatalf("log start offset %d, first segment %d, %v", at, p.Segments()[0].Base, err)
	}
	check := func(s *testStore) {
		t.Helper()
		p := s.log(t, "t-0")
		stable, err := p.StableOffset()
		committed, err2 := p.LastStableOffset()
		if stable != start || committed != start || err != nil || err2 != nil {
			t.Errorf("last stable offset %d, %v; for committed records %d, %v; want %d", stable, err, committed, err2, start)
		}
	}
	check(s)
	check(openStore(t, dir, options{readOnly: true, isolation: txn.ReadUncommitted}))
	closeStore(t, s)
	check(openStore(t, dir, options{topic: topic, isolation: txn.ReadCommitted}))
	check(openStore(t, dir, options{readOnly: true, isolation: txn.ReadCommitted}))
}

// TestAwaitEarlierTransactions checks that AwaitTransactions also reads what comes before the snapshot where
// StableOffset begins, but only if the log shows a sign of transactions.
func TestAwaitEarlierTransactions(t *testing.T) {
	for hasTransaction, last := range map[bool][]byte{false: testbatch.Values(t, 2, 1, "c"), true: testbatch.Txn(t, 2, 7, 1)} {
		dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Values(t, 0, 1, "a", "b"), 2: last})
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(2, layout.SuffixProducers)), index.AppendProducers(nil, nil))
		p := openStore(t, dir, options{readOnly: true}).log(t, "p-0")
		if _, err := p.StableOffset(); err != nil || !p.Txns.IsBehind(0) {
			t.Fatalf("StableOffset has read the whole log, %v", err)
		}
		err := p.AwaitTransactions(t.Context())
		if hasReadAll := !p.Txns.IsBehind(0); err != nil || hasReadAll != hasTransaction {
			t.Errorf("with a transaction: %t; AwaitTransactions has read the whole log: %t, %v", hasTransaction, hasReadAll, err)
		}
	}
}

// commitMarker returns the control batch that commits a transaction.
func commitMarker(t testing.TB, base, producer int64) []byte {
	t.Helper()
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{Transactional: true, Control: true, Producer: &batch.Producer{ID: producer, BaseSequence: -1}})
	b.Append(1000, []byte{0, 0, 0, byte(batch.ControlCommit)}, make([]byte, 6), nil)
	raw, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	batch.SetBaseOffset(raw, base)
	return raw
}
