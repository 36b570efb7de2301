package interop

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/kafkatest"
	"klogfs/logstore/layout"
)

// testClusterMissingNode stops a node. One topic then has too few replicas, and another has no leader. The
// first can be read until its leader changes.
func testClusterMissingNode(t *testing.T, c *testCluster) {
	const strict, single = "missing.strict", "missing.single"
	c.createTopic(strict, 1, 3, map[string]string{"min.insync.replicas": "3"})
	c.createTopic(single, 1, 1, nil)
	missing := c.leaderOf(single)
	leader := missing%kafkatest.ClusterSize + 1
	follower := leader%kafkatest.ClusterSize + 1
	c.electFirst(strict, leader, follower, missing)
	before := map[string][]byte{}
	for _, topic := range []string{strict, single} {
		before[topic] = c.produce(randomRecords(topic, 1, 3, 10))
	}
	m := c.mountWithTimeout(briefTimeout)
	c.Node(missing).Stop()
	c.Admin().WaitForPartitions(strict, "two replicas in sync", func(all []kafkatest.Partition) bool { return len(all[0].ISR) == 2 })
	c.Admin().WaitForPartitions(single, "no leader", func(all []kafkatest.Partition) bool { return all[0].Leader == -1 })
	cats := c.startCats(m, "missing.*", "--prefix", "always")
	// Until the mount knows why, an operation that times out may give another reason.
	waitForJSON(t, m.path(single+"-0", "status.json"), func(s partitionStatus) bool { return strings.Contains(s.Offline, "no leader") })
	var readErr, writeErr, replicasErr, nonblockingErr error
	var all sync.WaitGroup
	all.Go(func() { readErr = m.tryRead(single + "-0/values") })
	all.Go(func() { writeErr = m.echo(single+"-0/write", "refused") })
	all.Go(func() {
		nonblockingErr = withFile(syscall.O_WRONLY|syscall.O_NONBLOCK, func(fd int) error {
			return errorOf(syscall.Write(fd, []byte("refused\n")))
		})(m.path(strict+"-0", "write"))
	})
	retry(t, func(context.Context) error {
		// On a busy machine, the leader may need longer than --timeout to refuse the record.
		if replicasErr = m.echo(strict+"-0/write", "refused"); errors.Is(replicasErr, syscall.ETIMEDOUT) {
			return replicasErr
		}
		return nil
	})
	all.Wait()
	m.checkRefused(replicasErr, syscall.EAGAIN, strict, "replicas")
	if !errors.Is(nonblockingErr, syscall.ETIMEDOUT) { // after EAGAIN, a Go program would wait forever
		t.Errorf("a write with O_NONBLOCK: got %v, want ETIMEDOUT", nonblockingErr)
	}
	m.checkRefused(writeErr, syscall.ETIMEDOUT, single, "leader")
	m.checkRefused(readErr, syscall.ETIMEDOUT, single, "leader")
	m.waitForValues(strict+"-0", before[strict]) // reading needs only the leader

	const noLeader = single + "-0 is not available: the partition has no leader"
	checkIncomplete(t, before[strict], noLeader, "--timeout", briefTimeout, c.sourceURL(), "missing.*")
	checkIncomplete(t, before[strict], noLeader, m.point, "missing.*")
	cats.checkPartitions(strict, [][]byte{before[strict]})
	cats.waitForMessage(single + "-0 is not available") // a follower reports only one reason, which may be an earlier one
	cats.waitForMessage("waiting for it")

	hidden := c.electWithHiddenRecords(strict, follower, leader, missing)
	c.checkUnknownEnd(m, strict, before[strict])
	before[strict] = append(before[strict], hidden...)

	c.Start()
	for topic, want := range before {
		cats.checkPartitions(topic, [][]byte{want})
	}
	for topic, want := range before {
		retry(t, func(context.Context) error { return m.echo(topic+"-0/write", "accepted") })
		// An attempt that timed out may have been stored, too.
		if got := string(c.kcat(topic, 0)); !strings.HasSuffix(got, "accepted\n") || strings.ReplaceAll(got, "accepted\n", "") != string(want) {
			t.Errorf("%s has %q, want %q and the accepted line", topic, got, want)
		}
	}
}

