package restore_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/test/teststore"
)

// elsewhere returns the same cluster, as another machine sees it.
func (s *server) elsewhere() *server {
	other := *s
	other.stateDir = s.t.TempDir()
	return &other
}

// refuseMarks is the answer of a cluster that doesn't take the settings by which restores know of each other.
func refuseMarks(key, _ string) error {
	if strings.HasSuffix(key, ".max.ms") {
		return cluster.ErrPolicy
	}
	return nil
}

func TestSecondRestoreIsRefused(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	second := via(s)
	second.running.Append = true
	tryAlso := sync.OnceFunc(func() {
		err := s.elsewhere().try(backup, second).err
		if err == nil || !strings.Contains(err.Error(), "another restore is writing to topic a") {
			t.Errorf("the second restore got %v", err)
		}
	})
	s.restore(backup, via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		tryAlso()
		return send(appends)
	}}))
	s.has("a-0", "1 2 3")
	s.hasConfig("a", "[cleanup.policy:delete retention.bytes:-1 retention.ms:-1]")
}

func TestRestoresCreateOneTopic(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	loser := via(racing{s, sync.OnceFunc(func() { s.elsewhere().interrupt(backup) }), func() {}})
	loser.running.Append = true
	s.refuses(backup, loser, "somebody else has just created topic a")
	s.refuses(backup, loser, "another restore is writing to topic a")
	s.has("a-0", "1")
}

// rivalClaim is the setting with which another restore holds a topic.
const rivalClaim = "8765432000000004711"

// intruding lets somebody else act at a step of a restore. Its functions may be nil.
type intruding struct {
	replay.Cluster
	// planned is called when the restore has seen the topics, and altered when it has changed their settings.
	planned, altered func()
}

func (c intruding) CreateTopics(ctx context.Context, b cluster.Broker, topics []cluster.NewTopic, onlyCheck bool) (map[string]error, error) {
	if c.planned != nil {
		c.planned()
	}
	return c.Cluster.CreateTopics(ctx, b, topics, onlyCheck)
}

func (c intruding) AlterTopicConfigs(
	ctx context.Context, b cluster.Broker, topics map[string]map[string]*string, onlyCheck bool,
) (map[string]error, error) {
	failed, err := c.Cluster.AlterTopicConfigs(ctx, b, topics, onlyCheck)
	if onlyCheck && c.planned != nil {
		c.planned()
	}
	if !onlyCheck && c.altered != nil {
		c.altered()
	}
	return failed, err
}

func TestTopicAppearsDuringPlan(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	rival := sync.OnceFunc(func() { s.elsewhere().interrupt(backup) })
	s.refuses(backup, via(intruding{Cluster: s, planned: rival}), "somebody else has just created topic a")
	s.has("a-0", "1")
}

func TestTopicIsClaimedDuringPlan(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	teststore.NewTopic(t, s.store, "a", nil)
	winner := s.elsewhere()
	loser := via(intruding{Cluster: s, planned: sync.OnceFunc(func() { winner.interrupt(backup) })})
	loser.running.Append = true
	s.refuses(backup, loser, "another restore is writing to topic a")
	s.refuses(backup, loser, "another restore is writing to topic a")
	winner.restore(backup, attempt{})
	s.has("a-0", "1 2 3")
	s.hasConfig("a", "[retention.bytes:-1 retention.ms:-1]")
}

// Both restores have found the topic unused. The one that changes its settings last goes on.
func TestRestoresClaimOneTopic(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	teststore.NewTopic(t, s.store, "a", nil)
	claim := sync.OnceFunc(func() { s.alter("message.timestamp.after.max.ms", rivalClaim) })
	s.refuses(backup, via(intruding{Cluster: s, altered: claim}), "another restore is writing to topic a")
	s.refuses(backup, attempt{}, "--delete-config message.timestamp.after.max.ms")
	s.has("a-0", "")
}

// Both restores go on after the topic was deleted.
func TestResumedRestoresCreateOneTopic(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	winner := s.elsewhere()
	for _, each := range []*server{s, winner} {
		each.interrupt(backup)
		s.deleteTopic("a")
	}
	loser := via(racing{s, sync.OnceFunc(func() { winner.interrupt(backup) }), func() {}})
	loser.running.Append = true
	s.refuses(backup, loser, "somebody else has just created topic a")
	winner.restore(backup, attempt{})
	s.has("a-0", "1 2 3")
}

