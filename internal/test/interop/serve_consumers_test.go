package interop

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

// quickHeartbeats are flags of klogfs serve. Members of KIP-848 learn of each step of a rebalance with a heartbeat.
var quickHeartbeats = []string{"-c", "group.consumer.heartbeat.interval.ms=100"}

// restartable is a klogfs serve that comes back at the same address.
type restartable struct {
	*endpoint
	args []string
}

func newRestartable(t *testing.T, args ...string) *restartable {
	t.Helper()
	return &restartable{newEndpointAt(t, kafkatest.ReserveAddr(t), t.TempDir(), args...), args}
}

// killAndRestart gives the new process some more flags.
func (r *restartable) killAndRestart(flags ...string) {
	r.t.Helper()
	r.kill()
	r.endpoint = newEndpointAt(r.t, r.addr, r.stateDir, slices.Concat(flags, r.args)...)
}

// keepProducing writes to each partition of a topic, until the result is called.
func (c *kafkaClient) keepProducing(topic string, partitions int32) (stop func()) {
	client := c.connect(kgo.AlwaysRetryEOF())
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
			for partition := range partitions {
				client.Produce(c.t.Context(), &kgo.Record{Topic: topic, Partition: partition}, nil)
			}
		}
	})
	c.t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
		if err := client.Flush(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
	}
}

// describeStable waits until all members of a group of KIP-848 have their targets, and returns its description.
func (g *watchedGroup) describeStable() (d kadm.DescribedConsumerGroup) {
	g.t.Helper()
	retry(g.t, func(ctx context.Context) error {
		groups, err := g.admin.DescribeConsumerGroups(ctx, g.name)
		d = groups[g.name]
		if err != nil || d.State != "Stable" || len(d.Members) != len(g.members) {
			return fmt.Errorf("%w: %+v, %w", errNotYet, d, err)
		}
		return nil
	})
	return d
}

// epochsOf returns the epochs of a group and of its members, by their IDs.
func epochsOf(d kadm.DescribedConsumerGroup) map[string]int32 {
	epochs := map[string]int32{d.Group: d.Epoch}
	for _, m := range d.Members {
		epochs[m.MemberID] = m.MemberEpoch
	}
	return epochs
}

// TestConsumersThroughKills has Java's and librdkafka's consumers in one group of KIP-848, while they and the server are killed.
// No partition may have two owners, no committed record be read again, and none be skipped.
func TestConsumersThroughKills(t *testing.T) {
	t.Parallel()
	const partitions = 12
	programs := newMemberPrograms(t)
	flags := []string{"--create", "-c", "offsets.topic.num.partitions=1", filepath.Join(t.TempDir(), "store")}
	server := newRestartable(t, slices.Concat(quickHeartbeats, flags)...)
	server.createTopic("jobs", partitions, 1, nil)
	stopProducing := server.keepProducing("jobs", partitions)
	g := server.newWatchedGroup("workers", "group.protocol=consumer")
	// The members join one by one. Like Kafka, the server takes a partition back at once from a member that says it doesn't own it.
	// Java's consumer says that until it has taken up its assignment, and then has the partition for a moment.
	g.start(programs.java, "java", "jobs")
	g.awaitShares(partitions)
	g.start(programs.java, "static-java", "^job.*", "group.instance.id=j")
	g.awaitShares(partitions / 2)
	g.start(programs.python, "python", "jobs")
	g.awaitShares(partitions / 3)
	g.start(programs.python, "static-python", "^job.*", "group.instance.id=p")
	g.awaitShares(partitions / 4)
	if assignor := g.describeStable().AssignorName; assignor != "uniform" {
		t.Errorf("the default assignor is %q", assignor)
	}
	g.checkRestart(server)
	g.checkTool("java", "static-java", "python", "static-python")

	// A static member that comes back gets its partitions, and nobody else notices.
	before := g.awaitShares(partitions / 4)
	g.end("static-python", syscall.SIGTERM)
	server.killAndRestart("-c", "group.consumer.session.timeout.ms=600000")
	g.start(programs.python, "static-python", "^job.*", "group.instance.id=p")
	after := g.awaitShares(partitions / 4)
	for _, change := range after.changes[len(before.changes):] {
		if !strings.HasPrefix(change, "static-python ") {
			t.Errorf("while a static member was away: %s", change)
		}
	}

	// The server is killed while sessions run out, and then amid a rebalance.
	g.end("java", syscall.SIGKILL)
	g.end("static-python", syscall.SIGKILL)
	server.killAndRestart("-c", "group.consumer.session.timeout.ms=12000")
	before = g.awaitShares(partitions / 2)
	g.start(programs.python, "late-python", "jobs")
	g.await(func(h *groupHistory) error {
		if len(h.changes) == len(before.changes) {
			return errNotYet
		}
		return nil
	})
	server.killAndRestart()
	g.awaitShares(partitions / 3)
	g.checkRestart(server)
	stopProducing()
	g.awaitCommits("jobs")
}