// electWithHiddenRecords adds records above the high watermark of a topic that has too few replicas, and returns their
// values. Then it makes the first replica the leader, which refuses to tell where the log ends.
func (c *testCluster) electWithHiddenRecords(topic string, replicas ...int32) []byte {
	c.t.Helper()
	hidden := c.produce(randomRecords(topic, 1, 2, 20), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	retry(c.t, func(context.Context) error {
		log, err := os.ReadFile(filepath.Join(c.Node(replicas[0]).LogDir(), topic+"-0", layout.SegmentFile(0, layout.SuffixLog)))
		for value := range strings.Lines(string(hidden)) {
			if err == nil && !strings.Contains(string(log), strings.TrimSuffix(value, "\n")) {
				return fmt.Errorf("node %d hasn't copied %q", replicas[0], value)
			}
		}
		return err
	})
	c.electFirst(topic, replicas...)
	retry(c.t, func(ctx context.Context) error {
		end, err := c.admin.ListEndOffsets(ctx, topic)
		if err = errors.Join(err, end.Error()); !errors.Is(err, kerr.OffsetNotAvailable) {
			return fmt.Errorf("the end of %s: got %v (%v), want OFFSET_NOT_AVAILABLE", topic, end, fmt.Sprint(err))
		}
		return nil
	})
	return hidden
}

// checkUnknownEnd checks that a mount says why it can't read partition 0, and that a mirror copies the visible
// values, but doesn't claim to be complete.
func (c *testCluster) checkUnknownEnd(m *mount, topic string, visible []byte) {
	c.t.Helper()
	const advice = "start the missing brokers"
	waitForJSON(c.t, m.path(topic+"-0", "status.json"), func(s partitionStatus) bool { return strings.Contains(s.Offline, advice) })
	var err error
	retry(c.t, func(context.Context) error {
		// On a busy machine, the leader may need longer than --timeout to refuse.
		if err = m.tryRead(topic + "-0/values"); m.stderr.Count(advice) == 0 {
			return err
		}
		return nil
	})
	m.checkRefused(err, syscall.ETIMEDOUT, topic, advice)
	mirror := c.newMirror("--topic", topic)
	retry(c.t, func(context.Context) error {
		mirror.start("--once", "--timeout", briefTimeout)
		mirror.wait(1)
		if mirror.stderr.Count("from offset 3: broker") == 0 || mirror.stderr.Count("withholds the newest records") == 0 {
			return errors.New("the mirror has timed out for another reason")
		}
		return nil
	})
	checkEqual(c.t, "values of a mirror", newMount(c.t, mirror.dir, "--accept-loss").read(topic+"-0", "values"), visible)
}

// electFirst changes the order of the replicas of partition 0, and makes the first one the leader.
func (c *testCluster) electFirst(topic string, replicas ...int32) {
	c.t.Helper()
	retry(c.t, func(ctx context.Context) error {
		results, err := c.admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}})
		return errors.Join(err, results.Error())
	})
	c.elect(kadm.ElectPreferredReplica, topic, replicas[0])
}

// testClusterRefusedRecords writes records that a topic's configuration forbids. The next record must be accepted.
func testClusterRefusedRecords(t *testing.T, c *testCluster) {
	m := c.mountWithTimeout(endlessTimeout)
	for _, tt := range []struct {
		topic  string
		config map[string]string
		line   string
		want   syscall.Errno
		detail string
	}{
		{"refused.limited", map[string]string{"max.message.bytes": "10000"}, strings.Repeat("x", 20_000), syscall.EMSGSIZE, "max.message.bytes"},
		{"refused.default", nil, strings.Repeat("x", 2<<20), syscall.EMSGSIZE, "max.message.bytes"},
		{"refused.compacted", map[string]string{"cleanup.policy": "compact"}, "no key", syscall.EINVAL, "key"},
	} {
		c.createTopic(tt.topic, 1, 3, tt.config)
		for _, dir := range []string{tt.topic + "-0", "topics/" + tt.topic} {
			m.checkRefused(m.echo(dir+"/write", tt.line), tt.want, tt.topic, tt.detail)
			m.mustEcho(dir+"/write.tsv", "key\taccepted")
		}
		checkEqual(t, "values of "+tt.topic, c.kcat(tt.topic, 0), []byte("accepted\naccepted\n"))
	}
}

// testClusterDeletedTopic lets another client delete a topic whose files are open.
func testClusterDeletedTopic(t *testing.T, c *testCluster) {
	const topic = "deleted"
	c.createTopic(topic, 1, 3, nil)
	c.produce(randomRecords(topic, 1, 5000, 1000), smallBatches...)
	m := c.mountWithTimeout(endlessTimeout)
	follower := m.startJob("export LC_ALL=C; exec 3< deleted-0/follow", "exec cat <&3")
	values := m.openFile("deleted-0/values", os.O_RDONLY)
	writers := []*os.File{m.openFile("deleted-0/write", os.O_WRONLY), m.openFile("topics/deleted/write", os.O_WRONLY)}
	if _, err := writers[0].WriteString("accepted\n"); err != nil {
		t.Fatal(err)
	}
	follower.checkOutput([]byte("accepted\n"))

	c.deleteTopic(topic)
	for _, w := range writers {
		_, err := w.WriteString("refused\n")
		m.checkRefused(err, syscall.ESTALE, topic)
	}
	_, err := io.Copy(io.Discard, values)
	m.checkRefused(err, syscall.ESTALE, topic)
	follower.wait("exit status 1")
	checkContains(t, "the message of cat", follower.stderr.String(), "Stale file handle")
	for _, name := range []string{"deleted-0/values", "deleted-0/offset/0", "deleted-0", "topics/deleted"} {
		m.waitForENOENT(name)
	}
	if err := m.echo("deleted-0/write", "refused"); !errors.Is(err, syscall.ENOENT) {
		t.Errorf("got %v, want ENOENT", err)
	}
}
