package interop

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/batch"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

// catRecord is a record with the fields that both kcat -J and klogfs cat --format jsonl print.
type catRecord struct {
	Partition         int32
	Offset, Timestamp int64
	Key, Value        string
	// header is the value of the only header. Only kcat's records have it.
	header string
}

// catCase is a search, and what it should select.
type catCase struct {
	flags   string
	selects func(catRecord) bool
	// horizon is the timestamp at which a partition ends, and limit the number of records. 0 means none.
	horizon int64
	limit   int
}

// want selects from the records of each partition, and merges them in the simplest way.
func (c catCase) want(logs [][]catRecord) (merged []catRecord) {
	var rest [][]catRecord
	for _, log := range logs {
		if end := slices.IndexFunc(log, func(r catRecord) bool { return r.Timestamp >= c.horizon }); c.horizon != 0 && end >= 0 {
			log = log[:end]
		}
		rest = append(rest, slices.DeleteFunc(slices.Clone(log), func(r catRecord) bool { return c.selects != nil && !c.selects(r) }))
	}
	for c.limit == 0 || len(merged) < c.limit {
		first := -1
		for i, log := range rest {
			if len(log) > 0 && (first < 0 || log[0].Timestamp < rest[first][0].Timestamp) {
				first = i
			}
		}
		if first < 0 {
			break
		}
		merged, rest[first] = append(merged, rest[first][0]), rest[first][1:]
	}
	return merged
}

// between returns the case for a range of times.
func between(since, until int64) catCase {
	return catCase{
		flags:   fmt.Sprintf("--since %s --until %s", timestamp.Format(since), timestamp.Format(until)),
		selects: func(r catRecord) bool { return r.Timestamp >= since && r.Timestamp < until },
	}
}

// withGrace is like between, with --grace.
func withGrace(since, until int64, grace time.Duration) catCase {
	c := between(since, until)
	c.flags, c.horizon = fmt.Sprint(c.flags, " --grace ", grace), until+grace.Milliseconds()
	return c
}

// kcatLogs returns the records of each partition of a topic. Their total number must be count.
func (c *kafkaClient) kcatLogs(topic string, count int) [][]catRecord {
	c.t.Helper()
	logs := make([][]catRecord, len(c.describe(topic).Partitions))
	const allPartitions = -1
	for line := range bytes.Lines(c.kcat(topic, allPartitions, "-J")) {
		var r struct {
			Partition    int32
			Offset, TS   int64
			Key, Payload string
			Headers      [2]string
		}
		if err := json.Unmarshal(line, &r); err != nil {
			c.t.Fatalf("%v: %s", err, line)
		}
		logs[r.Partition] = append(logs[r.Partition], catRecord{r.Partition, r.Offset, r.TS, r.Key, r.Payload, r.Headers[1]})
		count--
	}
	if count != 0 {
		c.t.Fatalf("kcat misses %d records of %s", count, topic)
	}
	return logs
}

// tryCat runs klogfs cat, and returns an error unless its exit code is the given one.
func tryCat(ctx context.Context, t *testing.T, code int, args ...string) (stdout, stderr string, _ error) {
	var out, messages strings.Builder
	cmd := exec.CommandContext(ctx, klogfsBinary(t), append([]string{"cat"}, args...)...)
	cmd.Stdout, cmd.Stderr = &out, &messages
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != code {
		return "", "", fmt.Errorf("%s: %v, want exit code %d: %.2000s", cmd, fmt.Sprint(err), code, &messages)
	}
	return out.String(), messages.String(), nil
}

// brokerSources returns the cluster, the broker's disk and the mirror, and a mount of each. It waits until each has
// count records of a topic.
func (set *sourceSet) brokerSources(t *testing.T, topic string, count int) (names []string) {
	t.Helper()
	for _, s := range set.sources {
		if slices.Contains(sourcePrompts["broker"], s.name) {
			names = append(names, s.from, s.mount.point)
		}
	}
	for _, name := range names {
		retry(t, func(ctx context.Context) error {
			got, _, err := tryCat(ctx, t, 0, "-c", name, topic)
			if err == nil && got != fmt.Sprintln(count) {
				return fmt.Errorf("%s has %q records of %s, want %d", name, got, topic, count)
			}
			return err
		})
	}
	return names
}

// checkCat compares some searches on all sources of the broker with the records of kcat.
func (set *sourceSet) checkCat(t *testing.T, topic string, logs [][]catRecord, cases ...catCase) {
	t.Helper()
	sources := set.brokerSources(t, topic, len(slices.Concat(logs...)))
	for i, c := range cases {
		want := c.want(logs)
		if len(want) == 0 {
			t.Fatalf("%q selects nothing of %s", c.flags, topic)
		}
		var first string
		other := sources[1+i%(len(sources)-1)] // outside make soak, they take turns
		for _, name := range fixture.SoakSize([]string{sources[0], other}, sources) {
			cat := func(flags string) string {
				out, messages := runProgram(t, 0, klogfsBinary(t), append(strings.Fields("cat "+flags+" "+c.flags), name, topic)...)
				return out + messages
			}
			got, what := cat("--format jsonl"), fmt.Sprintf("cat %s %s %s", c.flags, name, topic)
			if first = cmp.Or(first, got); name == sources[0] {
				checkCatRecords(t, what, got, want)
			}
			checkEqual(t, what, []byte(got), []byte(first))
			checkEqual(t, what+" with -c", []byte(cat("-c")), fmt.Appendln(nil, len(want)))
		}
	}
}

