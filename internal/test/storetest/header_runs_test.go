package storetest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

// A wrongRun is a run of bytes that replace those of a batch, from a position in its header on.
type wrongRun struct {
	in    placed
	at    int
	bytes []byte
}

func (r wrongRun) String() string {
	return fmt.Sprintf("%x at byte %d of batch %d", r.bytes, r.at, r.in.base)
}

// randomRun returns a run that ends within the smallest batch.
func randomRun(random *rand.Rand, in placed, at int) wrongRun {
	lengths := []int{1, 2, 3, 4, 4, 8, 13, 32}
	length := min(lengths[random.IntN(len(lengths))], batch.HeaderSize+4-at)
	fills := []byte{0, 1, 2, 0x7f, 0xff}
	r := wrongRun{in, at, bytes.Repeat([]byte{fills[random.IntN(len(fills))]}, length)}
	if random.IntN(2) == 0 {
		for i := range r.bytes {
			r.bytes[i] = byte(random.IntN(256) >> random.IntN(9)) // small numbers look right most often
		}
	}
	return r
}

// A site is a log in one kind of directory.
type site struct {
	*placedLog
	// start, if not nil, opens and closes the directory as its writer does.
	start func(*testing.T, *placedLog)
	// unsynced is set if the log is above the recovery point. Then its writer cuts it off at damage, and readers take
	// damage at its end for a write in progress.
	unsynced bool
	writable bool
	// gaps is set if no file tells how many offsets the last batches have.
	gaps bool
}

var longConsecutive = [][][2]int64{
	{{0, 3}, {3, 4}, {4, 6}, {6, 7}, {7, 12}},
	{{12, 13}, {13, 15}, {15, 16}, {16, 20}, {20, 21}, {21, 22}, {22, 24}},
}

func newSites(t *testing.T) map[string]site {
	killed, synced, clean := newPlacedStore(t, longConsecutive...)
	startStore := func(t *testing.T, l *placedLog) {
		teststore.Close(t, mustOpen(t, "/logs", logstore.Options{Disk: l.disk}))
	}
	broker := func(segments [][][2]int64, witnesses ...string) *placedLog {
		l := newPlacedLog(t, segments...)
		for _, name := range witnesses {
			lastWitnesses[name](t, l)
		}
		return l
	}
	compacted := broker(withGaps, "recovery point", "offset index", "time index")
	compacted.checkpoint(t, layout.CleanerFile, 23)
	killedMirror, stoppedMirror := newPlacedMirror(t, slices.Concat(longConsecutive...))
	return map[string]site{
		"closed store":           {placedLog: clean, start: startStore, writable: true},
		"synced store":           {placedLog: synced, start: startStore, writable: true},
		"killed store":           {placedLog: killed, start: startStore, writable: true, unsynced: true},
		"stopped broker":         {placedLog: broker(longConsecutive, "recovery point", "offset index", "time index")},
		"broker without indexes": {placedLog: broker(longConsecutive, "recovery point")},
		"killed broker":          {placedLog: broker(longConsecutive, "high watermark"), unsynced: true},
		"compacted broker":       {placedLog: compacted, gaps: true},
		"stopped mirror":         {placedLog: stoppedMirror, start: startMirror},
		"killed mirror":          {placedLog: killedMirror, start: startMirror, unsynced: true, gaps: true},
	}
}

// Whichever bytes of one or two headers are wrong, each reader gets all other batches. For a damaged one it gets
// the right records or an error. A check finds the damage.
func TestWrongRunsInHeaders(t *testing.T) {
	t.Parallel()
	for name, s := range newSites(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cases := s.randomDamage(rand.New(rand.NewPCG(1, uint64(len(name)))))
			for _, runs := range fixture.Sample(fixture.SoakSample(cases, 7), 5) {
				s.try(t, runs...)
			}
		})
	}
}

// randomDamage returns runs that begin at each position of each header, alone and with one in another batch.
func (s site) randomDamage(random *rand.Rand) (cases [][]wrongRun) {
	const framing = 27 // the fields up to here tell where a batch is
	for _, b := range slices.Repeat(s.batches, 4) {
		for at := range batch.HeaderSize {
			if at >= framing && random.IntN(8) > 0 {
				continue
			}
			run := randomRun(random, b, at)
			cases = append(cases, []wrongRun{run})
			if other := s.batches[random.IntN(len(s.batches))]; other != b {
				cases = append(cases, []wrongRun{run, randomRun(random, other, random.IntN(framing))})
			}
		}
	}
	return cases
}

