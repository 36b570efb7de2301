package view

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// threeSegments returns three segments with four batches each, by base offset, and the position of
// each batch. Each batch has enough text for its own entry in the text index.
func threeSegments(t *testing.T) (segments map[int64][]byte, starts map[int64]int) {
	t.Helper()
	segments, starts = map[int64][]byte{}, map[int64]int{}
	for offset := range int64(12) {
		base := offset / 4 * 4
		starts[offset] = len(segments[base])
		value := strings.Repeat(fmt.Sprintf("record %02d ", offset), textInterval/8)
		segments[base] = append(segments[base], testbatch.Values(t, offset, 1000, value)...)
	}
	return segments, starts
}

// damagedDisk returns a disk with threeSegments. The batch with an offset is damaged.
func damagedDisk(t *testing.T, offset int64) disk.FS {
	t.Helper()
	segments, starts := threeSegments(t)
	segments[offset/4*4][starts[offset]+100] ^= 1
	d := memdisk.New()
	for base, content := range segments {
		writeFile(t, d, segmentPath(base), content)
	}
	// Without the recovery point, a damaged batch at the end could be one that is being written.
	writeFile(t, d, "/log/"+layout.RecoveryPointFile, []byte("0\n1\nt 0 12\n"))
	return d
}

// TestStopsAtDamage checks that a reader stops at a damaged batch at the start or end of a segment, and at an entry of the
// text index. A reader that starts after the damage doesn't notice it. A damaged batch takes up no bytes in a view.
func TestStopsAtDamage(t *testing.T) {
	for damaged := range int64(12) {
		d := damagedDisk(t, damaged)
		for f := range format.Count {
			for _, size := range []int{4096, textInterval, 1 << 20} {
				t.Run(fmt.Sprintf("offset=%d/format=%s/read=%d", damaged, f, size), func(t *testing.T) {
					checkStopsAt(t, newStore(d).open(t, "t", false, nil).View(f), size, damaged)
				})
			}
		}
	}
}

func checkStopsAt(t *testing.T, v *View, size int, damaged int64) {
	t.Helper()
	end, err := v.SizeContext(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	want := end / 11 * damaged
	for i := range 2 {
		r := v.Open()
		stopped, err := readUntil(r, 0, size)
		if !batch.IsCorruption(err) || stopped < want-100 || stopped > want+100 {
			t.Errorf("reader %d stopped at %d of %d, want about %d: %v", i, stopped, end, want, err)
		}
		if again, err := readUntil(r, stopped, size); again != stopped || !batch.IsCorruption(err) {
			t.Errorf("the second time it stopped at %d: %v", again, err)
		}
		if stopped < end {
			if last, err := readUntil(r, stopped+1, size); last != end || err != nil {
				t.Errorf("after the damage it stopped at %d of %d: %v", last, end, err)
			}
		}
		r.Close()
	}
}

// TestSkipsLateDamage checks that SkipCorrupt also works if a batch is damaged after its text was
// measured.
func TestSkipsLateDamage(t *testing.T) {
	segments, starts := threeSegments(t)
	d := memdisk.New()
	for base, content := range segments {
		writeFile(t, d, segmentPath(base), content)
	}
	s := newStore(d)
	s.opts.SkipCorrupt = true
	v := s.open(t, "t", false, nil).View(format.Values)
	if _, err := v.SizeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	f, err := d.Edit(segmentPath(4))
	if err != nil {
		t.Fatal(err)
	}
	at := starts[5] + 100
	if _, err := f.WriteAt([]byte{segments[4][at] ^ 1}, int64(at)); err != nil {
		t.Fatal(err)
	}
	r := v.Open()
	defer r.Close()
	var text strings.Builder
	for pos := int64(0); ; {
		b, err := r.Read(pos, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if len(b.B) == 0 {
			break
		}
		text.Write(b.B)
		pos += int64(len(b.B))
		b.Release()
	}
	lines := strings.Split(strings.TrimSpace(text.String()), "\n")
	if len(lines) != 11 {
		t.Errorf("%d lines", len(lines))
	}
	for i, line := range lines {
		want := i
		if i >= 5 {
			want++
		}
		if !strings.HasPrefix(line, fmt.Sprintf("record %02d ", want)) {
			t.Errorf("line %d is %.12s", i, line)
		}
	}
}

// TestCanceledReadAtDamage checks that a canceled read that reaches damage doesn't hide it from the
// next read.
func TestCanceledReadAtDamage(t *testing.T) {
	log := testbatch.Values(t, 0, 1000, "a")
	damaged := len(log)
	log = append(log, testbatch.Values(t, 1, 1000, "b")...)
	log[len(log)-2] ^= 1
	log = append(log, testbatch.Values(t, 2, 1000, "c")...)
	d := memdisk.New()
	writeFile(t, d, segmentPath(0), log)
	v := newStore(d).open(t, "t", false, nil).View(format.Values)
	if size, err := v.SizeContext(t.Context()); err != nil || size != 4 {
		t.Fatalf("%d bytes, %v", size, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := v.Open()
	defer r.Close()
	b, err := r.ReadContext(ctx, 0, 100)
	if err != nil || string(b.B) != "a\n" {
		t.Fatalf("before the damage: %v", err)
	}
	b.Release()
	for range 3 {
		var damage *batch.CorruptionError
		if _, err := r.ReadContext(ctx, 2, 100); !errors.As(err, &damage) || damage.Position != int64(damaged) {
			t.Errorf("at the damage: %v", err)
		}
	}
}