// checkRestart kills the server of a stable group, whose topic gets records. Commits must go on, without a rebalance.
func (g *watchedGroup) checkRestart(server *restartable) {
	g.t.Helper()
	described := g.describeStable()
	before := g.awaitCommits("jobs")
	server.killAndRestart()
	g.produce(randomRecords("jobs", len(before.owners), 1, 1))
	g.checkNoRebalance(before, g.awaitCommits("jobs"))
	if diff := cmp.Diff(epochsOf(described), epochsOf(g.describeStable())); diff != "" {
		g.t.Errorf("a restart has changed the epochs:\n%s", diff)
	}
}

// checkTool checks that kafka-consumer-groups.sh shows what each member owns.
func (g *watchedGroup) checkTool(members ...string) {
	g.t.Helper()
	tools := &restored{kafkaClient: g.kafkaClient, scripts: kafkatest.Require(g.t).Scripts(g.t)}
	table := tools.shell("kafka-consumer-groups.sh --bootstrap-server $SERVER --describe --members --verbose --group " + g.name)
	h := g.awaitCommits("jobs")
	for _, member := range members {
		var numbers []int
		for _, partition := range h.ownedBy(member) {
			numbers = append(numbers, int(teststore.ParsePartition(g.t, partition).Partition))
		}
		slices.Sort(numbers)
		want := "jobs:" + strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers), "[]"), " ", ",")
		shown := slices.ContainsFunc(strings.Split(table, "\n"), func(row string) bool {
			return slices.Contains(strings.Fields(row), member) && slices.Contains(strings.Fields(row), want)
		})
		if !shown {
			g.t.Errorf("no row has %s with %s:\n%s", member, want, table)
		}
	}
}

// TestConsumersOfReadOnlySource: members of KIP-848 get ranges, and the topics that come to match their regular expression.
// After a restart they join again, and go on at their commits.
func TestConsumersOfReadOnlySource(t *testing.T) {
	t.Parallel()
	const partitions = 4
	programs := newMemberPrograms(t)
	dir := t.TempDir()
	store := teststore.Open(t, dir, logstore.Options{})
	fill := func(topic string) {
		for number := range partitions {
			teststore.Produce(t, teststore.Partition(t, store, fmt.Sprint(topic, "-", number)), "a", "b")
		}
	}
	create := func(topic string) {
		if err := store.CreateTopic(topic, partitions, nil); err != nil {
			t.Fatal(err)
		}
		fill(topic)
	}
	create("jobs")
	create("other")
	server := newRestartable(t, slices.Concat(quickHeartbeats, []string{"--read-only", dir})...)
	g := server.newWatchedGroup("workers", "group.protocol=consumer", "group.remote.assignor=range")
	g.start(programs.java, "java", "^job.*")
	g.awaitShares(partitions) // see TestConsumersThroughKills
	g.start(programs.python, "python", "^job.*")
	g.awaitShares(partitions / 2)
	create("jobs2")
	h := g.awaitShares(partitions)
	for number := range partitions {
		if h.owners[fmt.Sprint("jobs-", number)] != h.owners[fmt.Sprint("jobs2-", number)] {
			t.Errorf("partitions with the number %d have different owners: %v", number, h.owners)
		}
	}
	if assignor := g.describeStable().AssignorName; assignor != "range" {
		t.Errorf("the assignor is %q", assignor)
	}
	g.awaitCommits("jobs", "jobs2")

	// Java's member must join first again. And it must have its positions before records come: it sets a committed offset twice,
	// in a thread of its own, and repeats what it has read in between.
	g.signal("python", syscall.SIGSTOP)
	server.kill()
	g.release("java")
	g.release("python")
	server.killAndRestart()
	g.await(func(h *groupHistory) error { return h.checkShare("java", 2*partitions) })
	g.signal("python", syscall.SIGCONT)
	g.awaitShares(partitions)
	fill("jobs")
	fill("jobs2")
	g.await(func(h *groupHistory) error {
		for partition := range h.owners {
			if h.committed[partition] != 4 {
				return fmt.Errorf("%w: %v", errNotYet, h.committed)
			}
		}
		return nil
	})
}
