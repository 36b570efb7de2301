package interop

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// klogfsTopics are the topics that klogfs writes, with their compression.
var klogfsTopics = []struct{ name, compression string }{
	{"t", ""}, {"z", "zstd"}, {"l", "lz4"}, {"g", "gzip"}, {"s", "snappy"},
}

const (
	lineCount = 60_000
	// parts is the number of writes per topic. There are several, so that the records have
	// different timestamps.
	parts = 12
)

// lines returns n numbered lines. They are about half as large when compressed.
func lines(from, n int, random *rand.Rand) []byte {
	var b bytes.Buffer
	for i := range n {
		fmt.Fprintf(&b, "line %06d %016x%016x%016x\n", from+i, random.Uint64(), random.Uint64(), random.Uint64())
	}
	return b.Bytes()
}

// specialLines returns values that could be handled wrong, such as empty or very long ones.
func specialLines() []byte {
	var b bytes.Buffer
	b.WriteString("\n\n")
	b.WriteString("größer, 日本語, \U0001F600, e\u0301\n")
	b.WriteString(" \t leading and trailing \t \n")
	b.WriteString("\x00\x01\xff\xfe\r\n")
	b.WriteString("null\n")
	b.Write(bytes.Repeat([]byte("0123456789"), 90_000))
	b.WriteString("\n\nafter\n")
	return b.Bytes()
}

// timeLookup is a timestamp, and the offset that the mount has for it. The offset is empty if
// there is none.
type timeLookup struct {
	ms     int64
	offset string
}

// writtenTopic is the content of a topic that klogfs has written.
type writtenTopic struct {
	dir     string
	values  []byte
	count   int
	lookups []timeLookup
}

// TestBrokerReadsSegments writes topics through a mount, and copies the segments to a broker.
// The broker must return all values, and the same offsets for timestamps as the mount. It must
// also be able to rebuild the indexes and to append records.
func TestBrokerReadsSegments(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse")
	k := kafkatest.Require(t)
	store := filepath.Join(t.TempDir(), "store")
	topics := writeTopics(t, store)

	t.Run("dump", func(t *testing.T) { dumpSegments(t, k, topics) })

	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	for _, topic := range klogfsTopics {
		config := map[string]string{"segment.bytes": "1048576"}
		if topic.compression != "" {
			config["compression.type"] = topic.compression
		}
		b.CreateTopic(topic.name, 1, config)
	}
	b.Stop()
	for _, topic := range klogfsTopics {
		replaceSegments(t, topics[topic.name].dir, filepath.Join(b.LogDir(), topic.name+"-0"))
	}
	b.Start()
	for _, topic := range klogfsTopics {
		t.Run(topic.name, func(t *testing.T) { checkConsumers(t, k, b.In(t), topic.name, topics[topic.name]) })
	}
	t.Run("after a kill", func(t *testing.T) { recoverSegments(t, b.In(t), topics) })
	t.Run("append", func(t *testing.T) { appendToSegments(t, b.In(t), topics) })
}

// writeTopics writes all topics through a mount of a new store.
func writeTopics(t *testing.T, store string) map[string]*writtenTopic {
	t.Helper()
	m := newMount(t, store, "--create", "-c", "log.segment.bytes=1048576")
	random := rand.New(rand.NewPCG(4, 40))
	topics := map[string]*writtenTopic{}
	for _, topic := range klogfsTopics {
		if topic.compression == "" {
			if err := os.Mkdir(m.path("topics", topic.name), 0o755); err != nil {
				t.Fatal(err)
			}
		} else {
			runKlogfs(t, "topic", "create", "--mount", m.point, "--topic", topic.name,
				"--partitions", "1", "--config", "compression.type="+topic.compression)
		}
		partition := topic.name + "-0"
		w := &writtenTopic{dir: filepath.Join(store, partition)}
		for i := range parts {
			part := lines(i*lineCount/parts, lineCount/parts, random)
			if i == parts/2 {
				part = append(part, specialLines()...)
			}
			m.cat(partition, part)
			w.values = append(w.values, part...)
		}
		w.count = bytes.Count(w.values, []byte("\n"))
		w.lookups = lookUpTimes(t, m, partition, w.count)
		checkEqual(t, partition+"/values", m.read(partition, "values"), w.values)
		topics[topic.name] = w
	}
	m.umount()
	return topics
}

