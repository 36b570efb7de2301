package storetest

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// placed is a batch with the offsets from base up to next. The value of each record is its offset.
type placed struct {
	base, next int64
	// segment and pos tell where it is.
	segment, pos int64
}

// placedLog is the log of p-0 in /logs.
type placedLog struct {
	disk    *memdisk.Disk
	batches []placed
}

// placedBatch returns the bytes of a batch. Its timestamp is greater than that of earlier batches.
func placedBatch(t *testing.T, b placed) []byte {
	var values []string
	for offset := b.base; offset < b.next; offset++ {
		values = append(values, fmt.Sprint(offset))
	}
	raw := testbatch.Values(t, b.base, 1000+b.base, values...)
	batch.SetPartitionLeaderEpoch(raw, 0)
	return raw
}

// newPlacedLog writes a broker's log without indexes or checkpoints. Each segment is given by the base and the next
// offset of each batch.
func newPlacedLog(t *testing.T, segments ...[][2]int64) *placedLog {
	l := &placedLog{disk: memdisk.New()}
	if err := errors.Join(l.disk.Mkdir("/logs"), l.disk.Mkdir("/logs/p-0")); err != nil {
		t.Fatal(err)
	}
	l.write(t, layout.MetaPropertiesFile, []byte("version=1\ncluster.id=x\nnode.id=1\n"))
	for _, batches := range segments {
		base := l.end()
		var log []byte
		for _, offsets := range batches {
			b := placed{offsets[0], offsets[1], base, int64(len(log))}
			l.batches = append(l.batches, b)
			log = append(log, placedBatch(t, b)...)
		}
		l.write(t, "p-0/"+layout.SegmentFile(base, layout.SuffixLog), log)
	}
	return l
}

func (l *placedLog) end() int64 {
	if len(l.batches) == 0 {
		return 0
	}
	return l.batches[len(l.batches)-1].next
}

func (l *placedLog) write(t *testing.T, name string, content []byte) {
	t.Helper()
	if err := layout.WriteFile(l.disk, filepath.Join("/logs", name), content, false); err != nil {
		t.Fatal(err)
	}
}

func (l *placedLog) checkpoint(t *testing.T, name string, offset int64) {
	l.write(t, name, fmt.Appendf(nil, "0\n1\np 0 %d\n", offset))
}

// index writes one kind of index, with an entry for each batch that can have one.
func (l *placedLog) index(t *testing.T, suffix string) {
	files := map[int64][]byte{}
	for _, b := range l.batches {
		last := int32(b.next - 1 - b.segment)
		if suffix == layout.SuffixTime {
			files[b.segment] = index.TimeEntry{Timestamp: 1000 + b.next - 1, RelativeOffset: last}.Append(files[b.segment])
		} else if b.pos > 0 {
			files[b.segment] = index.OffsetEntry{RelativeOffset: last, Position: int32(b.pos)}.Append(files[b.segment])
		}
	}
	for base, file := range files {
		l.write(t, "p-0/"+layout.SegmentFile(base, suffix), file)
	}
}

// moved returns a copy of the log in which a batch has another base offset.
func (l *placedLog) moved(t *testing.T, b placed, base int64) *placedLog {
	t.Helper()
	d := l.disk.Kill()
	f, err := d.Edit("/logs/p-0/" + layout.SegmentFile(b.segment, layout.SuffixLog))
	if err == nil {
		_, err = f.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(base)), b.pos)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &placedLog{d, l.batches}
}

// flips returns base offsets that differ from a batch's in one bit.
func flips(b placed) (bases []int64) {
	for bit := range 64 {
		if bit < 5 || bit == 16 || bit >= 62 || !testing.Short() && bit%8 == 7 {
			bases = append(bases, b.base^1<<bit)
		}
	}
	return bases
}

