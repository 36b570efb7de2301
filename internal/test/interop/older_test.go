package interop

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// versions has the newest version of each request that a server offers. Those that klogfs never sends are left out.
type versions = map[kmsg.Key]int16

var (
	// oldest has what Azure Event Hubs offered in 2019, but only Fetch 4: no producer IDs, and no configuration.
	oldest = versions{
		kmsg.Produce: 5, kmsg.Fetch: 4, kmsg.ListOffsets: 2, kmsg.Metadata: 5, kmsg.OffsetCommit: 3, kmsg.OffsetFetch: 3, kmsg.FindCoordinator: 1,
		kmsg.DescribeGroups: 1, kmsg.ListGroups: 1, kmsg.ApiVersions: 1, kmsg.CreateTopics: 2, kmsg.DeleteTopics: 2, kmsg.OffsetForLeaderEpoch: 0,
	}
	// eventHubs is put together from the logs in users' reports of 2022 and 2024.
	eventHubs = with(oldest, versions{
		kmsg.Produce: 7, kmsg.Fetch: 6, kmsg.ListOffsets: 8, kmsg.OffsetCommit: 8, kmsg.OffsetFetch: 8, kmsg.FindCoordinator: 4,
		kmsg.InitProducerID: 1, kmsg.DescribeConfigs: 2, kmsg.CreatePartitions: 1, kmsg.DeleteGroups: 0,
	})
	// redpanda is like Redpanda before it had topic IDs.
	redpanda = with(eventHubs, versions{
		kmsg.Fetch: 11, kmsg.ListOffsets: 4, kmsg.Metadata: 8, kmsg.OffsetFetch: 7, kmsg.FindCoordinator: 3, kmsg.DescribeGroups: 5, kmsg.ListGroups: 4,
		kmsg.ApiVersions: 3, kmsg.CreateTopics: 6, kmsg.DeleteTopics: 4, kmsg.DeleteRecords: 2, kmsg.InitProducerID: 3, kmsg.OffsetForLeaderEpoch: 4,
		kmsg.DescribeACLs: 2, kmsg.DescribeConfigs: 4, kmsg.AlterConfigs: 2, kmsg.DescribeLogDirs: 2, kmsg.IncrementalAlterConfigs: 1, kmsg.OffsetDelete: 0,
	})
)

// with returns versions with some changes. −1 removes a request.
func with(base, changes versions) versions {
	all := maps.Clone(base)
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ kmsg.Key, version int16) bool { return version < 0 })
	return all
}

// olderServer is a cluster that lacks something of the newest Kafka.
type olderServer struct {
	*kafkaClient
	// args has the flags and the address with which klogfs reaches it.
	args []string
	// offered is nil for a real release.
	offered versions
}

func (s *olderServer) has(key kmsg.Key) bool {
	_, offered := s.offered[key]
	return offered || s.offered == nil
}

func (s *olderServer) hasTopicIDs() bool { return s.offered == nil || s.offered[kmsg.Metadata] >= 10 }

func TestOlderReleases(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "kcat")
	t.Run("2.8.2", func(t *testing.T) {
		brokers := kafkatest.RequireRelease(t, "2.8.2").StartWithZooKeeper(t, 2)
		// The second broker passes no request on to the controller.
		s := &olderServer{kafkaClient: newKafkaClient(t, brokers[0].Addr()), args: []string{"kafka://" + brokers[1].Addr()}}
		s.test(t, "old")
		t.Run("restore", s.restores)
		// Such a topic takes no idempotent batches.
		s.run(0, "topic create", "--topic", "messages", "--config", "message.format.version=0.10.2")
		m := newMount(t, s.args[0], "--timeout", endlessTimeout)
		m.cat("messages-0", numbers(0, 10))
		checkEqual(t, "messages", s.kcat("messages", 0), numbers(0, 10))
	})
	t.Run("3.9.2", func(t *testing.T) {
		b := kafkatest.RequireRelease(t, "3.9.2").NewBroker(t, t.TempDir(), nil)
		b.Start()
		s := &olderServer{kafkaClient: newKafkaClient(t, b.Addr()), args: []string{"kafka://" + b.Addr()}}
		s.test(t, "old")
		t.Run("restore", s.restores)
	})
}

