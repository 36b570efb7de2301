package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
)

// consumers are a group of KIP-848 that reads what the producers write. Two members stay, and a third comes and goes.
// No member may be fenced, no partition have two owners, and no committed record be read again.
type consumers struct {
	*clients
	group string

	mu     sync.Mutex
	owners map[naming.TopicPartition]*kgo.Client
	// next has the offset after the last record that was read, and committed the highest acknowledged commit.
	next, committed map[naming.TopicPartition]int64
}

// consume starts a new group. The result waits until that has read and committed all acknowledged records of flushed, and stops it.
func (c *clients) consume() (finish func()) {
	g := &consumers{
		clients: c, group: fmt.Sprint("readers-", c.next()),
		owners: map[naming.TopicPartition]*kgo.Client{},
		next:   map[naming.TopicPartition]int64{}, committed: map[naming.TopicPartition]int64{},
	}
	ctx, stop := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	for range 2 {
		running.Go(func() { g.runMember(ctx) })
	}
	running.Go(func() {
		for ctx.Err() == nil {
			visit, leave := context.WithTimeout(ctx, 200*time.Millisecond)
			g.runMember(visit)
			leave()
		}
	})
	return func() {
		fixture.Eventually(c.t, func() bool { return g.hasCaughtUp() || c.t.Failed() })
		stop()
		running.Wait()
	}
}

func (g *consumers) hasCaughtUp() bool {
	g.mu.Lock()
	committed := maps.Clone(g.committed)
	g.mu.Unlock()
	g.clients.mu.Lock()
	defer g.clients.mu.Unlock()
	for _, r := range g.acked {
		if r.offset >= committed[naming.TopicPartition{Topic: "flushed", Partition: r.partition}] {
			return false
		}
	}
	return true
}

// runMember reads and commits until the context ends, and then leaves the group.
func (g *consumers) runMember(ctx context.Context) {
	client := g.connect(kgo.ConsumerGroup(g.group), kgo.ServerSideBalancer(), kgo.ConsumeTopics("flushed", "left", "right"),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.OnPartitionsAssigned(g.assigned), kgo.OnPartitionsRevoked(g.revoked), kgo.OnPartitionsLost(g.lost))
	defer client.CloseAllowingRebalance()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			g.t.Errorf("a consumer has failed: %v", err)
		}
		g.process(client, fetches.Records())
		client.AllowRebalance()
	}
}

func (g *consumers) process(client *kgo.Client, records []*kgo.Record) {
	for _, r := range records {
		g.checkRead(client, r)
	}
	err := client.CommitRecords(g.t.Context(), records...)
	for errors.Is(err, kerr.StaleMemberEpoch) { // the answer to a heartbeat is on its way
		err = client.CommitRecords(g.t.Context(), records...)
	}
	if err != nil {
		g.t.Errorf("a commit has failed: %v", err)
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range records {
		g.committed[partitionOf(r)] = r.Offset + 1
	}
}

func (g *consumers) checkRead(client *kgo.Client, r *kgo.Record) {
	g.mu.Lock()
	defer g.mu.Unlock()
	tp := partitionOf(r)
	switch {
	case g.owners[tp] != client:
		g.t.Errorf("a consumer reads %s, which it doesn't own", tp)
	case r.Offset < g.committed[tp]:
		g.t.Errorf("offset %d of %s was read after a commit of %d", r.Offset, tp, g.committed[tp])
	case r.Offset > g.next[tp] && r.Topic == "flushed": // the other topics have markers
		g.t.Errorf("the offsets from %d to %d of %s were skipped", g.next[tp], r.Offset-1, tp)
	}
	g.next[tp] = r.Offset + 1
}

func (g *consumers) assigned(_ context.Context, client *kgo.Client, partitions map[string][]int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range flatten(partitions) {
		if g.owners[tp] != nil {
			g.t.Errorf("%s has two owners", tp)
		}
		g.owners[tp] = client
	}
}

func (g *consumers) revoked(_ context.Context, client *kgo.Client, partitions map[string][]int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range flatten(partitions) {
		if g.owners[tp] == client { // a member that leaves may not know all its partitions
			delete(g.owners, tp)
		}
	}
}

func (g *consumers) lost(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
	if len(flatten(partitions)) > 0 {
		g.t.Errorf("a consumer has lost %v", partitions)
	}
	g.revoked(ctx, client, partitions)
}

func partitionOf(r *kgo.Record) naming.TopicPartition {
	return naming.TopicPartition{Topic: r.Topic, Partition: r.Partition}
}

func flatten(partitions map[string][]int32) (all []naming.TopicPartition) {
	for topic, numbers := range partitions {
		for _, number := range numbers {
			all = append(all, naming.TopicPartition{Topic: topic, Partition: number})
		}
	}
	return all
}