// lookUpTimes looks up timestamps in the mount: those of some records, and others before,
// between and after them.
func lookUpTimes(t *testing.T, m *mount, partition string, count int) []timeLookup {
	t.Helper()
	var times []int64
	n := 0
	for line := range bytes.Lines(m.read(partition, "records.jsonl")) {
		var record struct{ Timestamp int64 }
		if err := json.Unmarshal(line, &record); err != nil {
			t.Fatal(err)
		}
		times = append(times, record.Timestamp)
		n++
	}
	if n != count {
		t.Fatalf("%s/records.jsonl has %d records, want %d", partition, n, count)
	}
	slices.Sort(times)
	times = slices.Compact(times)
	lookedUp := []int64{1, times[0] - 1, times[len(times)-1] + 1}
	for i := range 8 {
		ms := times[i*(len(times)-1)/7]
		lookedUp = append(lookedUp, ms, ms+1)
	}
	slices.Sort(lookedUp)
	var lookups []timeLookup
	for _, ms := range slices.Compact(lookedUp) {
		link, err := os.Readlink(m.path(partition, "time", strconv.FormatInt(ms, 10)))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		lookups = append(lookups, timeLookup{ms, strings.TrimPrefix(link, "../offset/")})
	}
	return lookups
}

// segmentFiles returns the files in a partition's directory that have one of the suffixes.
func segmentFiles(t *testing.T, dir string, suffixes ...string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var files []string
	for _, e := range entries {
		if slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(e.Name(), s) }) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files
}