// TestHostedServices simulates other servers with a proxy that offers only their versions.
func TestHostedServices(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse")
	b := kafkatest.Require(t).NewBroker(t, t.TempDir(), nil)
	b.Start()
	behind := func(t *testing.T, offered versions) *olderServer {
		proxy := kafkatest.Proxy{Versions: offered}.Start(t, b.Addr())
		return &olderServer{newKafkaClient(t, b.Addr()), []string{"--connect-to", b.Addr() + "=" + proxy, "kafka://" + b.Addr()}, offered}
	}
	for topic, offered := range map[string]versions{
		"oldest": oldest, "event-hubs": eventHubs, "redpanda": redpanda,
		"ids-only-in-metadata":    with(redpanda, versions{kmsg.Metadata: 12, kmsg.IncrementalAlterConfigs: -1, kmsg.OffsetForLeaderEpoch: -1}),
		"ids-but-not-in-metadata": with(redpanda, versions{kmsg.Metadata: 9, kmsg.Fetch: 17, kmsg.Produce: 13, kmsg.OffsetCommit: 10, kmsg.DeleteTopics: 6}),
	} {
		t.Run(topic, func(t *testing.T) { behind(t, offered).test(t, topic) })
		t.Run("restore "+topic, func(t *testing.T) { behind(t, offered).restores(t) })
	}
	t.Run("upgrade", func(t *testing.T) {
		s := behind(t, redpanda)
		s.createTopic("upgraded", 1, 1, nil)
		values := s.produce(randomRecords("upgraded", 1, 10, 10))
		before := s.newMirror("upgraded")
		before.once()
		values = append(values, s.produce(randomRecords("upgraded", 1, 10, 10))...)
		after := s.newMirrorAt(before.dir, "--topic", "upgraded")
		after.once()
		if checkEqual(t, "the copy", newMount(t, after.dir).read("upgraded-0", "values"), values); len(after.strays("upgraded-0")) > 0 {
			t.Error("the copy was set aside")
		}
	})
	t.Run("only records", func(t *testing.T) {
		s := behind(t, versions{kmsg.Produce: 3, kmsg.Fetch: 4, kmsg.ListOffsets: 2, kmsg.Metadata: 4, kmsg.ApiVersions: 0})
		s.createTopic("bare", 1, 1, nil)
		s.readsAndWrites(newMount(t, s.args[2], s.args[:2]...), "bare")
		s.run(0, "top", "-n", "1", "--interval", "100ms")
		s.needs(kmsg.ListGroups, "groups", "--list")
		s.newMirror("bare").once()
	})
	t.Run("too old", func(t *testing.T) {
		checkRefused(t, nil, behind(t, with(oldest, versions{kmsg.Metadata: 3})).args, "too old")
	})
}

func (s *olderServer) newMirror(topic string) *mirrorDir {
	flags := append([]string{"--topic", topic}, s.args[:len(s.args)-1]...)
	if !s.has(kmsg.DescribeConfigs) {
		flags = append(flags, "--allow-missing-settings")
	}
	m := s.kafkaClient.newMirror(flags...)
	m.url = s.args[len(s.args)-1]
	return m
}

// run runs a command with this cluster, and returns its output.
func (s *olderServer) run(code int, command string, args ...string) string {
	s.t.Helper()
	out, stderr := runProgram(s.t, code, klogfsBinary(s.t), slices.Concat(strings.Fields(command), s.args, args)...)
	return out + stderr
}

func (s *olderServer) test(t *testing.T, topic string) {
	m := newMount(t, s.args[len(s.args)-1], append([]string{"--timeout", endlessTimeout}, s.args[:len(s.args)-1]...)...)
	if err := os.Mkdir(m.path("topics", topic), 0o755); err != nil {
		t.Fatal(err)
	}
	mirror := s.newMirror(topic)
	mirror.follow()
	values := s.readsAndWrites(m, topic)
	copied := newMount(t, mirror.dir)
	copied.waitForValues(topic+"-0", values)
	if warned := mirror.stderr.Count("without topic IDs") == 1; warned == s.hasTopicIDs() {
		t.Errorf("the mirror warns of missing topic IDs: %t", warned)
	}
	s.hasGroups(m, topic)
	s.manages(m, topic)
	if s.has(kmsg.DeleteRecords) {
		fixture.Eventually(t, func() bool { return len(mirror.strays(topic+"-0")) == 1 })
	}

	// The new topic has more records than the old one, and neither the mount nor the mirror sees it being deleted.
	mirror.stop()
	m.read(topic+"-0", "values")
	s.run(0, "topic delete", "--topic", topic)
	s.run(0, "topic create", "--topic", topic, "--partitions", "2")
	others := s.produce(randomRecords(topic, 1, 3000, 10))
	m.waitForValues(topic+"-0", others)
	s.mirrorKeepsTopicsApart(mirror, topic, others)
	if s.run(0, "topic delete", "--topic", topic); slices.Contains(strings.Fields(s.run(0, "topic list")), topic) {
		t.Error("the topic is still listed")
	}
	m.waitForENOENT(topic + "-0")
}

