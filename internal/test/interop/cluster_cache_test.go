package interop

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// smallBatches makes a producer send batches of 16 KiB, as Kafka's own does. A batch is the least that a mount can fetch.
var smallBatches = []kgo.Opt{kgo.ProducerBatchMaxBytes(16 << 10), kgo.MaxBufferedRecords(1 << 20)}

// fewBytes is the most that a mount may fetch for a few records in small batches.
const fewBytes = 200_000

// cost returns how many fetch requests an operation has caused, and how many bytes they returned.
func (m *mount) cost(operation func()) (fetches, size int64) {
	m.t.Helper()
	before := m.counters()
	operation()
	after := m.counters()
	return after.Fetches - before.Fetches, after.FetchedBytes - before.FetchedBytes
}

// lastLines returns what tail -n prints of a text that has more than n lines.
func lastLines(text []byte, n int) []byte {
	start := len(text) - 1
	for range n {
		start = bytes.LastIndexByte(text[:start], '\n')
	}
	return text[start+1:]
}

// testClusterOnDemand counts what a mount fetches from a log of 10 MB.
func testClusterOnDemand(t *testing.T, c *testCluster) {
	const topic, name = "demand", "demand-0/values"
	c.createTopic(topic, 1, 3, nil)
	records := randomRecords(topic, 1, 10_000, 1000)
	start := time.Now().Add(-3 * time.Hour)
	for i, r := range records {
		r.Timestamp = start.Add(time.Duration(i) * time.Second)
	}
	values := c.produce(records, smallBatches...)

	for file, r := range map[string]*kgo.Record{
		"offset/3000": records[3000],
		fmt.Sprint("time/", records[7000].Timestamp.UnixMilli()): records[7000],
	} {
		m := c.mountWithTimeout(endlessTimeout)
		for _, want := range []int64{1, 0} {
			fetches, size := m.cost(func() { checkEqual(t, file, m.read("demand-0", file), r.Value) })
			if fetches != want || size > want*fewBytes {
				t.Errorf("%s: got %d fetches with %d bytes, want %d small ones", file, fetches, size, want)
			}
		}
		m.umount()
	}

	m := c.mountWithTimeout(endlessTimeout)
	_, size := m.cost(func() { checkEqual(t, "tail", m.output("tail -n 10", name), lastLines(values, 10)) })
	if size == 0 || size > fewBytes {
		t.Errorf("tail has fetched %d bytes, want at most %d", size, fewBytes)
	}
	_, size = m.cost(func() { checkEqual(t, "head", m.output("head -n 10", name), values[:10*1001]) })
	if size > int64(len(values)/4) {
		t.Errorf("head has fetched %d bytes of %d", size, len(values))
	}
	_, size = m.cost(func() { checkEqual(t, "first read", m.output("cat", name), values) })
	if size < int64(len(values)/2) || size > int64(len(values)*3/2) {
		t.Errorf("the first read has fetched %d bytes, want about %d", size, len(values))
	}
	_, size = m.cost(func() {
		checkEqual(t, "second read", m.output("cat", name), values)
		m.read("demand-0", "records.jsonl") // the cache has batches, not text
	})
	if size > fewBytes {
		t.Errorf("later reads have fetched %d bytes, want at most %d", size, fewBytes)
	}
}

// testClusterSmallCache reads a log that doesn't fit into the cache.
func testClusterSmallCache(t *testing.T, c *testCluster) {
	const topic, name = "uncached", "uncached-0/values"
	c.createTopic(topic, 1, 3, nil)
	// The later batches have 1 MB, more than one of the caches.
	values := append(c.produce(randomRecords(topic, 1, 5000, 1000), smallBatches...), c.produce(randomRecords(topic, 1, 5000, 1000))...)
	for _, limit := range []int64{0, 500_000, 3_000_000} {
		dir := t.TempDir()
		m := c.mountWithTimeout(endlessTimeout, "--cache-size", fmt.Sprint(limit), "--cache-dir", dir)
		var got bytes.Buffer
		var peak int64
		for f, err := m.openFile(name, os.O_RDONLY), error(nil); err == nil; {
			_, err = io.CopyN(&got, f, 300_000)
			status := m.counters()
			// The file system rounds up to its blocks, and may allocate ahead.
			if used := m.diskUsage(dir); status.CacheLimit != limit || status.CacheBytes > limit || used > limit*5/4 {
				t.Fatalf("--cache-size %d: the cache uses %d bytes of the disk, and the status is %+v", limit, used, status)
			}
			peak = max(peak, status.CacheBytes)
		}
		checkEqual(t, fmt.Sprint("first read with --cache-size ", limit), got.Bytes(), values)
		checkEqual(t, fmt.Sprint("second read with --cache-size ", limit), m.output("cat", name), values)
		checkEqual(t, fmt.Sprint("tail with --cache-size ", limit), m.output("tail -n 3000", name), lastLines(values, 3000))
		if limit > 1<<20 && peak == 0 {
			t.Errorf("--cache-size %d: nothing was cached", limit)
		}
	}
}

// diskUsage returns the space of the files that klogfs has open in a directory, even if they are unlinked.
func (m *mount) diskUsage(dir string) (size int64) {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", m.cmd.Process.Pid)) // the pattern is valid
	for _, link := range links {
		var stat syscall.Stat_t
		if target, _ := os.Readlink(link); strings.HasPrefix(target, dir+"/") && syscall.Stat(link, &stat) == nil {
			size += stat.Blocks * 512
		}
	}
	return size
}
