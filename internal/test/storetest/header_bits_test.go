package storetest

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// flippedLog is a log with a few batches. One of them has a wrong bit in its header.
type flippedLog struct {
	batches [][]string // the values of each batch
	damaged int        // the batch with the wrong bit
	byte    int        // the position of the bit's byte in the header
}

// first returns the first offset of a batch.
func (l *flippedLog) first(batch int) int64 {
	n := 0
	for _, values := range l.batches[:batch] {
		n += len(values)
	}
	return int64(n)
}

// mustRead reports whether the damaged batch must be readable: the checksum doesn't cover the byte,
// and shows which value is right.
func (l *flippedLog) mustRead() bool {
	const length, crc = 8, 17 // bytes between them: length, leader epoch, magic
	return l.byte >= length && l.byte < crc
}

// inLeaderEpoch reports whether the wrong bit is in the leader epoch. A negative one looks like that of an old format.
func (l *flippedLog) inLeaderEpoch() bool { return l.byte >= 12 && l.byte < 16 }

// TestFlippedHeaderBits changes each bit in the header of a durable batch. The records of the other
// batches don't change. Those of the batch itself are damaged, unless they can be read as before. A check
// reports it. The log ends at the same offset, and new records are appended there.
//
// Damage below the recovery point comes from the disk, not from an incomplete write, so nothing is cut off. No checksum
// covers the length, the format version or the base offset. klogfs reads a batch despite a wrong length or version if the
// checksum is right for all bytes up to the next batch. A wrong base offset makes the batch's offsets damaged.
func TestFlippedHeaderBits(t *testing.T) {
	for _, compressed := range []bool{false, true} {
		for damaged := range 3 {
			t.Run(fmt.Sprintf("batch %d, compressed %t", damaged, compressed), func(t *testing.T) {
				t.Parallel()
				log := flippedLog{batches: [][]string{{"a", "b", "c"}, {"d"}, {"e", "f"}}, damaged: damaged}
				whole, at := log.write(t, compressed)
				for log.byte = range batch.HeaderSize {
					for _, bit := range fixture.Size([]int{(log.byte + damaged) % 8}, []int{0, 1, 2, 3, 4, 5, 6, 7}) {
						name := fmt.Sprintf("byte %d, bit %d", log.byte, bit)
						log.try(t, name, flipped(t, whole, at+int64(log.byte), 1<<bit))
					}
				}
			})
		}
	}
}

// TestFlippedLengthBeforeTornTail checks the same if preallocated zeros or an incomplete batch
// follow the last batch.
func TestFlippedLengthBeforeTornTail(t *testing.T) {
	t.Parallel()
	log := flippedLog{batches: [][]string{{"a"}, {"b", "c"}}, damaged: 1, byte: 8}
	whole, at := log.write(t, false)
	torn := testbatch.Values(t, 3, 1, "not acknowledged")
	for name, tail := range map[string][]byte{"zeros": make([]byte, 10_000), "a torn batch": torn[:len(torn)-5]} {
		for bit := range 4 * 8 {
			d := flipped(t, whole, at+int64(log.byte+bit/8), 1<<(bit%8))
			f, err := d.Edit(flippedFile)
			if err != nil {
				t.Fatal(err)
			}
			info, err := f.Stat()
			if err == nil {
				_, err = f.WriteAt(tail, info.Size)
			}
			if err != nil {
				t.Fatal(err)
			}
			log.try(t, fmt.Sprintf("%s, bit %d of the length", name, bit), d)
		}
	}
}

const flippedDir, flippedFile = "/logs", "/logs/t-0/00000000000000000000.log"

// write creates the log. It returns the disk and the position of the damaged batch.
func (l *flippedLog) write(t *testing.T, compressed bool) (*memdisk.Disk, int64) {
	t.Helper()
	d := memdisk.New()
	s := mustOpen(t, flippedDir, logstore.Options{Disk: d})
	config := map[string]string{}
	if compressed {
		config["compression.type"] = "zstd"
	}
	p := teststore.NewTopic(t, s, "t", config)
	at := int64(0)
	for i, values := range l.batches {
		if i == l.damaged {
			at = p.Bytes()
		}
		teststore.Produce(t, p, values...)
	}
	teststore.Close(t, s)
	return d, at
}

