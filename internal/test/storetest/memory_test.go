package storetest

import (
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
	"weak"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// TestDeletedSegmentsAreCollected checks that no cache, timer or view keeps a deleted segment in
// memory.
func TestDeletedSegmentsAreCollected(t *testing.T) {
	for _, isolation := range []txn.Isolation{txn.ReadUncommitted, txn.ReadCommitted} {
		s := openStore(t, t.TempDir(), logstore.Options{Isolation: isolation})
		p := teststore.NewTopic(t, s, "t", map[string]string{"compression.type": "zstd", "segment.bytes": "2000"})
		follower := p.View(format.Values).Open()
		defer follower.Close()
		var old []weak.Pointer[segment.Segment]
		random := rand.New(rand.NewPCG(5, 5))
		for range 50 {
			teststore.Produce(t, p, string(hexValue(random, 500)), string(hexValue(random, 500)))
		}
		for _, seg := range p.Views.Log.Segments() {
			old = append(old, weak.Make(seg))
		}
		readEveryWay(t, p)
		if _, err := follower.Read(0, 100); err != nil {
			t.Fatal(err)
		}
		if _, err := p.DeleteRecords(p.EndOffset()); err != nil {
			t.Fatal(err)
		}
		teststore.Produce(t, p, "new")
		for f := range format.Count {
			if _, err := p.View(f).SizeContext(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		const kept = 2 // the active one, and the one that the reader has reached
		for begun := time.Now(); ; runtime.GC() {
			alive := 0
			for _, seg := range old {
				if seg.Value() != nil {
					alive++
				}
			}
			if alive <= kept && len(old) > 10*kept {
				break
			}
			if time.Since(begun) > 20*time.Second {
				t.Fatalf("%d of %d segments are still in memory", alive, len(old))
			}
		}
	}
}

// readEveryWay reads a log in such a way that each cache has data of each segment.
func readEveryWay(t *testing.T, p *logstore.Partition) {
	t.Helper()
	for f := range format.Count {
		teststore.Text(t, p, f)
	}
	for offset := range p.EndOffset() {
		l, err := p.Locate(offset)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.OffsetForTime(l.Timestamp); err != nil {
			t.Fatal(err)
		}
	}
}

// TestReaderLosesItsMemory checks that a reader whose memory the cleaner takes, within a large record
// that the cleaner then removes, gets no record twice, and no other record as the rest of the line.
func TestReaderLosesItsMemory(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New(), DecodeBudget: 8 << 20, ByHand: true})
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "20000000", "max.message.bytes", "16777216", "compression.type", "zstd"))
	random := rand.New(rand.NewPCG(1, 1))
	first, large := string(hexValue(random, 1_500_000)), string(hexValue(random, 5_000_000))
	teststore.Put(t, p, "first", first)
	teststore.Put(t, p, "large", large)
	teststore.Roll(t, p)
	teststore.Put(t, p, "large", "new")
	teststore.Roll(t, p)
	r := p.View(format.Values).Open()
	defer r.Close()
	want := first + "\n" + large + "\nnew\n"
	var text strings.Builder
	for compacted := false; ; {
		b, err := r.Read(int64(text.Len()), 1<<20)
		if compacted && errors.Is(err, syscall.ESTALE) {
			want = want[:min(text.Len(), len(first)+len(large)+1)]
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if len(b.B) == 0 {
			break
		}
		text.Write(b.B)
		b.Release()
		if text.Len() >= 3<<20 && !compacted { // within the large record
			compacted = true
			if _, err := p.Compact(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if text.String() != want {
		t.Errorf("got %d bytes that end with %q, want %d", text.Len(), text.String()[text.Len()-10:], len(want))
	}
}

// hexValue returns a value that a compressed batch stores in half its size.
func hexValue(random *rand.Rand, size int) []byte {
	b := make([]byte, size/2)
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return []byte(hex.EncodeToString(b))
}

// TestBombs reads a batch that is too large when decompressed. Many readers share the memory, and
// get an error that names the batch.
func TestBombs(t *testing.T) {
	t.Parallel()
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{Codec: batch.CodecGzip})
	b.AppendValue(1000, make([]byte, 40<<20))
	bomb, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	log := append(bomb, testbatch.Values(t, 1, 1000, "after")...)
	s := openStore(t, teststore.NewBroker(t, log).Dir, logstore.Options{ReadOnly: true, DecodeBudget: 16 << 20})
	p := teststore.Partition(t, s, "p-0")
	done := make(chan error, 20)
	for range cap(done) {
		go func() {
			_, err := p.Locate(0)
			done <- err
		}()
	}
	for range cap(done) {
		if err := <-done; !batch.IsCorruption(err) || !strings.Contains(err.Error(), batch.ErrTooLarge.Error()) {
			t.Errorf("read the bomb: %v", err)
		}
	}
	if got := teststore.Value(t, p, 1); got != "after" {
		t.Errorf("the next record is %q", got)
	}
}
