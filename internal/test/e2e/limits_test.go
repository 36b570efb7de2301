package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// makeSegments creates a store. Each partition has the given number of segments, and each segment
// has one record.
func makeSegments(tb testing.TB, dir string, partitions, segments int) {
	tb.Helper()
	var g errgroup.Group
	g.SetLimit(4 * runtime.GOMAXPROCS(0))
	for n := range partitions {
		g.Go(func() error {
			part := filepath.Join(dir, fmt.Sprintf("t%d-%d", n/100, n%100))
			if err := os.MkdirAll(part, 0o755); err != nil {
				return err
			}
			for base := range int64(segments) {
				name := filepath.Join(part, fmt.Sprintf("%020d.log", base))
				if err := os.WriteFile(name, oneRecord(base), 0o644); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		tb.Fatal(err)
	}
	// The command adds the partitions to the store, and creates their indexes.
	marker := []byte(`{"version":1,"topics":{}}`)
	if err := os.WriteFile(filepath.Join(dir, "klogfs.json"), marker, 0o644); err != nil {
		tb.Fatal(err)
	}
	if out, err := exec.Command("klogfs", "recover", dir).CombinedOutput(); err != nil {
		tb.Fatalf("%v\n%s", err, out)
	}
}

func oneRecord(offset int64) []byte {
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	b.AppendValue(1000+offset, []byte("a record"))
	raw, _ := b.Finish() // only a codec can fail
	batch.SetBaseOffset(raw, offset)
	batch.SetPartitionLeaderEpoch(raw, 0)
	return raw
}

// usage has the resources that a process uses.
type usage struct{ descriptors, maps, bytes int }

func usageOf(tb testing.TB, pid int) usage {
	tb.Helper()
	proc := fmt.Sprintf("/proc/%d/", pid)
	files, err := os.ReadDir(proc + "fd")
	if err != nil {
		tb.Fatal(err)
	}
	maps, err := os.ReadFile(proc + "maps")
	if err != nil {
		tb.Fatal(err)
	}
	status, err := os.ReadFile(proc + "status")
	if err != nil {
		tb.Fatal(err)
	}
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	kib, err := strconv.Atoi(strings.Fields(peak)[0])
	if err != nil {
		tb.Fatal(err)
	}
	return usage{len(files), bytes.Count(maps, []byte("\n")), kib << 10}
}

// waitOpen waits until a mount has opened all logs.
func waitOpen(tb testing.TB, point string) {
	tb.Helper()
	fixture.Until(tb, func() error { return checkOpen(point) })
}

// checkOpen returns an error unless a mount has opened all logs.
func checkOpen(point string) error {
	var status struct{ Recovering int }
	file, err := os.ReadFile(filepath.Join(point, "status.json"))
	if err == nil {
		err = json.Unmarshal(file, &status)
	}
	if err == nil && status.Recovering > 0 {
		err = fmt.Errorf("%d partitions are still recovering", status.Recovering)
	}
	return err
}

// TestFewDescriptors uses a log with many more segments than the daemon can have file descriptors. ulimit -n 256 is enough for
// any number of segments. Each open raw file or large record takes one more descriptor.
func TestFewDescriptors(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash", "rsync")
	dir := t.TempDir()
	store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
	const segments = 1000
	makeSegments(t, store, 1, segments)
	daemon := startLimited(t, store, point)
	waitOpen(t, point)
	mustRun(t, point, "[ $(wc -l < t0-0/values) = 1000 ]")
	mustRun(t, point, "for i in {1..10}; do head -c 150000 /dev/zero | tr '\\0' x > t0-0/write; done")
	mustRun(t, point, "[ $(ls raw/t0-0/*.log | wc -l) -ge 1010 ] && [ $(wc -l < t0-0/records.jsonl) = 1010 ]")
	mustRun(t, dir, "rsync -a mnt/raw/ copy && klogfs check copy")
	if u := usageOf(t, daemon.Process.Pid); u.descriptors > 128 || u.maps > 200 {
		t.Errorf("%d descriptors, %d maps", u.descriptors, u.maps)
	}
	unmount(t, daemon, point)
}

// BenchmarkStart measures how long klogfs takes to open all logs of a large store after a clean
// stop.
func BenchmarkStart(b *testing.B) {
	require(b, "/dev/fuse")
	for _, size := range []struct{ partitions, segments int }{{1, 20000}, {10000, 100000}} {
		b.Run(fmt.Sprintf("partitions=%d/segments=%d", size.partitions, size.segments), func(b *testing.B) {
			dir := b.TempDir()
			store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
			makeSegments(b, store, size.partitions, size.segments/size.partitions)
			var peak usage
			b.ResetTimer()
			for b.Loop() {
				daemon := startMount(b, store, point)
				waitOpen(b, point)
				b.StopTimer()
				u := usageOf(b, daemon.Process.Pid)
				peak = usage{max(peak.descriptors, u.descriptors), max(peak.maps, u.maps), max(peak.bytes, u.bytes)}
				unmount(b, daemon, point)
				b.StartTimer()
			}
			b.ReportMetric(float64(peak.descriptors), "descriptors")
			b.ReportMetric(float64(peak.maps), "maps")
			b.ReportMetric(float64(peak.bytes)/1e6, "MB")
		})
	}
}

// unmount unmounts a mount point, and waits until its daemon has exited without an error.
func unmount(tb testing.TB, daemon *exec.Cmd, point string) {
	tb.Helper()
	if out, err := exec.Command("klogfs", "umount", point).CombinedOutput(); err != nil {
		tb.Errorf("umount: %v\n%s", err, out)
	}
	if err := daemon.Wait(); err != nil {
		tb.Error(err)
	}
}
