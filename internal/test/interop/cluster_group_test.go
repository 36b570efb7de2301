package interop

import (
	"context"
	"fmt"
	"maps"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// testClusterActiveGroup tries to change the offsets of a group that has a member, and again after
// the member has left.
func testClusterActiveGroup(t *testing.T, c *testCluster) {
	const topic, group, dir, reason = "consumed", "active", "groups/active/consumed-0", "active members"
	c.createTopic(topic, 1, 3, nil)
	c.produce(randomRecords(topic, 1, 100, 10))
	member := c.connect(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	var first *kgo.Record
	retry(t, func(ctx context.Context) error {
		if first == nil {
			records := member.PollRecords(ctx, 1).Records()
			if len(records) == 0 {
				return errNotYet
			}
			first = records[0]
		}
		return member.CommitRecords(ctx, first)
	})
	m := c.mountWithTimeout(endlessTimeout, "--allow-delete")
	checkCommits := func(when string, want map[string]int64) {
		t.Helper()
		if got := c.commits(group); !maps.Equal(got, want) {
			t.Fatalf("commits %s: got %v, want %v", when, got, want)
		}
	}
	sources := [][]string{{"--mount", m.point}, {"--bootstrap-server", c.seeds[0]}}
	reset := func(code int, source []string, offset int) string {
		t.Helper()
		args := []string{"groups", "--reset-offsets", "--execute", "--group", group, "--topic", topic, "--to-offset", fmt.Sprint(offset)}
		_, stderr := runProgram(t, code, klogfsBinary(t), append(args, source...)...)
		return stderr
	}

	checkEqual(t, "offset", m.read(dir, "offset"), []byte("1\n"))
	checkEqual(t, "lag", m.read(dir, "lag"), []byte("99\n"))
	id, _ := member.GroupMetadata()
	described, _ := runProgram(t, 0, klogfsBinary(t), "groups", "--describe", "--group", group, "kafka://"+c.seeds[0])
	checkContains(t, "the group's description", described, id+" /127.0.0.1 ")
	for _, want := range []string{`"state": "Stable"`, `"members": 1`, `"consumerId": "` + id + `"`, `"lag": 99`} {
		checkContains(t, "the group's status", string(m.read("groups", group, "status.json")), want)
	}
	described, _ = runProgram(t, 0, klogfsBinary(t), "topic", "describe", "--topic", topic, "--mount", m.point)
	checkContains(t, "the topic's description", described, "ReplicationFactor: 3")
	m.checkRefused(m.echo(dir+"/offset", "50"), syscall.EBUSY, reason)
	m.checkRefused(syscall.Unlink(m.path(dir, "offset")), syscall.EBUSY, reason)
	m.checkRefused(syscall.Rmdir(m.path(dir)), syscall.EBUSY, reason)
	m.checkRefused(syscall.Rmdir(m.path("groups", group)), syscall.EBUSY, reason)
	for _, source := range sources {
		checkContains(t, "the message of klogfs groups", reset(1, source, 60), reason)
	}
	checkCommits("while the group has a member", map[string]int64{"consumed-0": 1})
	checkEqual(t, "offset", m.read(dir, "offset"), []byte("1\n"))

	member.Close()
	retry(t, func(ctx context.Context) error {
		groups, err := c.admin.DescribeGroups(ctx, group)
		if state := groups[group].State; err == nil && state != "Empty" {
			return fmt.Errorf("the group is %q, want Empty", state)
		}
		return err
	})
	m.mustEcho(dir+"/offset", "50")
	checkCommits("after a write", map[string]int64{"consumed-0": 50})
	for i, source := range sources {
		reset(0, source, 60+i)
		checkCommits("after a reset with "+source[0], map[string]int64{"consumed-0": int64(60 + i)})
	}
	if err := syscall.Rmdir(m.path("groups", group)); err != nil {
		t.Fatal(err)
	}
	m.waitForENOENT(dir + "/offset")
	retry(t, func(ctx context.Context) error {
		groups, err := c.admin.ListGroups(ctx)
		if _, ok := groups[group]; ok {
			return fmt.Errorf("the cluster still has the group %s", group)
		}
		return err
	})
}
