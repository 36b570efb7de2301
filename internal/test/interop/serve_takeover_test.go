package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

const (
	// groupPartitions is the number of partitions of __consumer_offsets in TestBrokerTakesOverStore.
	groupPartitions = 8
	// The broker gets one of them as klogfs restore has written it, and another, without transactions, as the store has.
	rewrittenPartition, verbatimPartition = 0, 5
	// jobPartitions is the number of partitions of the topic jobs.
	jobPartitions = 4
)

// handover has the groups of a store that a broker must take over.
type handover struct {
	running []*watchedGroup
	before  []*groupHistory
	// listed has the type and the state of each group. It is empty for one that was deleted.
	listed map[string]string
}

// groupIn returns a name for a group whose records are in a partition of __consumer_offsets.
func groupIn(partition int32, prefix string) string {
	for i := 0; ; i++ {
		name := fmt.Sprint(prefix, "-", i)
		if coordinator.PartitionFor(name, groupPartitions) == partition {
			return name
		}
	}
}

// prepareHandover gives a store running groups of both protocols, and groups that are empty, have changed their
// protocol, or were deleted.
func prepareHandover(c *kafkaClient) *handover {
	c.t.Helper()
	programs := newMemberPrograms(c.t)
	c.createTopic("jobs", jobPartitions, 1, nil)
	c.produce(randomRecords("jobs", jobPartitions, 1, 1))
	h := &handover{listed: map[string]string{}}
	for protocol, settings := range map[string][]string{
		// By default, Java forgets all metadata while no node is up, and the leader of a classic group then rebalances.
		"classic":  {"session.timeout.ms=300000", "heartbeat.interval.ms=200", "metadata.recovery.strategy=none"},
		"consumer": nil,
	} {
		for partition, first := range map[int32]memberProgram{rewrittenPartition: programs.java, verbatimPartition: programs.python} {
			g := c.newWatchedGroup(groupIn(partition, protocol), append(settings, "group.protocol="+protocol)...)
			g.start(first, "static", "jobs", "group.instance.id=static")
			h.running = append(h.running, g)
			h.listed[g.name] = protocol + " Stable"
		}
	}
	for _, g := range h.running {
		g.awaitShares(jobPartitions) // see TestConsumersThroughKills
		g.start(programs.python, "matching", "^job.*")
	}
	h.addIdleGroups(c, rewrittenPartition)
	h.addIdleGroups(c, verbatimPartition)
	for _, g := range h.running {
		g.awaitShares(jobPartitions / 2)
	}
	c.produce(randomRecords("jobs", jobPartitions, 1, 1))
	for _, g := range h.running {
		h.before = append(h.before, g.awaitCommits("jobs"))
	}
	h.checkListed(c)
	return h
}

func (h *handover) addIdleGroups(c *kafkaClient, partition int32) {
	c.t.Helper()
	for _, protocols := range [][]string{{"classic"}, {"consumer"}, {"classic", "consumer"}, {"consumer", "classic"}} {
		kept := groupIn(partition, fmt.Sprint("kept", protocols))
		deleted := groupIn(partition, fmt.Sprint("deleted", protocols))
		for _, protocol := range protocols {
			c.visitGroup(kept, protocol)
			c.visitGroup(deleted, protocol)
			h.listed[kept] = protocol + " Empty"
		}
		if _, err := c.admin.DeleteGroup(c.t.Context(), deleted); err != nil {
			c.t.Fatal(err)
		}
		h.listed[deleted] = ""
	}
}

// visitGroup joins a group, commits offset 1 of jobs-0, and leaves.
func (c *kafkaClient) visitGroup(group, protocol string) {
	c.t.Helper()
	assigned := make(chan struct{}, 1)
	opts := []kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics("jobs"), kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			if len(partitions) > 0 {
				assigned <- struct{}{}
			}
		}),
	}
	if protocol == "consumer" {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	client := c.connect(opts...)
	defer client.Close()
	fixture.Eventually(c.t, func() bool { return len(assigned) > 0 })
	if err := client.CommitRecords(c.t.Context(), &kgo.Record{Topic: "jobs", LeaderEpoch: -1}); err != nil {
		c.t.Fatal(err)
	}
}

// checkListed waits until a server lists the groups as expected.
func (h *handover) checkListed(c *kafkaClient) {
	c.t.Helper()
	client := c.connect()
	retry(c.t, func(ctx context.Context) error {
		resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, client)
		if err != nil {
			return err
		}
		got := map[string]string{}
		for name := range h.listed {
			got[name] = ""
		}
		for _, g := range resp.Groups {
			if _, known := got[g.Group]; known {
				got[g.Group] = strings.ToLower(g.GroupType) + " " + g.GroupState
			}
		}
		if diff := cmp.Diff(h.listed, got); diff != "" {
			return fmt.Errorf("the groups differ (-want +got):\n%s", diff)
		}
		return nil
	})
}

// startInPlaceOf starts a broker at the address that a store had. The broker replays one partition of the store's own
// __consumer_offsets, and so is the referee of the records that klogfs serve writes.
func (r *restored) startInPlaceOf(t *testing.T, store, addr string) {
	t.Helper()
	name := naming.TopicPartition{Topic: naming.GroupsTopic, Partition: verbatimPartition}.String()
	target := filepath.Join(r.dirs[0], name)
	if err := errors.Join(os.RemoveAll(target), os.CopyFS(target, os.DirFS(filepath.Join(store, name)))); err != nil {
		t.Fatal(err)
	}
	controller := kafkatest.ReserveAddr(t)
	listeners := "PLAINTEXT://" + addr + ",CONTROLLER://" + controller
	b := kafkatest.Require(t).NewBroker(t, r.dirs[0], map[string]string{
		"listeners": listeners, "advertised.listeners": listeners, "controller.quorum.bootstrap.servers": controller,
	})
	b.Launch()
	r.nodes = []*kafkatest.Broker{b}
	r.kafkaClient = newKafkaClient(t, addr)
	r.describe("jobs")
}

// check checks that the running groups go on with a broker, without a rebalance, and that the others have their offsets.
func (h *handover) check(r *restored) {
	r.t.Helper()
	h.checkListed(r.kafkaClient)
	r.produce(randomRecords("jobs", jobPartitions, 1, 1))
	for i, g := range h.running {
		g.kafkaClient = r.kafkaClient
		g.checkNoRebalance(h.before[i], g.awaitCommits("jobs"))
	}
	for name, listed := range h.listed {
		want := map[string]int64{}
		switch {
		case strings.HasSuffix(listed, "Stable"):
			want = map[string]int64{"jobs-0": 3, "jobs-1": 3, "jobs-2": 3, "jobs-3": 3}
		case listed != "":
			want["jobs-0"] = 1
		}
		if diff := cmp.Diff(want, r.commits(name)); diff != "" {
			r.t.Errorf("the offsets of %s:\n%s", name, diff)
		}
	}
	// The broker can also change what it has taken over.
	for _, g := range h.running {
		g.end("matching", syscall.SIGTERM)
	}
	for _, g := range h.running {
		g.awaitShares(jobPartitions)
		g.end("static", syscall.SIGKILL)
	}
}