// flipped returns a copy of a disk with a byte of the log changed.
func flipped(t *testing.T, d *memdisk.Disk, at int64, change byte) *memdisk.Disk {
	t.Helper()
	d = d.Kill()
	f, err := d.Edit(flippedFile)
	if err != nil {
		t.Fatal(err)
	}
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= change
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	return d
}

// try opens the log read-only, then twice for writing, and then read-only again.
func (l *flippedLog) try(t *testing.T, name string, d *memdisk.Disk) {
	t.Helper()
	want := slices.Concat(l.batches...)
	if sum, err := check.Run(t.Context(), []string{flippedDir}, check.Options{Disk: d}); err != nil || sum.Damage == 0 && !l.inLeaderEpoch() {
		t.Fatalf("%s: check finds no damage: %v", name, err)
	}
	for _, readOnly := range []bool{true, false, false, true} {
		s, err := logstore.Open([]string{flippedDir}, logstore.Options{Disk: d, ReadOnly: readOnly})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		p := teststore.Partition(t, s, "t-0")
		where := fmt.Sprintf("%s, read-only %t, %d records", name, readOnly, len(want))
		if err := p.Refresh(); err != nil || p.Views.Log.TimesShortened() > 0 {
			t.Fatalf("%s: the log seems to be truncated: %v", where, err)
		}
		l.check(t, where, p, want)
		if !readOnly {
			want = append(want, fmt.Sprint("new ", len(want)))
			teststore.Produce(t, p, want[len(want)-1])
			l.check(t, where+" and a new one", p, want)
		}
		teststore.Close(t, s)
	}
}

// check compares everything that a log returns with its records.
func (l *flippedLog) check(t *testing.T, where string, p *logstore.Partition, want []string) {
	t.Helper()
	from, to := l.first(l.damaged), l.first(l.damaged+1)
	damage := func(offset int64) bool { return offset >= from && offset < to && !l.mustRead() }
	if end := p.EndOffset(); end != int64(len(want)) {
		t.Fatalf("%s: the log ends at %d, want %d", where, end, len(want))
	}
	for i, value := range want {
		got, err := valueAt(p, int64(i))
		if err == nil && (got != value || damage(int64(i))) || err != nil && (!damage(int64(i)) || !batch.IsCorruption(err)) {
			t.Fatalf("%s: offset %d is %q, %v; want %q", where, i, got, err, value)
		}
	}
	if _, err := valueAt(p, int64(len(want))); !errors.Is(err, layout.ErrNoRecord) {
		t.Fatalf("%s: offset %d: %v", where, len(want), err)
	}
	l.checkOffsets(t, where, p, len(want))
	text, err := textUntilDamage(p)
	whole := strings.Join(want, "\n") + "\n"
	before := strings.Join(append(slices.Clone(want[:from]), ""), "\n")
	if (text != whole || damage(from)) && (text != before || !batch.IsCorruption(err) || !damage(from)) {
		t.Fatalf("%s: the values are %q, %v", where, text, err)
	}
}

// checkOffsets compares the listed offsets with the expected ones.
func (l *flippedLog) checkOffsets(t *testing.T, where string, p *logstore.Partition, end int) {
	t.Helper()
	from, to := l.first(l.damaged), l.first(l.damaged+1)
	o := p.Offsets(0)
	defer o.Close()
	last := int64(-1)
	for o.Next() {
		for missed := last + 1; missed < o.Offset(); missed++ {
			if missed < from || missed >= to {
				t.Fatalf("%s: offset %d is not listed", where, missed)
			}
		}
		if o.Offset() <= last || o.Offset() >= int64(end) {
			t.Fatalf("%s: offset %d is listed after %d", where, o.Offset(), last)
		}
		last = o.Offset()
	}
	if o.Err() != nil || last+1 < int64(end) && last+1 != from {
		t.Fatalf("%s: the last offset listed is %d, %v", where, last, o.Err())
	}
	if _, err := p.NewestOffsets(end); err != nil {
		t.Fatalf("%s: %v", where, err)
	}
}