// damageFound returns the positions of the damage that a check finds in logs.
func (l *placedLog) damageFound(t *testing.T) (found [][2]int64) {
	t.Helper()
	_, err := check.Run(t.Context(), []string{"/logs"}, check.Options{Disk: l.disk, Found: func(f check.Finding) {
		if f.Damage && strings.HasSuffix(f.File, layout.SuffixLog) {
			found = append(found, [2]int64{f.Segment, f.Position})
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// expect checks that all readers and a check find exactly one batch damaged, or none for the zero value. Each reader
// gets a store of its own, so that it can't use what another has found.
func (l *placedLog) expect(t *testing.T, name string, damaged placed, readOnly bool) {
	t.Helper()
	var want [][2]int64
	if damaged.next > 0 {
		want = append(want, [2]int64{damaged.segment, damaged.pos})
	}
	if found := l.damageFound(t); !slices.Equal(found, want) {
		t.Errorf("%s: check finds damage at %v, want %v", name, found, want)
		return
	}
	for _, read := range []func(*logstore.Partition, placed) error{l.readOffsets, l.readBatches, l.readView} {
		s := mustOpen(t, "/logs", logstore.Options{Disk: l.disk, ReadOnly: readOnly, SkipCorrupt: true})
		p := teststore.Partition(t, s, "p-0")
		if err := cmp.Or(p.Refresh(), read(p, damaged)); err != nil || p.EndOffset() != l.end() || p.Views.Log.TimesShortened() > 0 {
			t.Errorf("%s: the log ends at %d, want %d: %v", name, p.EndOffset(), l.end(), err)
		}
		teststore.Close(t, s)
	}
}

// intact returns the offsets of all batches but one.
func (l *placedLog) intact(damaged placed) (offsets []int64) {
	for _, b := range l.batches {
		for offset := b.base; offset < b.next && b != damaged; offset++ {
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

// readOffsets looks up each offset, from the last to the first.
func (l *placedLog) readOffsets(p *logstore.Partition, damaged placed) error {
	intact := l.intact(damaged)
	for offset := l.end(); offset >= 0; offset-- {
		got, err := valueAt(p, offset)
		right := errors.Is(err, layout.ErrNoRecord) || damaged.next > 0 && batch.IsCorruption(err) // in a gap
		if slices.Contains(intact, offset) {
			right = got == fmt.Sprint(offset)
		} else if offset >= damaged.base && offset < damaged.next {
			right = batch.IsCorruption(err)
		}
		if !right {
			return errors.Join(fmt.Errorf("offset %d is %q", offset, got), err)
		}
	}
	return nil
}

// readBatches reads the offsets of each batch on their own, as a search does.
func (l *placedLog) readBatches(p *logstore.Partition, damaged placed) error {
	for _, b := range slices.Backward(l.batches) {
		got, failed := map[int64]string{}, false
		for records, err := range p.Views.Log.Batches(context.Background(), b.base, b.next, func(*batch.Header) bool { return false }) {
			failed = failed || err != nil
			for r := new(batch.Record); err == nil && records.Next(r); {
				got[r.Offset] = string(r.Value)
			}
		}
		want := map[int64]string{}
		for offset := b.base; offset < b.next && b != damaged; offset++ {
			want[offset] = fmt.Sprint(offset)
		}
		if !maps.Equal(got, want) || failed != (b == damaged) {
			return fmt.Errorf("offsets %d to %d are %v, failed %t", b.base, b.next-1, got, failed)
		}
	}
	return nil
}

// readView reads a view that skips damage.
func (l *placedLog) readView(p *logstore.Partition, damaged placed) error {
	want := ""
	for _, offset := range l.intact(damaged) {
		want += fmt.Sprintln(offset)
	}
	r := p.View(format.Values).Open()
	defer r.Close()
	for _, from := range []int{0, len(want) / 2} {
		b, err := r.Read(int64(from), 1000)
		if err != nil {
			return err
		}
		got := string(b.B)
		b.Release()
		if got != want[from:] {
			return fmt.Errorf("the values from byte %d on are %q", from, got)
		}
	}
	return nil
}

var (
	consecutive = [][][2]int64{{{0, 3}, {3, 4}, {4, 6}}, {{6, 7}, {7, 12}, {12, 13}}, {{13, 15}, {15, 16}, {16, 20}}}
	// withGaps has gaps that a single bit would explain.
	withGaps = [][][2]int64{{{0, 2}, {3, 4}, {8, 9}, {9, 11}}, {{11, 12}, {14, 16}, {20, 21}, {22, 23}}, {{23, 24}, {26, 28}, {36, 37}}}
)

// lastWitnesses write one file each that tells where the last batch of a log is.
var lastWitnesses = map[string]func(*testing.T, *placedLog){
	"offset index":   func(t *testing.T, l *placedLog) { l.index(t, layout.SuffixOffset) },
	"time index":     func(t *testing.T, l *placedLog) { l.index(t, layout.SuffixTime) },
	"recovery point": func(t *testing.T, l *placedLog) { l.checkpoint(t, layout.RecoveryPointFile, l.end()) },
	"high watermark": func(t *testing.T, l *placedLog) { l.checkpoint(t, layout.HighWatermarkFile, l.end()) },
	"next epoch": func(t *testing.T, l *placedLog) {
		l.write(t, "p-0/"+layout.EpochFile, fmt.Appendf(nil, "0\n2\n0 0\n1 %d\n", l.end()))
	},
	"snapshot": func(t *testing.T, l *placedLog) {
		l.write(t, "p-0/"+layout.SegmentFile(l.end(), layout.SuffixProducers), index.AppendProducers(nil, nil))
	},
	"next segment": func(t *testing.T, l *placedLog) {
		l.write(t, "p-0/"+layout.SegmentFile(l.end(), layout.SuffixLog), nil)
	},
	"bookmark": func(t *testing.T, l *placedLog) {
		last := l.batches[len(l.batches)-1]
		identity := binary.BigEndian.AppendUint64(nil, uint64(last.next-1))
		identity = binary.BigEndian.AppendUint64(identity, uint64(batch.StatedCRC(placedBatch(t, last)))) // after epoch 0
		l.write(t, "p-0/"+layout.BookmarkFile, index.AppendProducers(identity, nil))
	},
}

// In a log without gaps, the neighbors of a batch show a flipped base offset. Only the last batch needs a file as a
// witness, and any single one is enough.
func TestFlippedBaseOffsetOnBroker(t *testing.T) {
	t.Parallel()
	l := newPlacedLog(t, consecutive...)
	last := l.batches[len(l.batches)-1]
	for _, b := range l.batches {
		for _, base := range flips(b) {
			if b != last || base < b.base {
				l.moved(t, b, base).expect(t, fmt.Sprintf("%d at %d", b.base, base), b, true)
			}
		}
	}
	for name, write := range lastWitnesses {
		l := newPlacedLog(t, consecutive...)
		write(t, l)
		for _, base := range append(flips(last), last.base+1000) {
			l.moved(t, last, base).expect(t, fmt.Sprintf("%s, at %d", name, base), last, true)
		}
	}
}

// In a copy that lacks the end of the log, the files of the whole log have offsets that the last batch has jumped over.
func TestFlippedBaseOffsetInShortCopy(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"offset index", "time index", "recovery point", "high watermark", "snapshot"} {
		l := newPlacedLog(t, [][2]int64{{0, 5}, {5, 10}, {10, 20}})
		lastWitnesses[name](t, l)
		first, last := l.batches[0], l.batches[1]
		l.write(t, "p-0/"+layout.SegmentFile(0, layout.SuffixLog), append(placedBatch(t, first), placedBatch(t, last)...))
		if found := l.damageFound(t); found != nil {
			t.Errorf("%s: check finds damage in intact batches at %v", name, found)
		}
		if found := l.moved(t, last, last.base^1<<16).damageFound(t); !slices.Equal(found, [][2]int64{{0, last.pos}}) {
			t.Errorf("%s: check finds damage at %v", name, found)
		}
	}
}

// In a compacted log, a batch can move within a gap. Then the indexes show it.
func TestFlippedBaseOffsetBetweenGaps(t *testing.T) {
	t.Parallel()
	l := newPlacedLog(t, withGaps...)
	l.index(t, layout.SuffixOffset)
	l.index(t, layout.SuffixTime)
	l.checkpoint(t, layout.CleanerFile, 23)
	l.checkpoint(t, layout.RecoveryPointFile, l.end())
	for _, b := range l.batches {
		for _, base := range flips(b) {
			if b.pos == 0 && base > b.base && base < b.next {
				continue // it has only a time entry, and some brokers write any offset of the batch there
			}
			l.moved(t, b, base).expect(t, fmt.Sprintf("%d at %d", b.base, base), b, true)
		}
	}
}

// A cleaned segment may end in a gap. A batch that has moved to its end isn't confirmed by that.
func TestFlippedBaseOffsetClosesGap(t *testing.T) {
	t.Parallel()
	l := &placedLog{disk: memdisk.New()}
	s := mustOpen(t, "/logs", logstore.Options{Disk: l.disk})
	p := teststore.NewTopic(t, s, "p", teststore.Compacted("segment.bytes", "150"))
	for _, key := range strings.Fields("a x b x c x d") {
		teststore.Put(t, p, key, key)
	}
	compact(t, p)
	teststore.Close(t, s)
	if found := l.moved(t, placed{segment: 2}, 3).damageFound(t); !slices.Equal(found, [][2]int64{{2, 0}}) {
		t.Errorf("check finds damage at %v", found)
	}
}

// Real gaps are no damage, whichever files the log has, and however stale its checkpoints are.
func TestRealGapsAreNoDamage(t *testing.T) {
	t.Parallel()
	for name, write := range lastWitnesses {
		l := newPlacedLog(t, withGaps...)
		l.expect(t, "only logs", placed{}, true)
		write(t, l)
		l.expect(t, name, placed{}, true)
	}
	l := newPlacedLog(t, withGaps...)
	l.checkpoint(t, layout.CleanerFile, 23)
	for stale := range l.end() {
		// The cleaner may have removed the batch that ended there, but not in the active segment.
		if stale < 23 || slices.ContainsFunc(l.batches, func(b placed) bool { return b.next == stale }) {
			l.checkpoint(t, layout.RecoveryPointFile, stale)
			l.checkpoint(t, layout.HighWatermarkFile, stale)
			l.expect(t, fmt.Sprint("checkpoints at ", stale), placed{}, true)
		}
	}
}

// A flipped bit in an index, or the index from before a compaction, doesn't make an intact batch damaged.
func TestWrongIndexIsNoDamageOfTheLog(t *testing.T) {
	t.Parallel()
	l := newPlacedLog(t, withGaps...)
	l.index(t, layout.SuffixOffset)
	l.index(t, layout.SuffixTime)
	l.checkpoint(t, layout.CleanerFile, 23)
	for _, base := range []int64{0, 11, 23} {
		for _, suffix := range []string{layout.SuffixOffset, layout.SuffixTime} {
			name := "p-0/" + layout.SegmentFile(base, suffix)
			file, err := layout.ReadFile(l.disk, "/logs/"+name)
			if err != nil {
				t.Fatal(err)
			}
			for at := 3; at < len(file); at += 4 { // the lowest byte of each field
				for bit := range 4 {
					file[at] ^= 1 << bit
					l.write(t, name, file)
					l.expect(t, fmt.Sprintf("%s, byte %d, bit %d", name, at, bit), placed{}, true)
					file[at] ^= 1 << bit
				}
			}
			l.write(t, name, file)
		}
	}
	stale := newPlacedLog(t, [][2]int64{{0, 1}, {1, 2}, {2, 3}, {3, 4}, {4, 5}, {5, 6}, {6, 7}}, [][2]int64{{7, 8}})
	stale.index(t, layout.SuffixOffset)
	stale.index(t, layout.SuffixTime)
	stale.checkpoint(t, layout.CleanerFile, 7)
	cleaned := newPlacedLog(t, [][2]int64{{0, 1}, {1, 2}, {3, 4}, {6, 7}}, [][2]int64{{7, 8}})
	name := "p-0/" + layout.SegmentFile(0, layout.SuffixLog)
	log, err := layout.ReadFile(cleaned.disk, "/logs/"+name)
	if err != nil {
		t.Fatal(err)
	}
	stale.write(t, name, log)
	stale.batches = cleaned.batches
	stale.expect(t, "stale indexes", placed{}, true)
}

// newPlacedStore writes the batches of a log to a store. It returns the store as it is when its process is killed before
// and after it has written checkpoints, and after a clean stop.
func newPlacedStore(t *testing.T, segments ...[][2]int64) (killed, synced, clean *placedLog) {
	d, batches := memdisk.New(), newPlacedLog(t, segments...).batches
	c := clock{1_700_000_000_000} // so that the files are always the same
	s := mustOpen(t, "/logs", logstore.Options{Disk: d, Clock: c.now})
	p := teststore.NewTopic(t, s, "p", map[string]string{"retention.ms": "-1"})
	for i := range batches {
		b := &batches[i]
		if b.pos == 0 {
			teststore.Roll(t, p)
		}
		b.pos = p.Views.Log.Segments()[len(p.Views.Log.Segments())-1].Size()
		var values []string
		for offset := b.base; offset < b.next; offset++ {
			values = append(values, fmt.Sprint(offset))
		}
		teststore.Produce(t, p, values...)
	}
	killed = &placedLog{d.Kill(), batches}
	killed.checkpoint(t, layout.RecoveryPointFile, 0) // whatever the rolls have synced by now
	if err := errors.Join(p.Sync(), p.Views.Log.Shared.WriteCheckpoints(p.Views.Log.Dir)); err != nil {
		t.Fatal(err)
	}
	synced = &placedLog{d.Kill(), batches}
	teststore.Close(t, s)
	return killed, synced, &placedLog{d, batches}
}

// A store knows that its logs have no gaps, so it needs no other witness. Below the recovery point, the damage stays through
// any number of starts, until it is discarded. Above it, a start cuts off the log there, as for other damage.
func TestFlippedBaseOffsetInStore(t *testing.T) {
	t.Parallel()
	killed, synced, clean := newPlacedStore(t, consecutive...)
	for i, b := range clean.batches {
		for _, base := range fixture.Sample(flips(b), 2) {
			for stop, l := range map[string]*placedLog{"synced": synced, "clean": clean} {
				name := fmt.Sprintf("%s, %d at %d", stop, b.base, base)
				l = l.moved(t, b, base)
				for _, readOnly := range []bool{true, false, true} {
					l.expect(t, name, b, readOnly)
				}
				s := mustOpen(t, "/logs", logstore.Options{Disk: l.disk})
				did, err := teststore.Partition(t, s, "p-0").DiscardCorrupt()
				if err != nil || did.Stretches != 1 || did.Offsets != b.next-b.base {
					t.Fatalf("%s: discarded %+v, %v", name, did, err)
				}
				teststore.Close(t, s)
				teststore.Close(t, mustOpen(t, "/logs", logstore.Options{Disk: l.disk}))
				if found := l.damageFound(t); found != nil {
					t.Fatalf("%s: damage is left at %v", name, found)
				}
			}
			name := fmt.Sprintf("killed, %d at %d", b.base, base)
			l := killed.moved(t, b, base)
			l.expect(t, name, b, true)
			teststore.Close(t, mustOpen(t, "/logs", logstore.Options{Disk: l.disk}))
			l.batches = l.batches[:i]
			l.expect(t, name+", recovered", placed{}, true)
		}
	}
}

func openPlacedMirror(t *testing.T, l *placedLog) (*logstore.Mirror, *partition.Log) {
	m, err := logstore.OpenMirror("/logs", logstore.MirrorOptions{Disk: l.disk, ClusterID: "c"})
	if err != nil {
		t.Fatal(err)
	}
	logs, err := m.AddTopic("p", "PQosm9YERRCKZBcUN54Gyg", 1, map[string]string{"index.interval.bytes": "1"})
	if err != nil {
		t.Fatal(err)
	}
	return m, logs[0]
}

// startMirror opens and closes a mirror.
func startMirror(t *testing.T, l *placedLog) {
	m, _ := openPlacedMirror(t, l)
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
}

// newPlacedMirror writes batches to a mirror. It returns the mirror as it is when its process is killed, and after a clean stop.
func newPlacedMirror(t *testing.T, batches [][2]int64) (killed, stopped *placedLog) {
	stopped = &placedLog{memdisk.New(), newPlacedLog(t, batches).batches}
	m, log := openPlacedMirror(t, stopped)
	for _, b := range stopped.batches {
		var f partition.Fetched
		if err := cmp.Or(f.Parse(placedBatch(t, b)), log.AppendFetched(&f)); err != nil {
			t.Fatal(err)
		}
	}
	killed = &placedLog{stopped.disk.Kill(), stopped.batches}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	return killed, stopped
}

// A mirror has the leader's gaps. When it starts, damage below the recovery point stays, and it fetches the rest again.
func TestFlippedBaseOffsetInMirror(t *testing.T) {
	t.Parallel()
	killed, stopped := newPlacedMirror(t, slices.Concat(withGaps...))
	killed.expect(t, "killed", placed{}, true)
	for i, b := range stopped.batches[1:] {
		for _, base := range fixture.Sample(flips(b), 2) {
			for _, whole := range []*placedLog{stopped, killed} {
				name := fmt.Sprintf("killed %t, %d at %d", whole == killed, b.base, base)
				l, left := whole.moved(t, b, base), b
				l.expect(t, name, b, true)
				startMirror(t, l)
				if whole == killed {
					l.batches, left = l.batches[:i+1], placed{}
				}
				l.expect(t, name+", started", left, true)
			}
		}
	}
}

// The cleaner must not copy a batch that has moved within a gap: the new indexes would confirm its wrong offsets.
func TestCleanerKeepsEvidence(t *testing.T) {
	t.Parallel()
	l := &placedLog{disk: memdisk.New()}
	c := clock{time.Now().Add(-time.Minute).UnixMilli()}
	s := mustOpen(t, "/logs", logstore.Options{Disk: l.disk, Clock: c.now})
	p := teststore.NewTopic(t, s, "p", teststore.Compacted("index.interval.bytes", "1", "segment.bytes", "100000"))
	for _, key := range strings.Fields("a x x x b x x x x") {
		teststore.Put(t, p, key, key)
		c.ms++ // so that the time index has each batch, too
	}
	compact(t, p)
	teststore.Put(t, p, "a", "again")
	teststore.Roll(t, p)
	pos, err := p.Views.Log.Segments()[0].SeekOffset(4)
	if err != nil || pos == 0 {
		t.Fatalf("offset 4 is at %d, %v", pos, err)
	}
	teststore.Close(t, s)
	p = teststore.Partition(t, openStore(t, "/logs", logstore.Options{Disk: l.moved(t, placed{pos: pos}, 4^2).disk}), "p-0")
	if _, err := p.Compact(t.Context()); !batch.IsCorruption(err) {
		t.Errorf("the cleaner returns %v", err)
	}
	if got, err := valueAt(p, 6); err == nil {
		t.Errorf("offset 6 is %q", got)
	}
}

// A jump that nothing confirms is read as a gap, and a check notes it. When the broker appends a batch or begins a
// segment, that shows the damage.
func TestJumpIsDisprovedLater(t *testing.T) {
	t.Parallel()
	for _, segment := range []int64{0, 3} {
		log := testbatch.Log(t, 0, 3, "v")
		batch.SetBaseOffset(log[len(log)/3*2:], 2+1<<16)
		b := teststore.NewBroker(t, log)
		if !slices.ContainsFunc(checked(t, b.Dir), func(f check.Finding) bool { return f.Uncertain() && f.Position == int64(len(log)/3*2) }) {
			t.Errorf("check finds %+v", checked(t, b.Dir))
		}
		p := teststore.Partition(t, openStore(t, b.Dir, logstore.Options{ReadOnly: true}), "p-0")
		if p.EndOffset() != 3+1<<16 {
			t.Fatalf("the log ends at %d", p.EndOffset())
		}
		b.Append(segment, testbatch.Log(t, 3, 4, "v"))
		fixture.Eventually(t, func() bool { return p.Refresh() == nil && p.EndOffset() == 4 })
		if _, err := valueAt(p, 2); !batch.IsCorruption(err) || teststore.Value(t, p, 3) != "v3" || p.Views.Log.TimesShortened() != 1 {
			t.Errorf("segment %d: offset 2: %v; shortened %d times", segment, err, p.Views.Log.TimesShortened())
		}
	}
}
