package e2e

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/base/timestamp"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

// cat runs klogfs cat, and returns its output. It must print no message, and exit with 1 only if it finds nothing.
func cat(t *testing.T, args ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command("klogfs", append([]string{"cat"}, args...)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	want := 0
	if len(out) == 0 || slices.Contains(args, "-c") && string(out) == "0\n" {
		want = 1
	}
	// A binary value of the fixtures begins like a schema ID, and some of their timestamps are in the future.
	warnings := regexp.MustCompile(`(?m)^klogfs: (records not decoded partition=edge-0 offset=4|warning: --since \d+ is in the future) .*\n`).ReplaceAll(stderr.Bytes(), nil)
	if cmd.ProcessState.ExitCode() != want || len(warnings) > 0 {
		t.Fatalf("%s: %v, want the exit code %d\n%s", cmd, err, want, &stderr)
	}
	return out
}

// merge is the order of klogfs cat, done slowly: it takes the earliest of the partitions' first records.
func merge[T any](partitions [][]T, timestamp func(T) int64) (all []T) {
	for partitions = slices.Clone(partitions); ; {
		first := -1
		for i, p := range partitions {
			if len(p) > 0 && (first < 0 || timestamp(p[0]) < timestamp(partitions[first][0])) {
				first = i
			}
		}
		if first < 0 {
			return all
		}
		all, partitions[first] = append(all, partitions[first][0]), partitions[first][1:]
	}
}

// consumed is a record that a consumer got from the broker.
type consumed struct {
	naming.TopicPartition
	fixture.Record
}

// readTruth returns the records of each partition of the fixtures, sorted by topic and partition.
func readTruth(t *testing.T, truth, isolation string) (all [][]consumed) {
	files, err := filepath.Glob(filepath.Join(truth, "*."+isolation+".jsonl"))
	legacy, err2 := filepath.Glob(filepath.Join(truth, "legacy-*.jsonl"))
	if err := errors.Join(err, err2); err != nil || len(files) < 30 || len(legacy) != 8 {
		t.Fatalf("%d and %d files with expected records, %v", len(files), len(legacy), err)
	}
	for _, file := range slices.Concat(files, legacy) {
		name := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(file), ".jsonl"), "."+isolation)
		tp, err := layout.ParseTopicPartition(fixture.Directory(name))
		if err != nil {
			t.Fatal(err)
		}
		var records []consumed
		for _, r := range fixture.Lines[fixture.Record](t, file) {
			if slices.Contains(legacy, file) {
				r.LeaderEpoch = -1
			}
			records = append(records, consumed{tp, r})
		}
		if len(records) > 0 {
			all = append(all, records)
		}
	}
	slices.SortFunc(all, func(a, b []consumed) int {
		return cmp.Or(cmp.Compare(a[0].Topic, b[0].Topic), cmp.Compare(a[0].Partition, b[0].Partition))
	})
	return all
}

// checkCat checks that klogfs cat prints the records for which keep returns true, merged by time.
func checkCat(t *testing.T, partitions [][]consumed, keep func(consumed) bool, args ...string) {
	t.Helper()
	var kept [][]consumed
	for _, p := range partitions {
		kept = append(kept, slices.DeleteFunc(slices.Clone(p), func(r consumed) bool { return !keep(r) }))
	}
	want := merge(kept, func(r consumed) int64 { return r.Timestamp })
	lines := slices.Collect(bytes.Lines(cat(t, append(args, "--format", "jsonl")...)))
	if len(lines) != len(want) || len(want) == 0 {
		t.Fatalf("%s: %d records, want %d", args, len(lines), len(want))
	}
	for i, line := range lines {
		var got record
		if err := json.Unmarshal(line, &got); err != nil || got.Topic != want[i].Topic || got.Partition != int(want[i].Partition) {
			t.Fatalf("%s: line %d is %.200s, want offset %d of %s, %v", args, i, line, want[i].Offset, want[i].TopicPartition, err)
		}
		checkRecord(t, got, want[i].Record)
	}
}