// textUntilDamage returns the values up to the end or the first error.
func textUntilDamage(p *logstore.Partition) (string, error) {
	r := p.View(format.Values).Open()
	defer r.Close()
	var out strings.Builder
	for {
		b, err := r.Read(int64(out.Len()), 1000)
		if err != nil || len(b.B) == 0 {
			return out.String(), err
		}
		out.Write(b.B)
		b.Release()
	}
}

// TestCompactFlippedFrame changes each bit of the fields that no checksum covers, in
// one batch of a compacted log. The cleaner corrects a wrong length or format version.
// With a wrong base offset it must not clean the log: the newest record of a key would
// look older than the one before.
func TestCompactFlippedFrame(t *testing.T) {
	t.Parallel()
	const damaged = 10
	const length, leaderEpoch, magic, crc = 8, 12, 16, 17 // where the fields start
	log := flippedLog{damaged: damaged}
	keys, newest := []string{"a", "b", "j", "c", "d", "k", "e", "f", "g", "h", "k", "i", "j"}, map[string]int64{}
	for i, key := range keys {
		newest[key] = int64(i)
		log.batches = append(log.batches, []string{key})
	}
	whole, at := log.writeKeyed(t)
	for log.byte = range crc {
		if log.byte >= leaderEpoch && log.byte < magic {
			continue // a wrong leader epoch can't be detected
		}
		for bit := range 8 {
			where := fmt.Sprintf("byte %d, bit %d", log.byte, bit)
			s := mustOpen(t, flippedDir, logstore.Options{Disk: flipped(t, whole, at+int64(log.byte), 1<<bit)})
			p := teststore.Partition(t, s, "t-0")
			did, err := p.Compact(t.Context())
			if log.byte < length && !batch.IsCorruption(err) || log.byte >= length && (err != nil || did.KeptRecords != int64(len(newest))) {
				t.Errorf("%s: %+v, %v", where, did, err)
			}
			for key, offset := range newest {
				got, err := valueAt(p, offset)
				if got != fmt.Sprint(offset) && (log.byte >= length || offset != damaged || !batch.IsCorruption(err)) {
					t.Errorf("%s: the newest record of %s is %q, %v", where, key, got, err)
				}
			}
			teststore.Close(t, s)
		}
	}
}

// writeKeyed is like write, but the batches consist of keys. The value of each record is its
// offset. All records can be cleaned.
func (l *flippedLog) writeKeyed(t *testing.T) (*memdisk.Disk, int64) {
	t.Helper()
	d := memdisk.New()
	s := mustOpen(t, flippedDir, logstore.Options{Disk: d})
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "100000"))
	at := int64(0)
	for i, keys := range l.batches {
		if i == l.damaged {
			at = p.Bytes()
		}
		teststore.Put(t, p, keys[0], fmt.Sprint(i))
	}
	teststore.Roll(t, p)
	teststore.Put(t, p, "new", "in the active segment")
	teststore.Close(t, s)
	return d, at
}

// TestCheckpointOfSyncedRecords checks that the checkpoint has the synced records before the store
// is closed. So after a crash, damage in them doesn't remove the records that follow.
func TestCheckpointOfSyncedRecords(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Config: config.Server{config.FlushCheckpoint: "1"}})
	p := teststore.NewTopic(t, s, "t", nil)
	for _, line := range []string{"a", "b", "c"} {
		teststore.Produce(t, p, line)
	}
	if err := p.Sync(); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool { return p.Views.Log.Durable() >= 3 })
	crashed := fixture.Copy(t, dir)
	changeByte(t, filepath.Join(crashed, "t-0", layout.SegmentFile(0, layout.SuffixLog)), batch.HeaderSize+3) // of a
	p = teststore.Partition(t, openStore(t, crashed, logstore.Options{}), "t-0")
	if _, err := valueAt(p, 0); !batch.IsCorruption(err) || teststore.Value(t, p, 1) != "b" || teststore.Value(t, p, 2) != "c" || p.EndOffset() != 3 {
		t.Errorf("offset 0: %v; the log ends at %d", err, p.EndOffset())
	}
}