// replaceSegments replaces the segments of a broker with those of klogfs.
func replaceSegments(t *testing.T, from, to string) {
	t.Helper()
	copied := []string{".log", ".index", ".timeindex", "leader-epoch-checkpoint"}
	for _, name := range segmentFiles(t, to, append(copied, ".snapshot", ".txnindex")...) {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range segmentFiles(t, from, copied...) {
		if err := os.WriteFile(filepath.Join(to, filepath.Base(name)), readFile(t, name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// checkConsumers checks that kcat and Kafka's console consumer receive all values. The broker
// must also find the same offsets for timestamps as the mount.
func checkConsumers(t *testing.T, k *kafkatest.Kafka, b *kafkatest.Broker, topic string, w *writtenTopic) {
	got := b.Kcat("-C", "-t", topic, "-p", "0", "-o", "beginning", "-e", "-q", "-D", `\n`)
	checkEqual(t, "kcat", got, w.values)
	got = b.Kcat("-C", "-t", topic, "-p", "0", "-o", "-1", "-e", "-q", "-f", "%o")
	if want := strconv.Itoa(w.count - 1); string(got) != want {
		t.Errorf("the last offset is %s, want %s", got, want)
	}
	got = k.Run(t, "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", b.Addr(),
		"--topic", topic, "--partition", "0", "--offset", "earliest",
		"--max-messages", strconv.Itoa(w.count), "--timeout-ms", "60000")
	checkEqual(t, "console consumer", got, w.values)
	for _, p := range w.lookups {
		got := b.Kcat("-C", "-t", topic, "-p", "0", "-o", fmt.Sprintf("s@%d", p.ms), "-c", "1", "-e", "-q", "-f", "%o")
		if string(got) != p.offset {
			t.Errorf("the broker finds offset %q for time %d, the mount %q", got, p.ms, p.offset)
		}
	}
}

// recoverSegments has the broker rebuild the indexes, as after a crash. They must be the same as
// those of klogfs.
func recoverSegments(t *testing.T, b *kafkatest.Broker, topics map[string]*writtenTopic) {
	b.Kill()
	for name := range topics {
		for _, index := range segmentFiles(t, filepath.Join(b.LogDir(), name+"-0"), ".index", ".timeindex") {
			if err := os.Remove(index); err != nil {
				t.Fatal(err)
			}
		}
	}
	b.Start()
	for name, w := range topics {
		got := b.Kcat("-C", "-t", name, "-p", "0", "-o", "beginning", "-e", "-q", "-D", `\n`)
		checkEqual(t, name, got, w.values)
	}
	b.Stop()
	for name, w := range topics {
		for _, original := range segmentFiles(t, w.dir, ".log", ".index", ".timeindex") {
			rebuilt := filepath.Join(b.LogDir(), name+"-0", filepath.Base(original))
			checkEqual(t, name+"/"+filepath.Base(original)+", written by klogfs and rebuilt by the broker", readFile(t, original), readFile(t, rebuilt))
		}
	}
}

// appendToSegments has the broker append to the segments of klogfs, and reads the result through
// a mount.
func appendToSegments(t *testing.T, b *kafkatest.Broker, topics map[string]*writtenTopic) {
	b.Start()
	more := lines(lineCount, 20_000, rand.New(rand.NewPCG(5, 50)))
	file := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(file, more, 0o644); err != nil {
		t.Fatal(err)
	}
	for name := range topics {
		b.Kcat("-P", "-t", name, "-p", "0", "-l", file)
	}
	b.Stop()
	m := newMount(t, b.LogDir(), "--read-only")
	for name, w := range topics {
		checkEqual(t, name+"/values", m.read(name+"-0", "values"), append(bytes.Clone(w.values), more...))
	}
	m.umount()
}

// problem matches the lines that Kafka's DumpLogSegments prints for invalid files.
var problem = regexp.MustCompile(`(?i)mismatch|isvalid: false|non-?consecutive|out of order|exception|error|fail|corrupt|unsound`)

// problems returns the lines of a dump that report a problem.
func problems(dump []byte) [][]byte {
	var found [][]byte
	for line := range bytes.Lines(dump) {
		if !bytes.HasPrefix(line, []byte("| offset: ")) && problem.Match(line) {
			found = append(found, line)
		}
	}
	return found
}

// dumpSegments checks the segments and indexes of klogfs with Kafka's DumpLogSegments.
func dumpSegments(t *testing.T, k *kafkatest.Kafka, topics map[string]*writtenTopic) {
	const tool = "org.apache.kafka.tools.DumpLogSegments"
	var logs, indexes []string
	for name, w := range topics {
		segments := segmentFiles(t, w.dir, ".log")
		if len(segments) < 2 {
			t.Errorf("%s has %d segments, want several", name, len(segments))
		}
		logs = append(logs, segments...)
		indexes = append(indexes, segmentFiles(t, w.dir, ".index", ".timeindex")...)
	}
	if len(indexes) != 2*len(logs) {
		t.Errorf("there are %d indexes for %d segments", len(indexes), len(logs))
	}
	check := func(files []string, flags ...string) []byte {
		t.Helper()
		out := k.Run(t, tool, append(flags, "--files", strings.Join(files, ","))...)
		if lines := problems(out); len(lines) > 0 {
			t.Errorf("DumpLogSegments %v reports %d problems: %q", flags, len(lines), lines[:min(len(lines), 10)])
		}
		return out
	}
	out := check(logs, "--deep-iteration")
	records, want := bytes.Count(out, []byte("| offset: ")), 0
	for _, w := range topics {
		want += w.count
	}
	if records != want {
		t.Errorf("the dump has %d records, want %d", records, want)
	}
	for _, topic := range klogfsTopics {
		if codec := "compresscodec: " + cmp.Or(topic.compression, "none"); !bytes.Contains(out, []byte(codec)) {
			t.Errorf("the dump has no batch with %s", codec)
		}
	}
	out = check(indexes, "--index-sanity-check")
	if passed := bytes.Count(out, []byte("passed sanity check")); passed != len(indexes) {
		t.Errorf("%d of %d indexes passed the sanity check:\n%s", passed, len(indexes), out)
	}
	check(indexes, "--verify-index-only")
}