// TestCatBrokerTruth compares klogfs cat on a broker's directories with what consumers got from that broker. Records of
// message format 0 have no timestamps, so --since leaves them out, and --until doesn't.
func TestCatBrokerTruth(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	truth, logs, killed := fixture.Unpack(t, "truth"), fixture.Unpack(t, "logs"), fixture.Unpack(t, "killed")
	before, beforeKilled := fixture.States(t, logs), fixture.States(t, killed)
	for _, isolation := range []string{"read_uncommitted", "read_committed"} {
		partitions := readTruth(t, truth, isolation)
		check := func(keep func(consumed) bool, args ...string) {
			t.Helper()
			args = append([]string{logs, "[^k]*", "kcat-*", "--isolation", isolation}, args...)
			checkCat(t, partitions, func(r consumed) bool { return r.Topic != "killed" && keep(r) }, args...)
		}
		check(func(consumed) bool { return true })
		check(func(r consumed) bool { return bytes.Contains(fixture.Bytes(t, r.Value), []byte("12")) }, "-e", "12")
		check(func(r consumed) bool { return bytes.HasSuffix(fixture.Bytes(t, r.Key), []byte("7")) }, "--key", "7$")
		// Records of format 0 have no timestamp. They count as earlier than all others.
		const since, until = 1750000010000, 1750000200000
		check(func(r consumed) bool { return r.Timestamp >= since }, "--since", timestamp.Format(since))
		check(func(r consumed) bool { return r.Timestamp < until }, "--until", timestamp.Format(until))
		checkCat(t, partitions, func(r consumed) bool { return r.Topic == "killed" }, killed, "killed", "--isolation", isolation)
	}
	if !maps.Equal(before, fixture.States(t, logs)) || !maps.Equal(beforeKilled, fixture.States(t, killed)) {
		t.Error("a broker's directory has changed")
	}
}

// TestCatSinceIsBrokers checks that a partition begins where the broker's offsetsForTimes says. It leaves
// out the topic with transactions, for which the broker answers with the offset of a marker.
func TestCatSinceIsBrokers(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	truth, logs := fixture.Unpack(t, "truth"), fixture.Unpack(t, "logs")
	type answer struct{ Time, Offset int64 }
	for _, topic := range []string{"times", "append-time", "trimmed", "compacted", "compacted-zstd", "epochs", "kcat-snappy"} {
		answers := fixture.Lines[answer](t, filepath.Join(truth, topic+"-0.times.jsonl"))[1:] // the first line has the ends of the log
		for i := len(answers) - 1; i >= 0; i -= 1 + len(answers)/10 {
			got := record{Offset: -1}
			if line := cat(t, logs, topic, "--since", timestamp.Format(answers[i].Time), "-n1", "--format=jsonl"); len(line) > 0 {
				if err := json.Unmarshal(line, &got); err != nil {
					t.Fatal(err)
				}
			}
			if got.Offset != answers[i].Offset {
				t.Errorf("%s begins at offset %d, but the broker answered %+v", topic, got.Offset, answers[i])
			}
		}
	}
}

// TestCatOfBrokersMount searches the mount of a broker's directory. The mount's isolation level is the default. A user
// who doesn't own the directory would read raw/.
func TestCatOfBrokersMount(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	t.Parallel()
	truth, logs := fixture.Unpack(t, "truth"), fixture.Unpack(t, "logs")
	point := mount(t, logs)
	keep := func(r consumed) bool { return r.Topic == "txn" || r.Topic == "trimmed" }
	checkCat(t, readTruth(t, truth, "read_committed"), keep, point, "txn", "trimmed")
	checkCat(t, readTruth(t, truth, "read_uncommitted"), keep, point, "txn", "trimmed", "--isolation", "read_uncommitted")
	checkCat(t, readTruth(t, truth, "read_committed"), keep, filepath.Join(point, "raw"), "txn", "trimmed")
	checkCat(t, readTruth(t, truth, "read_uncommitted"), keep, mount(t, "--isolation", "read_uncommitted", logs), "txn", "trimmed")
	for format, file := range map[string]string{"values": "values", "jsonl": "records.jsonl", "tsv": "records.tsv", "decoded": "decoded.jsonl"} {
		for _, topic := range []string{"edge", "txn", "legacy-v0-gzip"} {
			want, err := os.ReadFile(filepath.Join(point, topic+"-0", file))
			if got := cat(t, "--format", format, point, topic); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s of %s has %d bytes, but the mount's file has %d, %v", format, topic, len(got), len(want), err)
			}
		}
	}

	// A follower finds a topic that the broker creates. Only the modification time of the log directory shows that.
	var out fixture.Buffer
	follower := exec.Command("klogfs", "cat", "--follow", "--prefix=always", point, "tr*")
	follower.Stdout, follower.Stderr = &out, &out
	if err := follower.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = follower.Process.Kill(), follower.Wait() }()
	fixture.Eventually(t, func() bool { return out.Count(" trimmed-0 ") > 0 })
	mustRun(t, logs, "cp -r times-0 ../new && mv ../new tracks-0")
	fixture.Eventually(t, func() bool { return out.Count(" tracks-0 ") == 600 })
}
