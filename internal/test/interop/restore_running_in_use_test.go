package interop

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"klogfs/internal/test/fixture"
)

// without returns the original without a group.
func (o original) without(group string) *original {
	o.commits = maps.Clone(o.commits)
	delete(o.commits, group)
	return &o
}

// only returns the original without its other groups.
func (o original) only(groups ...string) *original {
	o.commits = maps.Clone(o.commits)
	for group := range o.commits {
		if !slices.Contains(groups, group) {
			delete(o.commits, group)
		}
	}
	return &o
}

func (r *brokerRestore) appends() {
	t, partitions := r.t, len(r.orders.logs)
	r.createTopic("used", partitions, 1, nil)
	r.produce(slices.Concat(foreignRecords("used", partitions), foreignRecords("used", partitions)))
	r.commitAt("billing", "used", 2, 2, 2, 2, 2)
	r.commitAt("audit", "used", 2, 1, 2, 2, 2)
	checkContains(t, "the refusal", r.run(1, "used"), "already has records in used", "--append")
	if end, config := r.endOffset("used"), r.config("used"); end != 2 || len(config) > 0 {
		t.Errorf("the refused topic ends at %d, and has %v", end, config)
	}
	checkContains(t, "the messages", r.run(0, "used", "--append"), "left group audit alone: it would skip records")
	r.checkRestored(r.orders.only("billing"), "used", r.stateDir)
	if commits := r.commitsIn("audit", "used"); commits[0].At != 2 || commits[1].At != 1 {
		t.Errorf("the group with unread records has moved: %v", commits)
	}
	if log := r.readLogs("used")[0]; !isForeign(log[0]) || !isForeign(log[1]) {
		t.Errorf("the topic begins with %v", log[:2])
	}
}

// appendsBesideProducer kills a restore whose records alternate with those of another producer.
func (r *brokerRestore) appendsBesideProducer() {
	t, partitions, client := r.t, len(r.orders.logs), r.connect(kgo.ProducerLinger(0))
	r.createTopic("busy", partitions, 1, nil)
	r.produce(foreignRecords("busy", partitions))
	ctx, stop := context.WithCancel(t.Context())
	var producer errgroup.Group
	sent := 1
	producer.Go(func() (err error) {
		for ; err == nil && ctx.Err() == nil; sent++ {
			err = client.ProduceSync(t.Context(), foreignRecords("busy", partitions)...).FirstErr()
			time.Sleep(5 * time.Millisecond)
		}
		return err
	})
	defer producer.Wait()
	defer stop()
	p := startProcess(t, klogfsBinary(t), r.args("busy", "--append", "--rate", "30kB", r.sourceURL())...)
	p.await(t, func() bool {
		return slices.ContainsFunc(r.readLogs("busy"), func(log []consumedRecord) bool {
			first := slices.IndexFunc(log, func(record consumedRecord) bool { return !isForeign(record) })
			return first >= 0 && slices.ContainsFunc(log[first:], isForeign)
		})
	})
	p.end(syscall.SIGKILL)
	checkContains(t, "the messages", r.run(0, "busy", "--append"), "going on with the restore", "other producers wrote to busy during")
	if stop(); producer.Wait() != nil {
		t.Fatal(producer.Wait())
	}
	r.checkRestored(r.orders.only(), "busy", r.stateDir)
	for group, old := range r.orders.commits {
		commits := r.commitsIn(group, "busy")
		for n := range old {
			if got, ok := commits[n]; !ok || got.At != 0 {
				t.Errorf("%s doesn't begin with the other producer's first record in busy-%d: %v", group, n, commits)
			}
		}
	}
	for n, log := range r.readLogs("busy") {
		if others := len(log) - len(r.orders.logs[n]); others != sent {
			t.Errorf("busy-%d has %d records of the other producer, want %d", n, others, sent)
		}
	}
}

func (r *brokerRestore) leavesActiveGroup() {
	t := r.t
	member := r.connect(kgo.ConsumerGroup("audit"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.SessionTimeout(hangTimeout))
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	defer cancel()
	if err := member.PollRecords(ctx, 1).Err(); err != nil {
		t.Fatal(err)
	}
	checkContains(t, "the plan", r.run(0, "watched", "--dry-run"), "leave group audit alone: it has members")
	messages := r.run(0, "watched")
	checkContains(t, "the messages", messages, "left group audit alone: it has members")
	r.checkRestored(r.orders.without("audit"), "watched", r.stateDir)
	if commits := r.commitsIn("audit", "watched"); len(commits) > 0 {
		t.Errorf("the group with a member has got %v", commits)
	}
	member.Close()
	(&restored{kafkaClient: r.kafkaClient}).waitForEmptyGroup("audit")
	runPrinted(t, messages, "to move those groups")
	r.produce(foreignRecords("watched", len(r.orders.logs)))
	if err := r.checkUnread(ctx, "audit", map[string]*original{"watched": r.orders}); err != nil {
		t.Error(err)
	}
}

// bringsBackDeletedTopic restores from a mirror that has seen the broker delete the topic and its groups' offsets.
func (r *brokerRestore) bringsBackDeletedTopic() {
	t := r.t
	r.fillOrders("lost", longAgo, map[string]string{"retention.ms": "987654321000", "max.message.bytes": "123456"})
	r.commitAt("finder", "lost", 123, 0, 300, 7, 8)
	lost, m := r.readOriginal("lost", "finder"), r.newMirror("--topic", "lost", "--topic", "orders", "--topic", offsetsTopic)
	m.once() // a running mirror applies the log start offset only now and then
	m.follow()
	r.deleteTopic("lost")
	retry(t, func(context.Context) error {
		if commits := r.commitsIn("finder", "lost"); len(commits) > 0 {
			return fmt.Errorf("the group still has %v", commits)
		}
		return nil
	})
	fixture.Eventually(t, func() bool { return m.stderr.Count("its copy was set aside") > 0 })
	m.stop()
	aside := m.strays("lost-0")[0]
	for _, restore := range [][]string{{"lost", m.dir, "--topic", "lost"}, {"found", aside, "--rename", "lost=found"}} {
		topic, stateDir := restore[0], t.TempDir()
		runKlogfs(t, slices.Concat([]string{"restore", "--state-dir", stateDir, restore[1], r.sourceURL()}, restore[2:])...)
		r.checkRestored(lost, topic, stateDir)
		r.awaitConfig(topic, withoutRetention(lost.config))
	}

	disk := runRestore(t, 1, "--rename", "lost=on-disk", aside).start(t, nil)
	for n, log := range disk.readLogs("on-disk") {
		if err := compareButOffsets(log, lost.logs[n]); err != nil {
			t.Errorf("on-disk-%d: %v", n, err)
		}
	}
	if commits := disk.commits("finder"); len(commits) != 5 || commits["on-disk-0"] != 123 {
		t.Errorf("on the new broker, the group has %v", commits)
	}
}