// A wrong length can lead exactly to a later batch, and two neighbors can move by the same number of offsets.
func TestWrongHeadersThatLookRight(t *testing.T) {
	t.Parallel()
	for name, s := range newSites(t) {
		t.Run(name, func(t *testing.T) {
			for i, b := range s.batches[:len(s.batches)-1] {
				next := s.batches[i+1]
				if next.segment != b.segment {
					continue
				}
				file := s.file(t, b)
				length := next.pos - b.pos + batch.StatedSize(file[next.pos:]) - batch.LogOverhead
				s.try(t, wrongRun{b, 8, binary.BigEndian.AppendUint32(nil, uint32(length))})
				if !s.gaps || i+3 < len(s.batches) { // at the end, they look like a real gap
					s.try(t, wrongRun{b, 5, []byte{0x33}}, wrongRun{next, 5, []byte{0x33}})
				}
			}
		})
	}
}

// If nothing tells which of two batches is out of order, both are damage, also at the end of a broker's log.
func TestLastBatchesOutOfOrder(t *testing.T) {
	t.Parallel()
	for _, batches := range [][][2]int64{{{10, 11}, {3, 4}}, {{10, 13}, {3, 6}}, {{0, 1}, {10, 11}, {3, 4}}} {
		l := newPlacedLog(t, batches)
		p := teststore.Partition(t, openStore(t, "/logs", logstore.Options{Disk: l.disk, ReadOnly: true}), "p-0")
		if text, err := textUntilDamage(p); !batch.IsCorruption(err) || l.damageFound(t) == nil {
			t.Errorf("%v: the values are %q, %v; check finds damage at %v", batches, text, err, l.damageFound(t))
		}
	}
}

// A wrong timestamp doesn't hide a batch from a selection by time.
func TestWrongTimestampInSelection(t *testing.T) {
	t.Parallel()
	const maxTimestamp = 35
	l := newPlacedLog(t, longConsecutive...)
	b := l.batches[2]
	file := l.file(t, b)
	clear(file[b.pos+maxTimestamp:][:8])
	l.write(t, "p-0/"+layout.SegmentFile(0, layout.SuffixLog), file)
	p := teststore.Partition(t, openStore(t, "/logs", logstore.Options{Disk: l.disk, ReadOnly: true}), "p-0")
	since := view.Everything()
	since.Since = 1001
	if got, err := viewValues(p.Select(format.Values, since)); !batch.IsCorruption(err) {
		t.Errorf("the values are %v, %v", got, err)
	}
}

