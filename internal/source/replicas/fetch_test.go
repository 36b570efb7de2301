package replicas

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

func TestMain(m *testing.M) { fixture.Main(m) }

func openSet(tb testing.TB, stateDir string, opts logstore.Options, dirs ...string) *Set {
	tb.Helper()
	s, err := Open(dirs, stateDir, teststore.WithoutTimers(opts))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { s.Close() })
	return s
}

// firstLog returns the log of p-0.
func firstLog(s *Set) source.StoredLog { return s.Catalog(true).ByName["p"].Logs[0] }

// fetchOnce returns a fetch with its batches in Bytes.
func fetchOnce(log source.StoredLog, r source.FetchRange) (source.Fetched, error) {
	f, err := log.Fetch(r)
	if err == nil && f.File.Size > 0 {
		stored := make([]byte, f.File.Size)
		err = f.File.Segment.ReadFull(stored, f.File.Pos)
		f.Bytes = append(f.Bytes, stored...)
	}
	return f, err
}

// consume reads as a consumer does, up to the end or an error. It returns the batches with records, without markers.
func consume(log source.StoredLog, from, maxBytes int64, committed bool) (got []byte, _ error) {
	for {
		f, err := fetchOnce(log, source.FetchRange{Offset: from, MaxBytes: maxBytes, AtLeastOne: true, Committed: committed})
		if err != nil || len(f.Bytes) == 0 {
			return got, err
		}
		aborting, records := map[int64]bool{}, 0
		for h, b := range batch.All(f.Bytes) {
			if h.NextOffset() <= from || !batch.VerifyCRC(b, h) || int64(len(f.Bytes)) > max(maxBytes, int64(len(b))) {
				return got, fmt.Errorf("offset %d: got %+v in %d bytes", from, h, len(f.Bytes))
			}
			for from = h.NextOffset(); len(f.Aborted) > 0; {
				i := slices.IndexFunc(f.Aborted, func(a index.AbortedTxn) bool { return a.FirstOffset < from })
				if i < 0 {
					break
				}
				aborting[f.Aborted[i].ProducerID] = true
				f.Aborted = slices.Delete(f.Aborted, i, i+1)
			}
			records += int(h.Count)
			if h.Attributes.Control() {
				delete(aborting, h.ProducerID)
			} else if h.Count > 0 && !aborting[h.ProducerID] {
				got = append(got, b...)
			}
		}
		if records == 0 && f.File.Size > 0 && from < f.Stable {
			return got, fmt.Errorf("only empty batches up to offset %d", from)
		}
		if from != f.Next {
			return got, fmt.Errorf("the batches end at %d, but Next is %d", from, f.Next)
		}
	}
}

// TestTransactions compares read_committed from any offset with a model, for transactions that cross segments.
// Before the end, no fetch has only batches that a cleaner has emptied.
func TestTransactions(t *testing.T) {
	fixture.Check(t, func(r *rapid.T) {
		segments, base, offset := map[int64][]byte{0: nil}, int64(0), int64(0)
		var batches [][]byte        // by their last offset; nil if a consumer doesn't get it
		open := map[int64][]int64{} // the last offsets of each producer's batches
		first := map[int64]int64{}
		for range rapid.IntRange(1, 40).Draw(r, "batches") {
			if offset > base && rapid.IntRange(0, 4).Draw(r, "roll") == 0 {
				base = offset
			}
			producer, b, shown := rapid.Int64Range(0, 3).Draw(r, "producer"), []byte(nil), true
			switch kind := rapid.IntRange(0, 3).Draw(r, "kind"); {
			case producer == 0:
				b = testbatch.Values(t, offset, 1, "a", "b")
				batches = append(batches, nil)
			case kind < 2 && open[producer] != nil:
				b, shown = testbatch.Marker(t, offset, producer, []batch.ControlType{batch.ControlAbort, batch.ControlCommit}[kind]), false
				for _, aborted := range open[producer][:len(open[producer])*(1-kind)] {
					batches[aborted] = nil
				}
				delete(open, producer)
				delete(first, producer)
			default:
				if b = testbatch.Txn(t, offset, producer, 1); open[producer] == nil {
					first[producer] = offset
				}
				open[producer] = append(open[producer], offset)
			}
			if shown && rapid.Bool().Draw(r, "emptied") {
				b, shown = testbatch.Emptied(t, b), false
			}
			if segments[base], batches = append(segments[base], b...), append(batches, nil); shown {
				batches[len(batches)-1] = b
			}
			offset = int64(len(batches))
		}
		stable := offset
		for _, begins := range first {
			stable = min(stable, begins)
		}
		s := openSet(t, "", logstore.Options{}, testbatch.Broker(t, segments))
		defer s.Close()
		for range 4 { // the later ones find verified spans
			from, most := rapid.Int64Range(0, offset).Draw(r, "from"), rapid.Int64Range(0, 1000).Draw(r, "bytes")
			got, err := consume(firstLog(s), from, most, true)
			if want := slices.Concat(batches[min(from, stable):stable]...); err != nil || !bytes.Equal(got, want) {
				r.Fatalf("from %d: got %d bytes, want %d: %v", from, len(got), len(want), err)
			}
		}
	})
}

