package interop

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

const (
	wideTopic      = "wide"
	widePartitions = 64
)

// wideViews has the expected text of each partition, by the path of its view.
type wideViews map[string][]byte

func wideView(partition int32) string { return fmt.Sprintf("%s-%d/values", wideTopic, partition) }

// add returns more records for a partition, and expects them in its view.
func (v wideViews) add(partition int32, count int) (records []*kgo.Record) {
	name := wideView(partition)
	for range count {
		value := fmt.Appendf(nil, "%d/%0200d", partition, len(v[name]))
		records = append(records, &kgo.Record{Topic: wideTopic, Partition: partition, Value: value})
		v[name] = fmt.Appendf(v[name], "%s\n", value)
	}
	return records
}

// testClusterWide reads a topic with many partitions. The last one is empty at first.
func testClusterWide(t *testing.T, c *testCluster) {
	fixture.Require(t, "wc")
	c.createTopic(wideTopic, widePartitions, 1, nil)
	views := wideViews{wideView(widePartitions - 1): nil}
	var records []*kgo.Record
	for partition := range int32(widePartitions - 1) {
		records = append(records, views.add(partition, 10+int(partition))...)
	}
	c.produce(records)
	views.checkRequests(t, c)

	padding := bytes.Repeat([]byte("x"), 128<<10-len(views[wideView(1)])-1) // the text ends with a page
	c.produce([]*kgo.Record{{Topic: wideTopic, Partition: 1, Value: padding}})
	views[wideView(1)] = fmt.Appendf(views[wideView(1)], "%s\n", padding)

	// These are too large to be measured.
	c.produce(slices.Concat(views.add(20, 12_000), views.add(21, 12_000)), smallBatches...)
	m := c.mountWithTimeout(endlessTimeout)
	for _, partition := range []int32{0, 1, 20, widePartitions - 1} {
		name := wideView(partition)
		for _, from := range []int{0, 8192, 3 << 20} {
			want := views[name][min(from, len(views[name])):]
			checkEqual(t, fmt.Sprint("sendfile of ", name, " from ", from), m.sendWithoutStat(name, int64(from)), want)
		}
	}
	views.checkTail(m)
	views.checkCat(m)
	views.checkLineCounts(m)
	views.checkNewRecords(m, c)
}

// onWideViews runs a command with a glob for all views.
func (m *mount) onWideViews(command string) []byte {
	m.t.Helper()
	script := fmt.Sprintf(`export LC_ALL=C; cd "$0" && %s %s-*/values`, command, wideTopic)
	out, _ := runProgram(m.t, 0, "bash", "-c", script, m.path())
	return []byte(out)
}

// names returns the paths in the order of the glob.
func (v wideViews) names() []string { return slices.Sorted(maps.Keys(v)) }

func (v wideViews) checkCat(m *mount) {
	var want []byte
	for _, name := range v.names() {
		want = append(want, v[name]...)
	}
	checkEqual(m.t, "cat", m.onWideViews("cat"), want)
}

func (v wideViews) checkTail(m *mount) {
	var want []byte
	for _, name := range v.names() {
		if len(v[name]) > 0 {
			want = append(want, lastLines(v[name], 1)...)
		}
	}
	checkEqual(m.t, "tail", m.onWideViews("tail -q -n 1"), want)
}

func (v wideViews) checkLineCounts(m *mount) {
	var want []byte
	total := 0
	for _, name := range v.names() {
		lines := bytes.Count(v[name], []byte("\n"))
		want = fmt.Appendf(want, "%d %s ", lines, name)
		total += lines
	}
	want = fmt.Appendf(want, "%d total", total)
	words := bytes.Fields(m.onWideViews("wc -l"))
	checkEqual(m.t, "wc", bytes.Join(words, []byte(" ")), want)
}

// checkRequests counts the requests with which a new mount reads all partitions.
func (v wideViews) checkRequests(t *testing.T, c *testCluster) {
	// A near cluster is asked again for fstat(2) and read(2), and on a slow machine also at the end of the file.
	const mostPerPartition = 5
	proxy := kafkatest.Proxy{Meter: &kafkatest.Meter{}}
	var flags []string
	for _, addr := range c.seeds {
		flags = append(flags, "--connect-to", addr+"="+proxy.Start(t, addr))
	}
	m := c.mountWithTimeout(endlessTimeout, flags...)
	defer m.umount()
	v.checkCat(m)
	total := 0
	for key, count := range proxy.Meter.Traffic().Requests {
		t.Logf("%s: %d requests", key.Name(), count)
		total += count
	}
	if total < widePartitions || total > mostPerPartition*widePartitions {
		t.Errorf("%d requests for %d partitions, want 1 to %d for each", total, widePartitions, mostPerPartition)
	}
}

// checkNewRecords produces a record between two reads of each view.
func (v wideViews) checkNewRecords(m *mount, c *testCluster) {
	producer := c.connect(kgo.ProducerLinger(0))
	defer producer.Close()
	for partition := range int32(widePartitions) {
		name := wideView(partition)
		checkEqual(m.t, name, m.read(name), v[name])
		results := producer.ProduceSync(m.t.Context(), v.add(partition, 1)...)
		if err := results.FirstErr(); err != nil {
			m.t.Fatal(err)
		}
		checkEqual(m.t, name+" with a new record", m.read(name), v[name])
	}
}

// sendWithoutStat returns what sendfile(2) copies while the kernel has only the size from the lookup.
func (m *mount) sendWithoutStat(name string, from int64) []byte {
	m.t.Helper()
	in, err := unix.Open(m.path(name), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		m.t.Fatal(err)
	}
	defer unix.Close(in)
	out, err := os.Create(filepath.Join(m.t.TempDir(), "sent"))
	if err != nil {
		m.t.Fatal(err)
	}
	defer out.Close()
	for left := 16 << 20; left > 0; { // a file without an end must not fill the disk
		n, err := unix.Sendfile(int(out.Fd()), in, &from, left)
		if err != nil {
			m.t.Fatalf("sendfile of %s: %v", name, err)
		}
		if n == 0 {
			break
		}
		left -= n
	}
	sent, err := os.ReadFile(out.Name())
	if err != nil {
		m.t.Fatal(err)
	}
	return sent
}
