package replicas

import (
	"bytes"
	"context"
	"errors"
	"fmt"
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
		f.Bytes = make([]byte, f.File.Size)
		err = f.File.Segment.ReadFull(f.Bytes, f.File.Pos)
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
		aborting := map[int64]bool{}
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
			if h.Attributes.Control() {
				delete(aborting, h.ProducerID)
			} else if h.Count > 0 && !aborting[h.ProducerID] {
				got = append(got, b...)
			}
		}
		if from != f.Next {
			return got, fmt.Errorf("the batches end at %d, but Next is %d", from, f.Next)
		}
	}
}

// TestTransactions compares read_committed from any offset with a model, for transactions that cross segments.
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

// TestFlippedBits flips each bit of a log before its last batch. A consumer must get the right batches
// until it gets an error, and with SkipCorrupt all that are intact. No checksum covers the leader epoch.
func TestFlippedBits(t *testing.T) {
	whole := testbatch.Log(t, 0, 6, "v")
	size := len(whole) / 6
	withoutEpochs := func(b []byte) []byte {
		for i := 0; i < len(b); i += size {
			batch.SetPartitionLeaderEpoch(b[i:], 0)
		}
		return b
	}
	b, whole := teststore.NewBroker(t, nil), withoutEpochs(whole)
	var bits []int
	for bit := range 8 * 5 * size {
		bits = append(bits, bit)
	}
	for _, bit := range fixture.Sample(bits, 7) {
		log, hit := slices.Clone(whole), bit/8/size
		log[bit/8] ^= 1 << (bit % 8)
		b.Write(0, log[:3*size])
		b.Write(3, log[3*size:])
		for _, skip := range []bool{false, true} {
			s := openSet(t, "", logstore.Options{SkipCorrupt: skip}, b.Dir)
			for _, from := range []int{0, 0, hit, hit + 1} {
				got, err := consume(firstLog(s), int64(from), 1<<20, false)
				got, want := withoutEpochs(got), whole[from*size:]
				intact := slices.Concat(whole[min(from, hit)*size:hit*size], whole[(hit+1)*size:])
				if all := err == nil && bytes.Equal(got, want); !all &&
					(skip && (err != nil || !bytes.Equal(got, intact)) || !skip && (!batch.IsCorruption(err) || !bytes.HasPrefix(want, got))) {
					t.Errorf("batch %d, byte %d, bit %d, skip %v, from %d: got %d batches, %v", hit, bit/8%size, bit%8, skip, from, len(got)/size, err)
				}
			}
			s.Close()
		}
	}
}

// TestDamageAfterTheFirstFetch overwrites a file whose batches have been verified.
func TestDamageAfterTheFirstFetch(t *testing.T) {
	whole := testbatch.Log(t, 0, 3, "v")
	b := teststore.NewBroker(t, whole)
	if err := os.Chtimes(b.Path(0), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	log := firstLog(openSet(t, "", logstore.Options{}, b.Dir))
	if got, err := consume(log, 0, 1<<20, false); err != nil || !bytes.Equal(got, whole) {
		t.Fatalf("got %d bytes, %v", len(got), err)
	}
	fixture.EditFile(t, b.Path(0), fixture.Flip(len(whole)/3*2-2))
	if got, err := consume(log, 0, 1<<20, false); !batch.IsCorruption(err) || !bytes.Equal(got, whole[:len(whole)/3]) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
}

// TestDamagedMarker checks that the records of a transaction are not taken for committed if damage hides its abort.
func TestDamagedMarker(t *testing.T) {
	plain, marker := testbatch.Values(t, 0, 1, "a"), testbatch.Marker(t, 2, 7, batch.ControlAbort)
	marker[len(marker)-3] ^= 1
	dir := testbatch.Broker(t, map[int64][]byte{0: slices.Concat(plain, testbatch.Txn(t, 1, 7, 1), marker, testbatch.Values(t, 3, 1, "b"))})
	for _, skip := range []bool{false, true} {
		got, err := consume(firstLog(openSet(t, "", logstore.Options{SkipCorrupt: skip}, dir)), 0, 1<<20, true)
		if !bytes.HasPrefix(got, plain) || bytes.Contains(got, []byte("v1")) || skip && err != nil || !skip && !batch.IsCorruption(err) {
			t.Errorf("skip %v: got %q, %v", skip, got, err)
		}
	}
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
	b.Write(0, two[:len(two)-5])
	check(0, two[:len(two)/2])
	b.Write(0, two)
	check(0, two)
	b.Write(2, testbatch.Log(t, 2, 5, "v"))
	check(1, testbatch.Log(t, 1, 5, "v"))
	b.Write(2, testbatch.Log(t, 2, 4, "other"))
	check(2, testbatch.Log(t, 2, 4, "other"))
	if err := os.Remove(b.Path(0)); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool {
		_, err := consume(log, 0, 1<<20, false)
		return errors.Is(err, logstore.ErrOffsetOutOfRange)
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
		_, err := p.Append(logstore.ProducerRecord{Value: []byte("second")})
		appended <- err
	}()
	s.Await(ctx, []source.SeenEnd{{Log: firstLog(s), End: 1}})
	if got, err := consume(firstLog(s), 1, 1<<20, true); errors.Join(err, ctx.Err(), <-appended) != nil || !strings.Contains(string(got), "second") {
		t.Errorf("got %q, %v", got, err)
	}
}
