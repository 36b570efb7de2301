package interop

import (
	"context"
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestRestoreIntoRunningCluster restores the mirror of one cluster into another, while the restore and leaders are killed.
func TestRestoreIntoRunningCluster(t *testing.T) {
	source := mirrorAndKillCluster(t)
	before := fixture.States(t, source.dir)
	nodes := kafkatest.Require(t).NewCluster(t, map[string]string{
		"offsets.topic.num.partitions": "3", "log.cleaner.backoff.ms": "500", "log.retention.check.interval.ms": "200", "log.initial.task.delay.ms": "200",
	})
	nodes.Start()
	c := &testCluster{nodes, newKafkaClient(t, nodes.Addrs()...)}
	stateDir := t.TempDir()
	args := []string{"restore", "--accept-loss", "--state-dir", stateDir, "--timeout", hangTimeout.String(), source.dir, c.sourceURL()}
	c.interruptRestore(source, args)
	_, messages := runProgram(t, 0, klogfsBinary(t), args...)
	checkContains(t, "the messages", messages, "going on with the restore", "11 topics, 23 partitions and 33 groups")

	var last []*kgo.Record
	for topic, o := range source.originals {
		c.awaitConfig(topic, withoutRetention(o.config))
		c.checkRestored(o, topic, stateDir)
		last = append(last, foreignRecords(topic, len(o.logs))...)
	}
	if empty, txn := c.describe("empty").Partitions.NumReplicas(), c.describe("txn").Partitions.NumReplicas(); empty != 2 || txn != 3 {
		t.Errorf("empty and txn have %d and %d replicas, want 2 and 3", empty, txn)
	}
	c.produce(last)
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	defer cancel()
	var consumers errgroup.Group
	consumers.SetLimit(8)
	for _, group := range source.groups {
		consumers.Go(func() error { return c.checkUnread(ctx, group, source.originals) })
	}
	if err := consumers.Wait(); err != nil {
		t.Error(err)
	}

	runPrinted(t, messages, "retention is off")
	for topic, o := range source.originals {
		c.awaitConfig(topic, o.config)
	}
	if diff := cmp.Diff(before, fixture.States(t, source.dir)); diff != "" {
		t.Errorf("the backup has changed:\n%s", diff)
	}
}

// interruptRestore runs a restore several times, and kills it while it sends and while it verifies. Some runs lose a leader.
func (c *testCluster) interruptRestore(source *mirroredCluster, args []string) {
	t, topics := c.t, slices.Sorted(maps.Keys(source.originals))
	start := func(rate string) *process {
		return startProcess(t, klogfsBinary(t), slices.Concat(args[:1], []string{"--rate", rate}, args[1:])...)
	}
	for run := range fixture.SoakSize(2, 5) {
		p := start("150kB") // the records would take minutes
		c.awaitGrowth(p, topics...)
		if run%2 == 1 {
			c.Node(c.busyLeader(p, topics)).Kill()
			c.awaitGrowth(p, topics...) // which first waits for new leaders
			p.await(t, func() bool { return p.stderr.Count("s left\n") > 0 })
		}
		p.end(syscall.SIGKILL)
		c.Start()
	}
	table := c.config("table")
	stamped := c.config("stamped")
	if table["min.compaction.lag.ms"] != "9223372036854775806" || stamped["message.timestamp.type"] != "CreateTime" {
		t.Errorf("before they are verified, table has %v, and stamped %v", table, stamped)
	}
	var records int64
	for _, o := range source.originals {
		records += int64(len(slices.Concat(o.logs...)))
	}
	killAt := func(p *process, percent int64) {
		p.await(t, func() bool {
			time.Sleep(attemptInterval)
			sum, err := c.sumOfEnds(topics...)
			return err == nil && sum*100 >= records*percent
		})
		p.end(syscall.SIGKILL)
	}
	killAt(start("3MB"), 60)  // with many batches in flight
	killAt(start("2MB"), 100) // reading them back would take a quarter of a minute
}

// busyLeader returns the leader of a partition to which a restore has just sent records.
func (c *testCluster) busyLeader(p *process, topics []string) int32 {
	var first kadm.ListedOffsets
	var grown *kadm.ListedOffset
	p.await(c.t, func() bool {
		time.Sleep(attemptInterval)
		ends, err := c.admin.ListEndOffsets(c.t.Context(), topics...)
		if err != nil || ends.Error() != nil {
			return false
		}
		if first == nil {
			first = ends
		}
		ends.Each(func(end kadm.ListedOffset) {
			if end.Offset > first[end.Topic][end.Partition].Offset {
				grown = &end
			}
		})
		return grown != nil
	})
	return c.describe(grown.Topic).Partitions[grown.Partition].Leader
}
