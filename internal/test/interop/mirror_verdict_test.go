package interop

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
)

// testMirrorVerdict checks that check --against gives no false alarm while both sides write, clean and delete, and that it
// finds real differences.
func testMirrorVerdict(t *testing.T, c *testCluster) {
	load := c.newVerdictLoad()
	load.advance()
	// One copies the topics of the coordinators, and the other asks for the groups.
	nightly := c.newMirror("--topic", "verdict-*,__consumer_offsets,__transaction_state")
	running := c.newMirror("--topic", "verdict-*")
	running.follow()
	nightly.once()
	rounds := 2
	if fixture.Soaking() {
		rounds = 25
	}
	for range rounds {
		load.advance()
		nightly.checkAgainst(0, "--all")
		running.checkAgainst(0, "--all")
		load.resume()
		nightly.once()
		nightly.checkAgainst(0)
		running.checkAgainst(0) // without --max-age: on a slow machine, the short retention overtakes it
	}
	load.stop()
	running.stop()

	nightly.once()
	segments, _ := filepath.Glob(filepath.Join(nightly.dir, "verdict-table-0", "*.log"))
	if err := os.Remove(segments[0]); err != nil || len(segments) < 2 {
		t.Fatalf("remove the first of %d segments: %v", len(segments), err)
	}
	nightly.checkAgainst(3).has(t, "differs: verdict-table-0: the backup lacks the record at offset")

	c.createTopic("verdict-new", 1, 3, nil)
	c.topics().SetConfig("verdict-short", map[string]string{"retention.bytes": "2097152"})
	retry(t, func(ctx context.Context) error { return c.commitVerdictOffset(ctx, 0) })
	running.checkAgainst(4).has(t,
		"differs: topic verdict-new: the backup lacks it",
		"differs: topic verdict-short: retention.bytes is 1048576 in the backup, but 2097152 in the cluster",
		"differs: group verdict: it was moved back")
}

// newVerdictLoad returns transactions in a compacted topic, a topic with a short retention, and a group.
func (c *testCluster) newVerdictLoad() *workload {
	l := &workload{t: c.t, workers: map[string]*worker{}}
	c.t.Cleanup(l.running.Wait)
	table := maps.Clone(compactEagerly)
	if fixture.Soaking() { // only then is there the time for tombstones and markers to expire
		table["delete.retention.ms"] = "20000"
	}
	c.createTopic("verdict-table", 1, 3, table)
	c.createTopic("verdict-short", 1, 3, map[string]string{"retention.bytes": "1048576"})
	plain := c.connect()
	l.repeat("retention", func(ctx context.Context, _ int64) error {
		return plain.ProduceSync(ctx, randomRecords("verdict-short", 1, 10, 30_000)...).FirstErr()
	})
	l.repeat("group", func(ctx context.Context, n int64) error { return c.commitVerdictOffset(ctx, n+1) })
	transactional := c.connect(kgo.TransactionalID("verdict"))
	l.repeat("transactions", func(ctx context.Context, n int64) error {
		records := randomRecords("verdict-table", 1, 10, 30_000)
		records[0].Key = fmt.Append(nil, "lasting", n)
		records[1].Value = nil
		_ = transactional.BeginTransaction() // a step that has failed may have begun it
		if err := transactional.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		return transactional.EndTransaction(ctx, n%3 != 1)
	})
	return l
}

func (c *testCluster) commitVerdictOffset(ctx context.Context, offset int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset("verdict-short", 0, offset, -1)
	return c.admin.CommitAllOffsets(ctx, "verdict", offsets)
}

type checkOutput string

// checkAgainst compares the mirror with its cluster, and checks the exit code.
func (m *mirrorDir) checkAgainst(code int, flags ...string) checkOutput {
	m.t.Helper()
	cmd := exec.Command(m.binary, slices.Concat([]string{"check", "--timeout", "5m", "--against", m.url, m.dir}, flags)...)
	out, _ := cmd.CombinedOutput()
	m.t.Logf("klogfs check %s:\n%s", flags, out)
	if got := cmd.ProcessState.ExitCode(); got != code {
		m.t.Fatalf("got exit code %d, want %d", got, code)
	}
	return checkOutput(out)
}

func (o checkOutput) has(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains(string(o), line) {
			t.Errorf("the output lacks %q", line)
		}
	}
}
