package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/testbatch"
)

// TestForeignGroups has groups that aren't consumer groups, and commits for partitions that can't exist. It looks at them in
// the cluster, on the broker's disk, and in a store that has adopted that. A streams group is shown like a consumer group. A
// group whose members aren't consumers, such as the workers of Kafka Connect, is refused like a share group.
func TestForeignGroups(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{
		"share.coordinator.state.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0", "group.streams.initial.rebalance.delay.ms": "0",
		"group.consumer.session.timeout.ms": "600000", "group.consumer.max.session.timeout.ms": "600000",
		"group.streams.session.timeout.ms": "600000", "group.streams.max.session.timeout.ms": "600000",
	})
	b.Start()
	b.CreateTopic("t", 1, nil)
	produceNumbers(t, b, "t", "0", 0, 10)
	c := newKafkaClient(t, b.Addr())
	c.joinShareGroup("queue")
	b.Stop()
	appendImpossibleCommits(t, b.LogDir())
	b.Start()

	m := c.mountWithTimeout(endlessTimeout)
	checkForeignGroups(m, c.sourceURL())
	m.checkRefused(m.echo("groups/queue/t-0/offset", "1"), syscall.ENOTSUP, "share group")
	checkEqual(t, "lag of a new group", m.read("groups/new/t-0/lag"), []byte("10\n"))

	c.joinConnectGroup("workers")
	m.checkRefused(m.tryRead("groups/workers/t-0/lag"), syscall.ENOTSUP, "not a consumer group", "connect")

	c.joinStreamsGroup("app")
	checkEqual(t, "lag of a streams group", m.read("groups/app/t-0/lag"), []byte("10\n"))
	checkContains(t, "the description of a streams group", string(klogfsOutput(t, "groups", "--describe", "--group", "app", c.sourceURL())), "streams-member")
	checkMoveFindsReaders(c)
	m.umount()
	b.Stop()

	for _, flags := range [][]string{nil, {"--adopt"}} {
		m := newMount(t, b.LogDir(), flags...)
		checkForeignGroups(m, "--mount="+m.point)
		m.umount()
	}
}

func checkForeignGroups(m *mount, source string) {
	t := m.t
	t.Helper()
	for dir, want := range map[string][]string{"groups": {"odd"}, "groups/odd": {"status.json", "t-0"}} {
		entries, err := os.ReadDir(m.path(dir))
		if err != nil || !slices.EqualFunc(entries, want, func(e os.DirEntry, name string) bool { return e.Name() == name }) {
			t.Errorf("%s has %v, want %s: %v", dir, entries, want, err)
		}
	}
	checkEqual(t, "lag", m.read("groups/odd/t-0/lag"), []byte("6\n"))
	m.read("metrics")
	for _, file := range []string{"lag", "offset", "unread"} {
		m.checkRefused(m.tryRead("groups/queue/t-0/"+file), syscall.ENOTSUP, "share group")
	}
	for _, source := range []string{source, "--mount=" + m.point} {
		out, _ := runProgram(t, 0, klogfsBinary(t), "groups", "--describe", "--all-groups", source)
		if strings.Count(out, "\nodd ") != 1 || strings.Contains(out, "queue") {
			t.Errorf("the groups of %s:\n%s", source, out)
		}
		for _, action := range []string{"--describe", "--delete", "--reset-offsets --topic t --to-latest"} {
			_, message := runProgram(t, 1, klogfsBinary(t), append(strings.Fields("groups --group queue "+action), source)...)
			checkContains(t, "the message of "+action, message, "kafka-share-groups.sh")
		}
	}
}

// appendImpossibleCommits adds commits to the log directory of a broker that is stopped. Only that for t-0 is valid.
func appendImpossibleCommits(t *testing.T, logDir string) {
	t.Helper()
	m := newMount(t, logDir, "--adopt")
	defer m.umount()
	var batches []byte
	for _, c := range []coordinator.OffsetCommit{
		{Group: "", Topic: "t"},
		{Group: "odd", Topic: "t"},
		{Group: "odd", Topic: "t", Partition: -1},
		{Group: "odd", Topic: "a/b"},
		{Group: "odd", Topic: ""},
		{Group: "odd", Topic: strings.Repeat("x", 5000)},
		{Group: "nothing valid", Topic: "a b"},
	} {
		c.Offset = 4
		batches = append(batches, testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) {
			b.Append(time.Now().UnixMilli(), c.Key(), c.LastingValue(), nil)
		})...)
	}
	if err := os.WriteFile(m.path("__consumer_offsets-0", "write.batch"), batches, 0o644); err != nil {
		t.Fatal(err)
	}
}

func (c *kafkaClient) joinShareGroup(group string) {
	client, req := c.connect(), kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.SubscribedTopicNames = group, "share-member", []string{"t"}
	retry(c.t, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// joinConnectGroup joins a classic group as a worker of Kafka Connect does.
func (c *kafkaClient) joinConnectGroup(group string) {
	client, req := c.connect(), kmsg.NewPtrJoinGroupRequest()
	req.Group, req.ProtocolType, req.Protocols = group, "connect", []kmsg.JoinGroupRequestProtocol{{Name: "default"}}
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 600_000, 600_000
	retry(c.t, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		req.MemberID = resp.MemberID
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// joinStreamsGroup waits until a new member of a streams group has the task of t-0.
func (c *kafkaClient) joinStreamsGroup(group string) {
	client, req := c.connect().Broker(1), kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = group, "streams-member", new("process"), 600_000
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}},
	}
	retry(c.t, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if resp.ErrorCode != 0 || len(resp.ActiveTasks) == 0 {
			return fmt.Errorf("no task: %+v", resp)
		}
		return nil
	})
}
