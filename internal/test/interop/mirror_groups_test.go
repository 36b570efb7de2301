package interop

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestMirrorOfGroups checks that a mirror has the groups of its topics, whether or not it can copy __consumer_offsets.
func TestMirrorOfGroups(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse")
	s := secureStart(t)
	t.Run("first group", s.mirrorsFirstGroup) // first, because the cluster has no group yet
	t.Run("polls", s.pollsGroups)
	t.Run("older versions", s.pollsOlderVersions)
	t.Run("denied groups", s.mirrorsDeniedGroups)
	t.Run("changes of source", s.changesGroupsSource)
	t.Run("deleted topic", s.backsUpDeletedTopic)
}

const polling = "asking the coordinators"

// commitOffset commits an offset for the first partition of a topic.
func (c *kafkaClient) commitOffset(group, topic string, offset int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "note"})
	retry(c.t, func(ctx context.Context) error { return c.admin.CommitAllOffsets(ctx, group, offsets) })
}

func (c *kafkaClient) removeGroup(group string) {
	c.t.Helper()
	if _, err := c.admin.DeleteGroup(c.t.Context(), group); err != nil {
		c.t.Fatal(err)
	}
}

// waitForOffset waits until a mount shows the offset of a group in the first partition of a topic.
func (m *mount) waitForOffset(t *testing.T, group, topic string, want int64) {
	t.Helper()
	fixture.Until(t, func() error {
		got, err := os.ReadFile(m.path("groups", group, topic+"-0", "offset"))
		if err == nil && string(got) != fmt.Sprintln(want) {
			return fmt.Errorf("%s has the offset %s, want %d", group, got, want)
		}
		return err
	})
}

// waitForNoGroup waits until a mount doesn't list a group.
func (m *mount) waitForNoGroup(t *testing.T, group string) {
	t.Helper()
	fixture.Until(t, func() error {
		entries, err := os.ReadDir(m.path("groups"))
		for _, e := range entries {
			if e.Name() == group {
				return fmt.Errorf("%s is still listed", group)
			}
		}
		return err
	})
}

func groupACL(user, group string) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:" + user).AllowHosts("*").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral).Groups(group)
}

// mirrorAs returns a mirror for a user who may read orders, and has some more ACLs.
func (s *secureBroker) mirrorAs(t *testing.T, user string, acls ...*kadm.ACLBuilder) *mirrorDir {
	s.grant(t, append(acls, secureACL(user, kadm.OpRead, "orders"), secureACL(user, kadm.OpDescribeConfigs, "orders"))...)
	config := filepath.Join(t.TempDir(), "client.properties")
	fixture.WriteFile(t, config, []byte(securePlain(user)))
	m := newKafkaClient(t, s.Addr()).newMirror("--command-config", config)
	m.url = "kafka://" + s.addrs["SASL_PLAINTEXT"]
	return m
}

// nextMoment returns a time for --until that is after all earlier timestamps, and before all later ones.
func nextMoment(t *testing.T) string {
	at := time.Now().Add(time.Millisecond)
	fixture.Eventually(t, func() bool { return time.Since(at) > time.Millisecond })
	return at.Format("2006-01-02T15:04:05.000Z07:00")
}

func (s *secureBroker) mirrorsFirstGroup(t *testing.T) {
	c := newKafkaClient(t, s.Addr())
	m := c.newMirror()
	m.follow()
	if _, err := os.Stat(filepath.Join(m.dir, offsetsTopic+"-0")); !isGone(err) {
		t.Errorf("%s without a group: %v", offsetsTopic, err)
	}
	c.commitOffset("first", "payments", 1)
	newMount(t, m.dir).waitForOffset(t, "first", "payments", 1)
	m.stop()
	if m.stderr.Count(polling) > 0 || len(m.strays(offsetsTopic+"-0")) > 0 {
		t.Error("the mirror has polled, although it can copy the topic")
	}
}