// A restore that has lost one topic keeps neither the others nor its journal.
func TestLoserGivesWay(t *testing.T) {
	t.Parallel()
	s, b := newServer(t), counted(t, 3, nil)
	for _, name := range []string{"created", "claimed"} {
		teststore.NewTopic(t, b.Store, name, compacted)
	}
	teststore.NewTopic(t, s.store, "claimed", nil)
	create := sync.OnceFunc(func() { teststore.NewTopic(t, s.store, "a", nil) })
	s.refuses(b.dir, via(racing{s, create, func() {}}), "somebody else has just created topic a")
	s.hasConfig("created", "[cleanup.policy:compact]")
	s.hasConfig("claimed", "[cleanup.policy:compact]")
	b.add("4")
	s.restore(b.dir, attempt{})
	s.has("a-0", "1 2 3 4")
}

// If the cluster takes no claim, the topics that exist stay held, and the journal has their own settings.
func TestLoserWithoutClaimGoesOn(t *testing.T) {
	t.Parallel()
	s, b := newServer(t), counted(t, 3, nil)
	teststore.NewTopic(t, b.Store, "old", nil)
	teststore.NewTopic(t, s.store, "old", map[string]string{"retention.ms": "987654321"})
	refusing := &flaky{Cluster: s, refuse: refuseMarks}
	create := sync.OnceFunc(func() { teststore.NewTopic(t, s.store, "a", nil) })
	s.refuses(b.dir, via(racing{refusing, create, func() {}}), "somebody else has just created topic a")
	fileHas(t, s.restore(b.dir, via(refusing)).RunningReport.RetentionFile, "retention.ms=987654321")
}

// The loser of a topic that exists doesn't create the others, which the winner needs.
func TestClaimsComeFirst(t *testing.T) {
	t.Parallel()
	s, b := newServer(t), counted(t, 3, nil)
	teststore.NewTopic(t, b.Store, "new", nil)
	teststore.NewTopic(t, s.store, "a", nil)
	claim := sync.OnceFunc(func() { s.alter("message.timestamp.after.max.ms", rivalClaim) })
	s.refuses(b.dir, via(intruding{Cluster: s, altered: claim}), "another restore is writing to topic a")
	if topics := s.topics(); len(topics) != 1 {
		t.Errorf("the cluster has %v", topics)
	}
}

func TestRestoreAfterAbandonedOne(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	s.interrupt(backup)
	again := via(s)
	again.running.Append = true
	const advice = "--topic a --delete-config message.timestamp.after.max.ms --delete-config message.timestamp.before.max.ms"
	s.elsewhere().refuses(backup, again, advice)
	reset := map[string]*string{"message.timestamp.after.max.ms": nil, "message.timestamp.before.max.ms": nil}
	failed, err := s.AlterTopicConfigs(t.Context(), s.Seeds()[0], map[string]map[string]*string{"a": reset}, false)
	s.must(errors.Join(err, failed["a"]))
	s.elsewhere().restore(backup, again)
	s.has("a-0", "1 1 2 3")
}

func TestRivalShowsInLog(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	var rivalErr error
	rival := sync.OnceFunc(func() { rivalErr = s.elsewhere().try(backup, via(&flaky{Cluster: s, refuse: refuseMarks})).err })
	loser := s.refuses(backup, via(&flaky{Cluster: s, refuse: refuseMarks, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		rival()
		return send(appends)
	}}), "a-0: another restore has sent the backup's records, too, such as the one at offset 0 of the cluster")
	s.must(rivalErr)
	if !errors.As(loser.err, new(*replay.RefusalError)) {
		t.Errorf("the user would be told that the same command goes on: %v", loser.err)
	}
}

// An idempotent producer with old timestamps is no restore, unless it has the backup's records.
func TestOldRecordsOfOthersAreNoRival(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	other := newSource(t, "a-0")
	other.value("a-0", 1, noProducer, "x")
	var otherErr error
	produce := sync.OnceFunc(func() { otherErr = s.elsewhere().try(other.closed(), via(&flaky{Cluster: s, refuse: refuseMarks})).err })
	s.restore(backup, via(&flaky{Cluster: s, refuse: refuseMarks, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		produce()
		return send(appends)
	}})).names("otherProducers", "a")
	s.must(otherErr)
	s.has("a-0", "x 1 2 3")
}