// TestGaps checks that consumers get past offsets that the cleaner has removed, also at the end of the log.
func TestGaps(t *testing.T) {
	first, second := testbatch.Log(t, 0, 2, "v"), testbatch.Log(t, 7, 9, "v")
	dir := testbatch.Broker(t, map[int64][]byte{0: first, 5: second, 20: nil})
	fixture.WriteFile(t, filepath.Join(dir, "cleaner-offset-checkpoint"), []byte("0\n1\np 0 20\n"))
	log := firstLog(openSet(t, "", logstore.Options{}, dir))
	if got, err := consume(log, 0, 1<<20, true); err != nil || !bytes.Equal(got, slices.Concat(first, second)) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
	if f, err := log.Fetch(source.FetchRange{Offset: 9, MaxBytes: 1 << 20}); err != nil || f.Next != 20 {
		t.Errorf("after the last record: continues at %d, %v", f.Next, err)
	}
}

// TestDiscardedDamageIsSent: a log without gaps has none for clients either, and empty batches still don't come alone.
func TestDiscardedDamageIsSent(t *testing.T) {
	empty, records := testbatch.Emptied(t, testbatch.Values(t, 0, 1, "v")), testbatch.Log(t, 1, 3, "v")
	dir := testbatch.Broker(t, map[int64][]byte{0: empty, 1: records})
	fixture.WriteFile(t, filepath.Join(dir, "cleaner-offset-checkpoint"), []byte("0\n0\n"))
	f, err := fetchOnce(firstLog(openSet(t, "", logstore.Options{}, dir)), source.FetchRange{MaxBytes: 1 << 20})
	if want := slices.Concat(empty, records); err != nil || !bytes.Equal(f.Bytes, want) {
		t.Errorf("got %d bytes, want %d: %v", len(f.Bytes), len(want), err)
	}
}

// TestGrowingLog follows another process that writes half a batch, begins a segment, deletes one, and truncates the log.
func TestGrowingLog(t *testing.T) {
	b := teststore.NewBroker(t, nil)
	s := openSet(t, "", logstore.Options{}, b.Dir)
	log, seen := firstLog(s), int64(0)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	check := func(from int64, want []byte) {
		t.Helper()
		s.Await(ctx, []source.SeenEnd{{Log: log, End: seen}})
		state, _ := log.State(true)
		if got, err := consume(log, from, 1<<20, true); errors.Join(err, ctx.Err()) != nil || !bytes.Equal(got, want) {
			t.Fatalf("from %d: got %q, want %q: %v", from, got, want, errors.Join(err, ctx.Err()))
		}
		seen = state.End
	}
	two := testbatch.Log(t, 0, 2, "v")
	b.Append(0, two[:len(two)-5])
	check(0, two[:len(two)/2])
	b.Append(0, two[len(two)-5:])
	check(0, two)
	b.Append(2, testbatch.Log(t, 2, 5, "v"))
	check(1, testbatch.Log(t, 1, 5, "v"))
	if err := os.Truncate(b.Path(2), 0); err != nil {
		t.Fatal(err)
	}
	check(0, two)
	b.Append(2, testbatch.Log(t, 2, 4, "other"))
	check(2, testbatch.Log(t, 2, 4, "other"))
	if err := os.Remove(b.Path(0)); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool {
		_, err := consume(log, 0, 1<<20, false)
		return errors.Is(err, partition.ErrOffsetOutOfRange)
	})
}

// TestAwaitAppend checks that an append of this process ends a wait.
func TestAwaitAppend(t *testing.T) {
	s := openSet(t, "", logstore.Options{Config: teststore.FewOffsets}, newStore(t))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	p := teststore.Partition(t, s.stores[0], "p-0")
	appended := make(chan error, 1)
	go func() {
		_, err := p.Append(format.ProducerRecord{Value: []byte("second")})
		appended <- err
	}()
	s.Await(ctx, []source.SeenEnd{{Log: firstLog(s), End: 1}})
	if got, err := consume(firstLog(s), 1, 1<<20, true); errors.Join(err, ctx.Err(), <-appended) != nil || !strings.Contains(string(got), "second") {
		t.Errorf("got %q, %v", got, err)
	}
}

// TestConsumersShareWindows checks that many consumers of one log don't make it read its segments again and again.
func TestConsumersShareWindows(t *testing.T) {
	const consumers = 20
	segments := map[int64][]byte{}
	for i := range int64(consumers) {
		segments[2*i] = slices.Concat(testbatch.Txn(t, 2*i, 7, 1), testbatch.Marker(t, 2*i+1, 7, batch.ControlAbort))
	}
	log := firstLog(openSet(t, "", logstore.Options{}, testbatch.Broker(t, segments))).(*Log)
	var rounds [2]map[*segment.Segment]*window
	for round := range rounds {
		for offset := range segments {
			if f, err := log.Fetch(source.FetchRange{Offset: offset, MaxBytes: 1 << 20, Committed: true}); err != nil || len(f.Aborted) != 1 {
				t.Fatalf("offset %d: %v, %v", offset, f.Aborted, err)
			}
		}
		rounds[round] = maps.Clone(log.windows.of)
	}
	if len(rounds[0]) != consumers || !maps.Equal(rounds[0], rounds[1]) {
		t.Errorf("%d windows were kept, or they were built again", len(rounds[0]))
	}
}