func (s *secureBroker) pollsGroups(t *testing.T) {
	c := newKafkaClient(t, s.Addr())
	mirrors := []*mirrorDir{
		s.mirrorAs(t, "hidden-offsets", groupACL("hidden-offsets", "*")),
		s.mirrorAs(t, "unread-offsets", groupACL("unread-offsets", "*"), secureACL("unread-offsets", kadm.OpDescribe, offsetsTopic)),
		c.newMirror("--topic", "orders"),
	}
	c.commitOffset("billing", "orders", 10)
	c.commitOffset("billing", "payments", 10)
	c.commitOffset("brief", "orders", 5)
	for _, m := range mirrors {
		m.once()
		m.follow()
	}
	until := nextMoment(t)
	c.commitOffset("billing", "orders", 20)
	c.removeGroup("brief")
	for _, m := range mirrors {
		mounted := newMount(t, m.dir)
		mounted.waitForOffset(t, "billing", "orders", 20)
		mounted.waitForNoGroup(t, "brief")
		const lag = " 80 " // of 100 records
		checkContains(t, "top", string(klogfsOutput(t, "top", "--count", "1", "--interval", "100ms", "--filter", "orders", m.dir)), lag)
		m.stop()
		if m.stderr.Count(polling) != 2 || m.stderr.Count("can't copy")+m.stderr.Count("may lack") > 0 {
			t.Errorf("messages of two runs:\n%s", m.stderr.String())
		}
		early := newMount(t, runRestore(t, 1, "--until", until, m.dir).dirs[0])
		early.waitForOffset(t, "billing", "orders", 10)
		early.waitForOffset(t, "brief", "orders", 5)
	}
	r := runRestore(t, 1, mirrors[0].dir).start(t, nil)
	if got := r.commits("billing"); !maps.Equal(got, map[string]int64{"orders-0": 20}) || len(r.commits("brief")) > 0 {
		t.Errorf("the restored broker has %v for billing, and %v for brief", got, r.commits("brief"))
	}
	if config := r.config(offsetsTopic); config["cleanup.policy"] != "compact" || config["min.compaction.lag.ms"] != "" {
		t.Errorf("the restored %s has the configuration %v", offsetsTopic, config)
	}
	r.checkLogs()
}

// pollsOlderVersions polls servers that have no topic IDs, and that take one group in a request.
func (s *secureBroker) pollsOlderVersions(t *testing.T) {
	for _, offered := range []versions{oldest, eventHubs, redpanda} {
		c := newKafkaClient(t, s.Addr())
		proxy := kafkatest.Proxy{Versions: offered}.Start(t, s.Addr())
		m := c.newMirror("--topic", "orders", "--allow-missing-settings", "--connect-to", s.Addr()+"="+proxy) // one lacks DescribeConfigs
		c.commitOffset("stays", "orders", 1)
		c.commitOffset("goes", "orders", 2)
		m.once()
		mounted := newMount(t, m.dir)
		mounted.waitForOffset(t, "goes", "orders", 2)
		c.removeGroup("goes")
		m.once()
		mounted.waitForNoGroup(t, "goes")
		mounted.waitForOffset(t, "stays", "orders", 1)
	}
}

// mirrorsDeniedGroups checks the warnings, and that a lost ACL deletes no offsets.
func (s *secureBroker) mirrorsDeniedGroups(t *testing.T) {
	const user = "some-groups"
	c, m := newKafkaClient(t, s.Addr()), s.mirrorAs(t, user)
	c.commitOffset("lost", "orders", 1)
	c.commitOffset("kept", "orders", 1)
	c.commitOffset("kept", "payments", 1)
	m.once()
	secureCheckLine(t, m.stderr.String(), "may lack consumer groups", "User:"+user, "Describe --group '*'")
	s.grant(t, groupACL(user, "lost"), groupACL(user, "kept"), secureACL(user, kadm.OpRead, "payments"))
	s.grant(t, secureACL(user, kadm.OpDescribeConfigs, "payments"))
	m.once()
	s.revoke(t, groupACL(user, "lost"))
	s.revoke(t, secureACL(user, kadm.OpRead, "payments"))
	c.commitOffset("kept", "orders", 2)
	m.start("--once")
	m.wait(1) // because of payments
	secureCheckLine(t, m.stderr.String(), "may lack consumer groups", "User:"+user, "Describe --group lost")
	mounted := newMount(t, m.dir)
	mounted.waitForOffset(t, "kept", "orders", 2)
	mounted.waitForOffset(t, "kept", "payments", 1)
	mounted.waitForOffset(t, "lost", "orders", 1)
}

