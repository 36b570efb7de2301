package view

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/txn"
)

// TestBrokerHistories lets a broker append, commit, roll, clean and delete at random, between short reads. Readers get
// each record that the log keeps, once, complete and in order. Nothing is read ahead, so a seed always has the
// same result.
func TestBrokerHistories(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			h := newHistory(t, fixture.Rand(seed))
			steps := []func(){h.append, h.append, h.append, h.roll, h.clean, h.delete, h.look, h.read, h.read, h.read}
			for range 120 {
				steps[h.random.IntN(len(steps))]()
				h.log.refresh(t)
			}
		})
	}
}

// history is a broker's log whose batches have one record each, and a view of it.
type history struct {
	t      *testing.T
	random *rand.Rand
	disk   *memdisk.Disk

	batches [][]byte // by offset, nil if the batch was removed
	markers map[int64]bool
	bases   []int64
	stable  int64 // the last stable offset

	log       *testLog
	selection Selection
	view      *View
	readers   [2]historyReader
}

type historyReader struct {
	*Reader
	next int64  // the offset after the last line
	rest string // the text after it
}

func newHistory(t *testing.T, random *rand.Rand) *history {
	h := &history{t: t, random: random, disk: memdisk.New(), markers: map[int64]bool{}, bases: []int64{0}, selection: Everything()}
	writeFile(t, h.disk, segmentPath(0), nil)
	s := newStore(h.disk)
	if random.IntN(2) == 0 {
		s.env.Isolation = txn.ReadUncommitted
	}
	if random.IntN(2) == 0 {
		h.selection.From, h.selection.To = random.Int64N(8), 10+random.Int64N(50)
	}
	h.log = s.open(t, "t", false, nil)
	h.view = h.log.Select(format.Values, h.selection)
	for i := range h.readers {
		h.readers[i].Reader = h.view.Open()
		t.Cleanup(func() { h.readers[i].Close() })
	}
	return h
}

func (h *history) end() int64 { return int64(len(h.batches)) }

func (h *history) append() {
	offset := h.end()
	raw := testbatch.Log(h.t, offset, offset+1, "v")
	switch n := h.random.IntN(5); {
	case n == 0:
		raw = testbatch.Txn(h.t, offset, 1, 1)
	case h.stable == offset:
		h.stable++
	case n == 1:
		raw, h.markers[offset], h.stable = testbatch.Marker(h.t, offset, 1, batch.ControlCommit), true, offset+1
	}
	h.batches = append(h.batches, raw)
	active := slices.Max(h.bases)
	writeFile(h.t, h.disk, segmentPath(active), slices.Concat(h.batches[active:]...))
}

func (h *history) roll() {
	if slices.Max(h.bases) < h.end() {
		h.bases = append(h.bases, h.end())
		writeFile(h.t, h.disk, segmentPath(h.end()), nil)
	}
}

// clean replaces up to three segments by one with fewer records.
func (h *history) clean() {
	i := h.random.IntN(len(h.bases))
	j := min(i+1+h.random.IntN(3), len(h.bases)-1)
	from, to := h.bases[i], h.bases[j]
	if from == to || to > h.stable {
		return
	}
	for offset := from; offset < to; offset++ {
		if !h.markers[offset] && h.random.IntN(4) == 0 {
			h.batches[offset] = nil
		}
	}
	h.removeSegments(i+1, j)
	cleanSegment(h.t, h.disk, from, slices.Concat(h.batches[from:to]...))
}

func (h *history) delete() {
	if h.random.IntN(4) == 0 && len(h.bases) > 1 && h.bases[1] <= h.stable {
		clear(h.batches[:h.bases[1]])
		h.removeSegments(0, 1)
	}
}

func (h *history) removeSegments(i, j int) {
	for _, base := range h.bases[i:j] {
		if err := h.disk.Remove(segmentPath(base)); err != nil {
			h.t.Fatal(err)
		}
	}
	h.bases = slices.Delete(h.bases, i, j)
}

func (h *history) look() {
	_, err := h.view.IsExact(h.t.Context())
	if err == nil && h.random.IntN(2) == 0 {
		_, err = h.view.SizeContext(h.t.Context())
	}
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *history) read() {
	r := &h.readers[h.random.IntN(len(h.readers))]
	if h.random.IntN(12) == 0 {
		r.Close()
		*r = historyReader{Reader: h.view.Open()}
	}
	b := make([]byte, 1+h.random.IntN(12))
	n, err := r.fill(h.t.Context(), b, false)
	if err != nil {
		h.t.Fatal(err)
	}
	lines := strings.Split(r.rest+string(b[:n]), "\n")
	r.rest = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		var offset int64
		if _, err := fmt.Sscanf(line, "v%d\n", &offset); err != nil || offset < r.next {
			h.t.Fatalf("got %q at offset %d", line, r.next)
		}
		h.checkSkipped(r.next, offset)
		r.next = offset + 1
	}
	if end := h.end(); n < len(b) {
		if h.log.Log.ReadsCommitted() {
			end = h.stable
		}
		h.checkSkipped(r.next, end)
	}
}

// checkSkipped checks that the view has no records from one offset up to another.
func (h *history) checkSkipped(from, to int64) {
	for offset := max(from, h.selection.From); offset < min(to, h.selection.To); offset++ {
		if h.batches[offset] != nil && !h.markers[offset] {
			h.t.Fatalf("a reader has missed offset %d", offset)
		}
	}
}
