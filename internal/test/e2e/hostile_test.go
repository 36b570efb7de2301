//go:build !race

// The race detector needs more memory than this test allows.

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
)

// bombs returns batches that are far larger in memory than on disk, with zeros or with empty
// headers, and a normal batch after them.
func bombs(t *testing.T) []byte {
	t.Helper()
	var b batch.Builder
	var log []byte
	add := func(codec batch.Codec, fill func()) {
		start := len(log)
		b.Begin(log, batch.BuilderOptions{Codec: codec})
		fill()
		raw, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		log = raw
		batch.SetBaseOffset(log[start:], int64(countBatches(log[:start])))
	}
	add(batch.CodecGzip, func() { b.AppendValue(1000, make([]byte, 125<<20)) })
	add(batch.CodecZstd, func() { b.AppendValue(1000, make([]byte, 25<<20)) })
	add(batch.CodecGzip, func() { b.Append(1000, nil, nil, make([]batch.RecordHeader, 8<<20)) })
	add(batch.CodecNone, func() { b.AppendValue(1000, []byte("after")) })
	return log
}

// countBatches returns the number of batches in log.
func countBatches(log []byte) int {
	n := 0
	for s := batch.NewScanner(bytes.NewReader(log), 0, int64(len(log))); s.Next(); n++ {
	}
	return n
}

// TestBombs has 20 concurrent readers of batches that are far larger in memory than on disk. Each
// reader must get the records or an error, and the daemon must not use much memory.
func TestBombs(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse")
	dir := filepath.Join(t.TempDir(), "logs")
	if err := os.MkdirAll(filepath.Join(dir, "p-0"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "p-0", "00000000000000000000.log"), bombs(t), 0o644); err != nil {
		t.Fatal(err)
	}
	point := mount(t, "--read-only", "--on-corrupt=skip", "--decode-memory=64000000", dir)
	var wg sync.WaitGroup
	for i := range 20 {
		name := []string{"values", "records.jsonl", "offset/0", "offset/1", "offset/2.json"}[i%5]
		wg.Go(func() {
			out, err := exec.Command("sh", "-c", fmt.Sprintf("cat %s | wc -c", filepath.Join(point, "p-0", name))).CombinedOutput()
			if name == "offset/0" && !strings.Contains(string(out), "Input/output error") {
				t.Errorf("%s: %s, %v", name, out, err)
			}
			if name == "offset/1" && strings.TrimSpace(string(out)) != strconv.Itoa(25<<20) {
				t.Errorf("%s: %s, %v", name, out, err)
			}
		})
	}
	wg.Wait()
	if got, err := os.ReadFile(filepath.Join(point, "p-0", "offset", "3")); string(got) != "after" || err != nil {
		t.Errorf("the record after them is %q, %v", got, err)
	}
	const maxPeak = 200 << 10 // KiB; the readers get more than 1 GiB in total
	if peak := peakMemory(t, point); peak > maxPeak {
		t.Errorf("the daemon used %d KiB, want at most %d", peak, maxPeak)
	} else {
		t.Logf("the daemon used %d KiB", peak)
	}
}

// TestDecodeMemory reads batches that each need nearly all of --decode-memory, or more. The buffers of earlier batches and
// attempts must not add to that.
func TestDecodeMemory(t *testing.T) {
	fixture.Soak(t) // TestBombs tests a smaller budget
	require(t, "/dev/fuse")
	const budget, others = 256 << 20, 80 << 20
	var log []byte
	for offset, c := range []struct {
		codec batch.Codec
		size  int
	}{{batch.CodecNone, 200 << 20}, {batch.CodecNone, 190 << 20}, {batch.CodecGzip, 250 << 20}, {batch.CodecGzip, 300 << 20}, {batch.CodecZstd, 100 << 20}} {
		b := testbatch.New(t, batch.BuilderOptions{Codec: c.codec}, func(b *batch.Builder) { b.AppendValue(1000, make([]byte, c.size)) })
		batch.SetBaseOffset(b, int64(offset))
		log = append(log, b...)
	}
	dir := filepath.Join(t.TempDir(), "p-0")
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "00000000000000000000.log"), log, 0o644)); err != nil {
		t.Fatal(err)
	}
	point := mount(t, "--read-only", "--on-corrupt=skip", filepath.Dir(dir))
	var wg sync.WaitGroup
	for name, want := range map[string]int{"values": (200+190+250+100)<<20 + 4, "offset/2": 250 << 20, "offset/4": 100 << 20} {
		wg.Go(func() {
			out, err := exec.Command("sh", "-c", `cat "$0" | wc -c`, filepath.Join(point, "p-0", name)).CombinedOutput()
			if err != nil || strings.TrimSpace(string(out)) != strconv.Itoa(want) {
				t.Errorf("%s: %s, %v, want %d bytes", name, out, err, want)
			}
		})
	}
	wg.Wait()
	if peak := peakMemory(t, point); peak<<10 > budget+others {
		t.Errorf("the daemon used %d MiB, want at most %d", peak>>10, (budget+others)>>20)
	}
}

// peakMemory returns the largest amount of memory that a mount's daemon has used, in KiB.
func peakMemory(t *testing.T, point string) int {
	t.Helper()
	found, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range found {
		line, err := os.ReadFile(name)
		if err != nil || !bytes.HasPrefix(line, []byte("klogfs\x00mount\x00")) && !strings.Contains(string(line), "mount\x00") || !bytes.Contains(line, []byte(point)) {
			continue
		}
		status, err := os.ReadFile(filepath.Join(filepath.Dir(name), "status"))
		if err != nil {
			continue
		}
		if m := regexp.MustCompile(`VmHWM:\s+([0-9]+) kB`).FindSubmatch(status); m != nil {
			n, err := strconv.Atoi(string(m[1]))
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatal("no daemon found for the mount")
	return 0
}