func (s *olderServer) readsAndWrites(m *mount, topic string) []byte {
	t, partition := s.t, topic+"-0"
	m.cat(partition, numbers(0, 1000))
	values := append(numbers(0, 1000), s.produce(randomRecords(topic, 1, 500, 100), kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.ProducerBatchMaxBytes(4096))...)
	m.mustEcho(partition+"/write", "last")
	values = append(values, "last\n"...)
	checkEqual(t, "values in the broker", s.kcat(topic, 0), values)
	checkEqual(t, "values in the mount", m.read(partition, "values"), values)
	checkEqual(t, "tail", m.output("tail -n 3", partition+"/values"), lastLines(values, 3))
	checkEqual(t, "klogfs cat", []byte(s.run(0, "cat", topic)), values)
	checkEqual(t, "offset 1500", m.read(partition, "offset", "1500"), []byte("last"))
	checkEqual(t, "time 1970", m.read(partition, "time", "1970-01-02"), m.read(partition, "offset", "0"))
	for _, name := range []string{"status.json", partition + "/status.json", "topics/" + topic + "/status.json"} {
		if status := string(m.read(name)); strings.Contains(status, `"offline": "`) || strings.Contains(status, `"error"`) {
			t.Errorf("%s: %s", name, status)
		}
	}
	runProgram(t, 0, "ls", "-l", m.point, m.path(partition), m.path("topics", topic))
	return values
}

func (s *olderServer) hasGroups(m *mount, topic string) {
	t, group := s.t, "reads-"+topic
	s.run(0, "groups", "--reset-offsets", "--group", group, "--topic", topic, "--to-offset", "1500", "--execute")
	checkEqual(t, "lag", m.read("groups", group, topic+"-0", "lag"), []byte("1\n"))
	if out := s.run(0, "groups", "--describe", "--group", group); !strings.Contains(out, "1500") {
		t.Errorf("the offset is missing: %s", out)
	}
	if out := s.run(0, "top", "-n", "1", "--interval", "100ms"); !strings.Contains(out, topic) {
		t.Errorf("top lacks the topic: %s", out)
	}
	s.needs(kmsg.DeleteGroups, "groups", "--delete", "--group", group)
}

// needs checks that a command succeeds, or names the request that the server lacks.
func (s *olderServer) needs(key kmsg.Key, command string, args ...string) {
	s.t.Helper()
	if s.has(key) {
		s.run(0, command, args...)
	} else if out := s.run(1, command, args...); !strings.Contains(out, "lacks the request") {
		s.t.Errorf("%s without %s: %s", command, key.Name(), out)
	}
}

func (s *olderServer) manages(m *mount, topic string) {
	if out := s.run(0, "topic describe", "--topic", topic); !strings.Contains(out, topic) {
		s.t.Errorf("topic describe: %s", out)
	}
	s.needs(kmsg.CreatePartitions, "topic alter", "--topic", topic, "--partitions", "2")
	s.needs(kmsg.DeleteRecords, "delete-records", "--offset-json-file", privateFile(s.t, `{"version":1,"partitions":[{"topic":"`+topic+`","partition":0,"offset":1}]}`))
	for _, setting := range []string{"retention.ms=987654321", "segment.ms=123456789"} {
		s.needs(kmsg.AlterConfigs, "topic alter", "--topic", topic, "--config", setting)
	}
	config := string(m.read("topics", topic, "config"))
	if s.has(kmsg.AlterConfigs) && strings.Count(config, "987654321")+strings.Count(config, "123456789") != 2 || strings.HasPrefix(config, "#") == s.has(kmsg.DescribeConfigs) {
		s.t.Errorf("the configuration is %q", config)
	}
	if !s.has(kmsg.AlterConfigs) {
		m.checkRefused(m.echo("topics/"+topic+"/config", "retention.ms=5"), syscall.ENOTSUP, "lacks the request")
	}
}

// mirrorKeepsTopicsApart checks a mirror after its topic was created again. Without topic IDs, a person must step in.
func (s *olderServer) mirrorKeepsTopicsApart(mirror *mirrorDir, topic string, others []byte) {
	t, partition := s.t, topic+"-0"
	segment := filepath.Join(partition, fmt.Sprintf("%020d.log", 0))
	old := readFile(t, filepath.Join(mirror.dir, segment))
	aside := t.TempDir()
	purged := mirror.strays(partition)
	if !s.hasTopicIDs() {
		mirror.start("--once")
		if mirror.wait(1); mirror.stderr.Count("the topic was created again") == 0 {
			t.Error("the mirror doesn't name the cause")
		}
		if err := os.Rename(filepath.Join(mirror.dir, partition), filepath.Join(aside, partition)); err != nil {
			t.Fatal(err)
		}
	}
	if mirror.once(); s.hasTopicIDs() {
		aside = slices.DeleteFunc(mirror.strays(partition), func(dir string) bool { return slices.Contains(purged, dir) })[0]
	}
	checkEqual(t, "the old copy", readFile(t, filepath.Join(aside, segment)), old)
	checkEqual(t, "the new copy", newMount(t, mirror.dir).read(partition, "values"), others)
}