// file returns the segment that has a batch.
func (l *placedLog) file(t *testing.T, b placed) []byte {
	file, err := layout.ReadFile(l.disk, "/logs/p-0/"+layout.SegmentFile(b.segment, layout.SuffixLog))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// damagedLog is a log in which some batches have wrong bytes.
type damagedLog struct {
	*placedLog
	damaged []placed
}

// try damages a copy of the log, and reads it before and after its writer has started.
func (s site) try(t *testing.T, runs ...wrongRun) {
	t.Helper()
	l := damagedLog{placedLog: &placedLog{s.disk.Kill(), s.batches}}
	const epoch, magic = 12, 16 // nothing shows a wrong leader epoch
	shows, first := false, l.end()
	for _, r := range runs {
		file := l.file(t, r.in)
		now := file[r.in.pos:]
		old := bytes.Clone(now)
		copy(now[r.at:], r.bytes)
		l.write(t, "p-0/"+layout.SegmentFile(r.in.segment, layout.SuffixLog), file)
		shows = shows || !bytes.Equal(old[:epoch], now[:epoch]) || !bytes.Equal(old[magic:], now[magic:])
		l.damaged = append(l.damaged, r.in)
		first = min(first, r.in.base)
	}
	found := l.findings(t)
	if again := l.findings(t); !slices.Equal(found, again) {
		t.Errorf("%v: check finds %v, and then %v", runs, found, again)
	}
	warns := func(f check.Finding) bool { return f.Damage || s.unsynced && strings.Contains(f.Problem, "incomplete") }
	if shows && !slices.ContainsFunc(found, warns) {
		t.Errorf("%v: check finds only %v", runs, found)
	}
	leastEnd := l.end()
	for _, b := range slices.Backward(l.batches) {
		if !s.unsynced || !slices.Contains(l.damaged, b) {
			break
		}
		leastEnd = b.base
	}
	if err := l.read(t, true, leastEnd); err != nil {
		t.Errorf("%v: %v", runs, err)
		return
	}
	if s.start == nil {
		return
	}
	if s.unsynced {
		leastEnd = first
	}
	s.start(t, l.placedLog)
	if err := l.read(t, !s.writable, leastEnd); err != nil {
		t.Errorf("%v, after a start: %v", runs, err)
	}
}

func (l damagedLog) findings(t *testing.T) (found []check.Finding) {
	collect := func(f check.Finding) { found = append(found, f) }
	if _, err := check.Run(t.Context(), []string{"/logs"}, check.Options{Disk: l.disk, Found: collect}); err != nil {
		t.Fatal(err)
	}
	return found
}

// A rangeReader returns the values from one offset up to another.
type rangeReader func(p *logstore.Partition, from, to int64) ([]string, error)

// read lets each reader read each offset, and the whole log. Each gets a store of its own, so that it can't use what
// another has found.
func (l damagedLog) read(t *testing.T, readOnly bool, leastEnd int64) error {
	for _, r := range []struct {
		name string
		read rangeReader
		skip bool
	}{{"lookup", lookUpRange, false}, {"cursor", decodeRange, false}, {"view", viewRange, false}, {"skipping view", viewRange, true}} {
		s := mustOpen(t, "/logs", logstore.Options{Disk: l.disk, ReadOnly: readOnly, SkipCorrupt: r.skip})
		err := l.readWith(teststore.Partition(t, s, "p-0"), r.read, r.skip, leastEnd)
		teststore.Close(t, s)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
	}
	return nil
}

func (l damagedLog) readWith(p *logstore.Partition, read rangeReader, skips bool, leastEnd int64) error {
	if err := p.Refresh(); err != nil || p.Views.Log.TimesShortened() > 0 {
		return errors.Join(errors.New("the log seems to be truncated"), err)
	}
	end := p.EndOffset()
	// A length beyond the end of the file looks like a short copy, which is an error, too.
	lost := batch.IsCorruption(p.Views.Log.LostAt(end)) && l.explains(nil, end, l.end(), false, true)
	if lost {
		return nil
	}
	if end < leastEnd || end > l.end() {
		return fmt.Errorf("the log ends at %d", end)
	}
	var ranges [][2]int64
	for _, b := range slices.Backward(l.batches) {
		if b.next <= end {
			ranges = append(ranges, [2]int64{b.next - 1, b.next})
		}
	}
	for _, r := range append(ranges, [2]int64{0, end}) {
		got, err := read(p, r[0], r[1])
		if err != nil && (skips || !batch.IsCorruption(err)) || !l.explains(got, r[0], r[1], err != nil, skips) {
			return fmt.Errorf("offsets %d to %d are %v, with the error %v", r[0], r[1]-1, got, fmt.Sprint(err))
		}
	}
	return nil
}

// explains reports whether a reader has got the values of some offsets, or has failed at a damaged one.
func (l damagedLog) explains(got []string, from, to int64, failed, skips bool) bool {
	for _, b := range l.batches {
		for offset := max(from, b.base); offset < min(to, b.next); offset++ {
			switch {
			case len(got) > 0 && got[0] == fmt.Sprint(offset):
				got = got[1:]
			case !slices.Contains(l.damaged, b):
				return false
			case !skips:
				return failed && len(got) == 0
			}
		}
	}
	return len(got) == 0 && !failed
}

func lookUpRange(p *logstore.Partition, from, to int64) (values []string, err error) {
	for offset := from; offset < to; offset++ {
		value, err := valueAt(p, offset)
		if err == nil {
			values = append(values, value)
		} else if !errors.Is(err, layout.ErrNoRecord) {
			return values, err
		}
	}
	return values, nil
}

func decodeRange(p *logstore.Partition, from, to int64) (values []string, err error) {
	for records, err := range p.Views.Log.Batches(context.Background(), from, to, func(*batch.Header) bool { return false }) {
		if err != nil {
			return values, err
		}
		for r := new(batch.Record); records.Next(r); {
			if r.Offset >= from && r.Offset < to {
				values = append(values, string(r.Value))
			}
		}
	}
	return values, nil
}

func viewRange(p *logstore.Partition, from, to int64) ([]string, error) {
	v := p.View(format.Values)
	if from > 0 || to < p.EndOffset() {
		v = p.Select(format.Values, view.Selection{From: from, To: to, Since: math.MinInt64, Before: math.MaxInt64})
	}
	return viewValues(v)
}

func viewValues(v *view.View) ([]string, error) {
	r := v.Open()
	defer r.Close()
	const most = 1000
	for text := ""; len(text) < most; {
		b, err := r.Read(int64(len(text)), most)
		if err != nil || len(b.B) == 0 {
			return strings.Fields(text), err
		}
		text += string(b.B)
		b.Release()
	}
	return nil, errors.New("the view doesn't end")
}
