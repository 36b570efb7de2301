package interop

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/teststore"
)

// answer is what a real broker has sent for a partition of the fixtures.
type answer struct {
	naming.TopicPartition
	records []fixture.Record
}

func brokersAnswers(t *testing.T, isolation string) (all []answer) {
	truth := fixture.Unpack(t, "truth")
	files, _ := filepath.Glob(truth + "/*." + isolation + ".jsonl")
	legacy, _ := filepath.Glob(truth + "/legacy-*.jsonl")
	if len(files) == 0 || len(legacy) == 0 {
		t.Fatalf("%s lacks the broker's answers", truth)
	}
	for _, file := range append(files, legacy...) {
		name := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(file), ".jsonl"), "."+isolation)
		all = append(all, answer{teststore.ParsePartition(t, fixture.Directory(name)), fixture.Lines[fixture.Record](t, file)})
	}
	return all
}

// TestServedFixtures compares what clients get from klogfs serve with what the broker has sent. The tests of package
// serve do that for franz-go.
func TestServedFixtures(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	dir := fixture.Unpack(t, "logs")
	before, e := fixture.States(t, dir), newEndpoint(t, dir, fixture.Unpack(t, "killed"))
	for _, isolation := range []string{"read_committed", "read_uncommitted"} {
		want := brokersAnswers(t, isolation)
		for name, check := range map[string]func(*testing.T, string, string, []answer){
			"kcat": checkKcat, "console consumer": checkConsoleConsumer, "kafka-python": checkKafkaPython, "mount": checkMountOfEndpoint, "mirror": checkMirrorOfEndpoint,
		} {
			t.Run(isolation+"/"+name, func(t *testing.T) { check(t, e.addr, isolation, want) })
		}
	}
	if e.stop(); !maps.Equal(before, fixture.States(t, dir)) {
		t.Error("the broker's directory has changed")
	}
}

func checkKcat(t *testing.T, addr, isolation string, all []answer) {
	fixture.Require(t, "kcat")
	c := newKafkaClient(t, addr)
	for _, a := range all {
		var want []byte
		for _, r := range a.records {
			want = fmt.Appendf(want, "%d %d", r.Offset, r.Timestamp)
			for _, field := range [][]byte{fixture.Bytes(t, r.Key), fixture.Bytes(t, r.Value)} {
				if want = fmt.Appendf(want, " %d %s", len(field), field); field == nil {
					want = append(want[:len(want)-2], "-1 "...)
				}
			}
			want = append(want, '\n')
		}
		checkEqual(t, a.String(), c.kcat(a.Topic, a.Partition, "-X", "isolation.level="+isolation, "-X", "check.crcs=true", "-f", `%o %T %K %k %S %s\n`), want)
	}
}

// checkConsoleConsumer reads all topics in one group, because a JVM takes long to start.
func checkConsoleConsumer(t *testing.T, addr, isolation string, all []answer) {
	const end = "<end of record>"
	var topics, want []string
	orNull := func(field *string) []byte {
		if field == nil {
			return []byte("null")
		}
		return fixture.Bytes(t, field)
	}
	for _, a := range all {
		topics = append(topics, regexp.QuoteMeta(a.Topic))
		for _, r := range a.records {
			want = append(want, fmt.Sprintf("Partition:%d\tOffset:%d\t%s\t%s%s", a.Partition, r.Offset, orNull(r.Key), orNull(r.Value), end))
		}
	}
	args := []string{
		"--bootstrap-server", addr, "--include", strings.Join(topics, "|"), "--from-beginning", "--isolation-level", isolation,
		"--max-messages", fmt.Sprint(len(want)),
	}
	for _, property := range []string{"print.partition=true", "print.offset=true", "print.key=true", "line.separator=" + end} {
		args = append(args, "--formatter-property", property)
	}
	got := strings.SplitAfter(string(kafkatest.Require(t).Run(t, "org.apache.kafka.tools.consumer.ConsoleConsumer", args...)), end)
	slices.Sort(got)
	slices.Sort(want)
	checkEqual(t, "records", []byte(strings.Join(got, "")), []byte(strings.Join(want, "")))
}

func checkKafkaPython(t *testing.T, addr, isolation string, all []answer) {
	args, want := []string{addr, isolation}, []fixture.Record{}
	for _, a := range all {
		args, want = append(args, a.String()), append(want, a.records...)
	}
	cmd, stderr := kafkatest.Python(t, "testdata/serve/consume.py", args...), &bytes.Buffer{}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("consume.py: %v\n%s", err, stderr)
	}
	file := filepath.Join(t.TempDir(), "records")
	fixture.WriteFile(t, file, out)
	checkEqual(t, "records", describeRecords(t, fixture.Lines[fixture.Record](t, file)), describeRecords(t, want))
}

func describeRecords(t *testing.T, records []fixture.Record) (text []byte) {
	for _, r := range records {
		text = fmt.Appendf(text, "%d %d %#v %#v", r.Offset, r.Timestamp, fixture.Bytes(t, r.Key), fixture.Bytes(t, r.Value))
		for _, h := range r.Headers {
			text = fmt.Appendf(text, " %q=%#v", *h[0], fixture.Bytes(t, h[1]))
		}
		text = append(text, '\n')
	}
	return text
}

func checkMountOfEndpoint(t *testing.T, addr, isolation string, all []answer) {
	checkMountedValues(t, "kafka://"+addr, isolation, all)
}

func checkMirrorOfEndpoint(t *testing.T, addr, isolation string, all []answer) {
	dir := filepath.Join(t.TempDir(), "mirror")
	runKlogfs(t, "mirror", "--once", "--keep", "forever", "kafka://"+addr, dir) // or it removes old tombstones
	runKlogfs(t, "check", dir)
	checkMountedValues(t, dir, isolation, all)
}

func checkMountedValues(t *testing.T, source, isolation string, all []answer) {
	fixture.Require(t, "/dev/fuse")
	m := newMount(t, source, "--read-only", "--isolation", isolation)
	for _, a := range all {
		var want []byte
		for _, r := range a.records {
			want = append(append(want, fixture.Bytes(t, r.Value)...), '\n')
		}
		view := "values"
		if a.Topic == "trimmed" { // the mirror also keeps the deleted records of the first batch
			view = fmt.Sprintf("offset/%d..", a.records[0].Offset)
		}
		checkEqual(t, a.String(), m.read("topics", a.Topic, fmt.Sprint(a.Partition), view), want)
	}
}