func (s *secureBroker) changesGroupsSource(t *testing.T) {
	const user = "loses-offsets"
	read := secureACL(user, kadm.OpRead, offsetsTopic)
	c, m := newKafkaClient(t, s.Addr()), s.mirrorAs(t, user, groupACL(user, "*"), read)
	c.commitOffset("changing", "orders", 1)
	m.follow()
	mounted, until := newMount(t, m.dir), nextMoment(t)
	mounted.waitForOffset(t, "changing", "orders", 1)

	s.revoke(t, read)
	fixture.Eventually(t, func() bool { return m.stderr.Count(polling) > 0 })
	c.commitOffset("changing", "orders", 2)
	mounted.waitForOffset(t, "changing", "orders", 2)
	if err := m.kill(); err != nil {
		t.Fatal(err)
	}
	m.once()
	newMount(t, runRestore(t, 1, "--until", until, m.dir).dirs[0]).waitForOffset(t, "changing", "orders", 1)

	s.grant(t, read)
	c.commitOffset("changing", "orders", 3)
	m.once()
	mounted.waitForOffset(t, "changing", "orders", 3)
	if strays := m.strays(offsetsTopic + "-0"); len(strays) != 1 {
		t.Errorf("set aside: %q", strays)
	}
}

func (s *secureBroker) backsUpDeletedTopic(t *testing.T) {
	const topic = "mistake"
	c := newKafkaClient(t, s.Addr())
	c.createTopic(topic, 3, 1, map[string]string{"max.message.bytes": "987654"})
	values := c.produce(randomRecords(topic, 1, 10, 30))
	running, paused := []*mirrorDir{c.newMirror(), c.newMirror("--topic", "mis*")}, []*mirrorDir{c.newMirror(), c.newMirror("--topic", "mis*")}
	all, until := append(running, paused...), ""
	for _, offset := range []int64{4, 7} {
		c.commitOffset("reader", topic, offset)
		for _, m := range all {
			m.once()
		}
		until = cmp.Or(until, nextMoment(t))
	}
	for _, m := range running {
		m.follow()
	}
	c.deleteTopic(topic)
	c.createTopic(topic, 1, 1, nil)
	for _, m := range paused {
		m.once()
	}
	for _, m := range running {
		fixture.Eventually(t, func() bool { return m.stderr.Count("its copy was set aside") > 0 })
		newMount(t, m.dir).waitForNoGroup(t, "reader")
		m.stop()
	}
	var r *restored
	for _, m := range all {
		m.checkSetAside(topic+"-0", values)
		backup := m.strays(topic + "-0")[0]
		newMount(t, m.dir).waitForNoGroup(t, "reader")
		newMount(t, backup).waitForOffset(t, "reader", topic, 7)
		newMount(t, runRestore(t, 1, "--until", until, backup).dirs[0]).waitForOffset(t, "reader", topic, 4)
		if r = runRestore(t, 1, backup); strings.Contains(r.stderr, "warning") || strings.Contains(r.stderr, "only the logs") {
			t.Errorf("restore of %s:\n%s", backup, r.stderr)
		}
	}
	r.start(t, nil)
	if offsets, config := r.commits("reader"), r.config(topic); offsets[topic+"-0"] != 7 || config["max.message.bytes"] != "987654" || len(r.describe(topic).Partitions) != 3 {
		t.Errorf("the restored broker has the offsets %v, the configuration %v and %d partitions", offsets, config, len(r.describe(topic).Partitions))
	}
	r.checkLogs()
}