func checkCatRecords(t *testing.T, what, jsonl string, want []catRecord) {
	t.Helper()
	lines := slices.Collect(strings.Lines(jsonl))
	if len(lines) != len(want) {
		t.Fatalf("%s: got %d records, want %d", what, len(lines), len(want))
	}
	for i, line := range lines {
		got := catRecord{header: want[i].header}
		if err := json.Unmarshal([]byte(line), &got); err != nil || got != want[i] {
			t.Fatalf("%s: line %d is %s, want %+v (%v)", what, i+1, line, want[i], err)
		}
	}
}

// testCatOfOrders searches the data of the benchmarks, which kcat has produced to 64 partitions in all codecs.
func testCatOfOrders(t *testing.T, set *sourceSet) {
	fixture.Require(t, "python3")
	const topic, perCodec = "searched", 4000
	c, codecs := newKafkaClient(t, set.server), []string{"none", "gzip", "snappy", "lz4", "zstd"}
	c.createTopic(topic, 64, 1, nil)
	orders, _ := runProgram(t, 0, "python3", filepath.Join(fixture.Root(t), "internal", "test", "bench", "lines.py"), fmt.Sprint(perCodec*len(codecs)))
	keyed := slices.Collect(bytes.Lines(regexp.MustCompile(`.*"customer":"(\w+)".*`).ReplaceAll([]byte(orders), []byte("$1\t$0"))))
	for i, codec := range codecs {
		file := filepath.Join(t.TempDir(), codec)
		fixture.WriteFile(t, file, bytes.Join(keyed[i*perCodec:][:perCodec], nil))
		runProgram(t, 0, "kcat", "-b", set.server, "-P", "-t", topic, "-K", "\t", "-z", codec, "-H", "codec="+codec,
			"-X", "linger.ms=100", "-X", "enable.idempotence=true", "-l", file)
	}
	set.checkCodecs(t, topic, len(codecs))

	logs := c.kcatLogs(topic, len(keyed))
	all := catCase{}.want(logs)
	early, late := all[len(all)/4].Timestamp, all[len(all)*3/4].Timestamp
	cheap := regexp.MustCompile(`"qty":[12],"price":[0-9]\.`)
	set.checkCat(t, topic, logs, catCase{}, between(early, late), withGrace(early, late, 0),
		catCase{flags: "-n 5000", limit: 5000},
		catCase{flags: "--grep " + cheap.String(), selects: func(r catRecord) bool { return cheap.MatchString(r.Value) }},
		catCase{flags: "-v -i -F --grep sku-0", selects: func(r catRecord) bool { return !strings.Contains(r.Value, "SKU-0") }},
		catCase{flags: "--key ^c42 -n 70", limit: 70, selects: func(r catRecord) bool { return strings.HasPrefix(r.Key, "c42") }},
		catCase{flags: "--header codec=^(lz4|gzip)$ --key 7$", selects: func(r catRecord) bool {
			return (r.header == "lz4" || r.header == "gzip") && strings.HasSuffix(r.Key, "7")
		}})
}

// checkCodecs checks how many codecs the broker's files of a topic have. A producer may decide not to compress.
func (set *sourceSet) checkCodecs(t *testing.T, topic string, want int) {
	t.Helper()
	found := map[batch.Codec]bool{}
	files, err := filepath.Glob(filepath.Join(set.logDir, topic+"-*", "*"+layout.SuffixLog))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		for h := range batch.All(readFile(t, name)) {
			found[h.Attributes.Codec()] = true
		}
	}
	if len(found) != want {
		t.Errorf("%s has the codecs %v, want %d", topic, slices.Collect(maps.Keys(found)), want)
	}
}

// testCatOfTimes searches timestamps that are out of order, and those that the broker has replaced. Partition 3 is empty.
func testCatOfTimes(t *testing.T, set *sourceSet) {
	const count, start, disorder = 6000, 1_750_000_000_000, 2000
	c, random := newKafkaClient(t, set.server), rand.New(rand.NewPCG(1, 2))
	produce := func(topic, timeType string) [][]catRecord {
		c.createTopic(topic, 4, 1, map[string]string{"retention.ms": "-1", "message.timestamp.type": timeType})
		records := randomRecords(topic, 3, count/3, 100)
		for i, r := range records {
			r.Timestamp, r.Headers = time.UnixMilli(start+int64(i)+random.Int64N(disorder)), nil
		}
		for some := range slices.Chunk(records, count/3) {
			c.produce(some, kgo.ProducerBatchMaxBytes(4000), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		}
		return c.kcatLogs(topic, count)
	}

	logs := produce("disordered", "CreateTime")
	exact, hasty := between(start+3000, start+4000), withGrace(start+3000, start+4000, 500*time.Millisecond)
	if len(hasty.want(logs)) >= len(exact.want(logs)) {
		t.Fatal("the short grace period loses no record")
	}
	set.checkCat(t, "disordered", logs, catCase{}, exact, hasty, withGrace(start+3000, start+4000, disorder*time.Millisecond))

	logs = produce("stamped", "LogAppendTime")
	since, until := logs[0][count/9].Timestamp, logs[0][count/5].Timestamp+1
	if since < start+count+disorder {
		t.Fatalf("the broker has kept the timestamp %d", since)
	}
	set.checkCat(t, "stamped", logs, catCase{}, between(since, until), withGrace(since, until, 0))
}
