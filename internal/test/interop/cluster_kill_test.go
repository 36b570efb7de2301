package interop

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// appendScript appends the lines "$1 0", "$1 1" and so on to the file $2, until the file $3 exists.
// It prints a dot for each acknowledged line. Now and then it looks for its newest line, and adds
// the last lines of a partition to the file $4. It slows down while the file $5 exists, and exits
// at the first error.
const appendScript = `
for ((n = 0; ; n++)); do
	if [ -e "$3" ]; then exit 0; fi
	if [ -e "$5" ]; then sleep 0.3; fi
	echo "$1 $n" >> "$2"
	printf .
	if ((n % 50 == 0)); then
		grep -qx "$1 $n" kills-[012]/values || { echo "line $n is missing" >&2; exit 1; }
		{ tail -n 20 kills-0/values; echo; } >> "$4"
	fi
done`

// testClusterKills kills and restarts leaders while eight shells append and read. Half of them write
// to partition 0, and the others to the topic. No operation may fail.
func testClusterKills(t *testing.T, c *testCluster) {
	const topic, partitions = "kills", 3
	c.createTopic(topic, partitions, 3, map[string]string{"min.insync.replicas": "2"})
	m := c.mountWithTimeout(endlessTimeout)
	followers := []*shellJob{
		m.startJob("exec 3< kills-0/follow", "exec cat <&3"),
		m.startJob(":", "exec tail -n +1 -f kills-0/values"),
	}
	cats := c.startCats(m, topic, "--prefix", "always")
	dir := t.TempDir()
	stop, slow, tails := filepath.Join(dir, "stop"), filepath.Join(dir, "slow"), filepath.Join(dir, "tails")
	var writers []*shellJob
	for i := range 8 {
		file := []string{"kills-0/write", "topics/kills/write"}[i%2]
		writers = append(writers, m.startJob(":", appendScript, fmt.Sprint(i), file, stop, fmt.Sprint(tails, i), slow))
	}
	kills := fixture.SoakSize(1, 2)
	for range kills {
		waitForAppends(writers)
		c.Node(c.leaderOf(topic)).Kill()
		waitForAppends(writers)
		fixture.WriteFile(t, slow, nil) // leaves CPU time for the node
		c.Start()
		if err := os.Remove(slow); err != nil {
			t.Fatal(err)
		}
	}
	waitForAppends(writers)
	fixture.WriteFile(t, stop, nil)
	var acknowledged []int
	for _, w := range writers {
		w.wait("exit status 0")
		acknowledged = append(acknowledged, len(w.stdout.String()))
	}
	t.Logf("acknowledged lines: %v", acknowledged)

	var logs [][]byte
	for n := range int32(partitions) {
		logs = append(logs, c.kcat(topic, n))
		name := fmt.Sprintf("%s-%d/values", topic, n)
		checkEqual(t, name, m.read(name), logs[n])
	}
	checkNumberedLines(t, logs, acknowledged)
	for _, follower := range followers {
		follower.checkOutput(logs[0])
	}
	cats.checkPartitions(topic, logs)
	for i := range writers {
		checkTails(t, readFile(t, fmt.Sprint(tails, i)), logs[0])
	}
	c.checkSharedBatches(m, topic, logs, kills+1)
}

// waitForAppends waits until each shell has appended more lines, and has read in between.
func waitForAppends(writers []*shellJob) {
	var targets []int
	for _, w := range writers {
		targets = append(targets, len(w.stdout.String())+60)
	}
	for i, w := range writers {
		w.t.Helper()
		w.waitUntil(func() error {
			if n := len(w.stdout.String()); n < targets[i] {
				return fmt.Errorf("writer %d has appended %d lines, want %d", i, n, targets[i])
			}
			return nil
		})
	}
}

// checkNumberedLines checks that the partitions have each acknowledged line once, and nothing else.
// Kafka keeps the order only within a partition.
func checkNumberedLines(t *testing.T, logs [][]byte, acknowledged []int) {
	t.Helper()
	stored := make([][]int, len(acknowledged))
	for partition, log := range logs {
		next := make([]int, len(acknowledged))
		for line := range strings.Lines(string(log)) {
			var writer, n int
			if _, err := fmt.Sscanf(line, "%d %d\n", &writer, &n); err != nil || writer >= len(next) {
				t.Fatalf("partition %d has the line %q, which nobody wrote", partition, line)
			}
			if n < next[writer] {
				t.Fatalf("partition %d has line %d of writer %d after line %d", partition, n, writer, next[writer]-1)
			}
			next[writer] = n + 1
			stored[writer] = append(stored[writer], n)
		}
	}
	for writer, all := range stored {
		slices.Sort(all)
		var got []byte
		for _, n := range all {
			got = fmt.Appendln(got, n)
		}
		checkEqual(t, fmt.Sprint("line numbers of writer ", writer), got, numbers(0, acknowledged[writer]))
	}
}

// checkTails checks that each output of tail consists of consecutive lines of the log. An empty line
// follows each output.
func checkTails(t *testing.T, tails, log []byte) {
	t.Helper()
	log = append([]byte("\n"), log...)
	for tail := range bytes.SplitSeq(tails, []byte("\n\n")) {
		if tail = bytes.TrimLeft(tail, "\n"); len(tail) > 0 && !bytes.Contains(log, fmt.Appendf(nil, "\n%s\n", tail)) {
			t.Fatalf("tail has printed %q, which the log doesn't contain", tail)
		}
	}
}

// checkSharedBatches checks that there are fewer batches than lines, and that the leader has changed.
func (c *testCluster) checkSharedBatches(m *mount, topic string, logs [][]byte, leaders int) {
	c.t.Helper()
	lines := bytes.Count(slices.Concat(logs...), []byte("\n"))
	batches := m.counters().ProducedBatches
	c.t.Logf("%d lines in %d batches", lines, batches)
	if batches == 0 || batches >= int64(lines) {
		c.t.Errorf("got %d batches for %d lines, want fewer", batches, lines)
	}
	waitForReplica(c.t, c.Node(c.leaderOf(topic)).LogDir(), topic+"-0", "shared batches of each leader", func(r *replica) bool {
		epochs := map[int32]bool{}
		for _, h := range r.batches {
			epochs[h.PartitionLeaderEpoch] = true
		}
		return len(epochs) >= leaders && len(r.batches) < bytes.Count(logs[0], []byte("\n"))
	})
}
