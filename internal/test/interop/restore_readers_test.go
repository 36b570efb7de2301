package interop

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkMoveFindsReaders needs the streams group app, and adds one of each other type. All read the topic t, and none commits.
// --final must name all of them, whether the mirror polls the groups or copies them.
func checkMoveFindsReaders(c *kafkaClient) {
	t := c.t
	classic := c.connect(kgo.ConsumerGroup("classic"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	defer classic.Close()
	if err := classic.PollFetches(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	c.joinByHeartbeat("modern")
	c.joinShareGroup("jobs")
	c.awaitShareState("jobs")
	klogfs := klogfsBinary(t)
	for name, flag := range map[string]string{"polled": "--topic=t", "copied": "--exclude=polled"} {
		dir := filepath.Join(t.TempDir(), name)
		runProgram(t, 0, klogfs, "mirror", "--once", flag, c.sourceURL(), dir)
		args := []string{"restore", "--state-dir", t.TempDir(), "--topic=t", "--rename=t=" + name, dir, c.sourceURL()}
		runProgram(t, 0, klogfs, args...)
		_, messages := runProgram(t, 1, klogfs, append(args, "--catch-up", "--final")...)
		checkContains(t, "the messages if groups are "+name, messages,
			"have members in the old cluster: app, classic, modern", "these share groups can't be restored: jobs")
		runProgram(t, 0, klogfs, "topic", "delete", c.sourceURL(), "--topic", name)
	}
}

// joinByHeartbeat joins a group of KIP-848 that reads the topic t.
func (c *kafkaClient) joinByHeartbeat(group string) {
	client := c.connect()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group = group
	req.MemberID = "consumer-member"
	req.RebalanceTimeoutMillis = 600_000
	req.SubscribedTopicNames = []string{"t"}
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	retry(c.t, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// awaitShareState waits until a share group has a state for some topic.
func (c *kafkaClient) awaitShareState(group string) {
	broker := c.connect().Broker(1)
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	retry(c.t, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, broker)
		if err == nil && len(resp.Groups[0].Topics) == 0 {
			c.joinShareGroup(group) // only a heartbeat makes the coordinator try again
			return errors.New("the share group has no state")
		}
		return err
	})
}
