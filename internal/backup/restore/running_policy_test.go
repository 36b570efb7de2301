package restore_test

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/teststore"
)

// hosted is a cluster with rules for the settings of topics. Those of real brokers are in internal/test/interop.
type hosted struct {
	*server
	// allows is asked for each key. old is empty for a new topic, and value for a key that is removed.
	allows func(key, old, value string) bool
	// validated counts the partitions of topics that were only validated.
	validated int
}

// serverless fixes the policy at creation, and knows few other keys.
func serverless(s *server) *hosted {
	return &hosted{server: s, allows: func(key, old, _ string) bool {
		editable := []string{"retention.ms", "retention.bytes", "message.timestamp.type", "max.message.bytes", "compression.type"}
		return key == "cleanup.policy" && old == "" || slices.Contains(editable, key)
	}}
}

// stepwise refuses the step from delete to compact,delete.
func stepwise(s *server) *hosted {
	return &hosted{server: s, allows: func(key, old, value string) bool {
		return key != "cleanup.policy" || old != "delete" || value != "compact,delete"
	}}
}

func (h *hosted) CreateTopics(ctx context.Context, b cluster.Broker, topics []cluster.NewTopic, onlyCheck bool) (map[string]error, error) {
	for _, t := range topics {
		if onlyCheck {
			h.validated += int(t.Partitions)
		}
	}
	refusing := flaky{Cluster: h.server, refuse: func(key, value string) error {
		if h.allows(key, "", value) {
			return nil
		}
		return cluster.ErrPolicy
	}}
	return refusing.CreateTopics(ctx, b, topics, onlyCheck)
}

func (h *hosted) AlterTopicConfigs(
	ctx context.Context, b cluster.Broker, topics map[string]map[string]*string, onlyCheck bool,
) (map[string]error, error) {
	refused := map[string]error{}
	topics = maps.Clone(topics)
	for name, changes := range topics {
		c, _ := h.TopicConfig(ctx, b, name) // the server reports a topic that is missing
		for key, value := range changes {
			if value == nil {
				value = new("")
			}
			if !h.allows(key, c.Own[key]+c.Inherited[key], *value) {
				refused[name] = cluster.ErrPolicy
				delete(topics, name)
			}
		}
	}
	failed, err := h.server.AlterTopicConfigs(ctx, b, topics, onlyCheck)
	maps.Copy(refused, failed)
	return refused, err
}

func dryVia(c replay.Cluster) attempt {
	a := via(c)
	a.running.DryRun = true
	return a
}

// withKeyless returns a backup whose topic has got a policy after a record without a key.
func withKeyless(t *testing.T, policy string) string {
	s := counted(t, 2, nil)
	s.record("a-0", 3, noProducer, nil, []byte("3"))
	s.must(s.AlterTopicConfig("a", map[string]string{"cleanup.policy": policy}))
	return s.closed()
}

// A topic ends with the backup's policy wherever the cluster allows any way to it.
func TestIntoClusterGetsPolicy(t *testing.T) {
	t.Parallel()
	const both = "[cleanup.policy:compact,delete retention.bytes:-1 retention.ms:-1]"
	keyed := counted(t, 3, map[string]string{"cleanup.policy": "compact,delete"}).closed()
	keyless := withKeyless(t, "compact,delete")
	for name, test := range map[string]struct {
		rules    func(*server) *hosted
		backup   string
		prepared map[string]string
	}{
		"fixed, new":        {serverless, keyed, nil},
		"fixed, prepared":   {serverless, keyed, map[string]string{"cleanup.policy": "compact,delete"}},
		"stepwise, new":     {stepwise, keyed, nil},
		"stepwise, empty":   {stepwise, keyed, map[string]string{}},
		"stepwise, keyless": {stepwise, keyless, nil},
		"prepared, keyless": {stepwise, keyless, map[string]string{"cleanup.policy": "compact,delete"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			if test.prepared != nil {
				teststore.NewTopic(t, s.store, "a", test.prepared)
			}
			s.restore(test.backup, dryVia(test.rules(s)))
			s.restore(test.backup, via(test.rules(s)))
			s.has("a-0", "1 2 3")
			s.hasConfig("a", both)
		})
	}
}

// If a topic can't get the backup's policy, the restore fails before it sends a record. So does a dry run, if the topic exists.
func TestIntoClusterFailsWithoutPolicy(t *testing.T) {
	t.Parallel()
	const refusal = "topic a can't get cleanup.policy=compact"
	s := newServer(t)
	teststore.NewTopic(t, s.store, "a", nil)
	keyed := counted(t, 3, teststore.Compacted()).closed()
	s.refuses(keyed, dryVia(serverless(s)), refusal)
	s.refuses(keyed, via(serverless(s)), refusal)
	s.hasConfig("a", "[]")

	s = newServer(t)
	keyless := withKeyless(t, "compact")
	s.restore(keyless, dryVia(serverless(s))).says("records without keys for a, so the cluster must allow cleanup.policy to change")
	s.refuses(keyless, via(serverless(s)), refusal)
	s.refuses(keyless, dryVia(serverless(s)), refusal)
	s.has("a-0", "")

	s = newServer(t)
	teststore.NewTopic(t, s.store, "a", teststore.Compacted())
	s.refuses(keyless, via(serverless(s)), "refuses the record without a key at offset 2 of a-0")
}

// An empty topic with another policy of its own is refused before anything changes. Only Append accepts it, with a warning.
func TestIntoClusterWithOtherPolicy(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ backup, own string }{
		{"compact", "delete"}, {"compact", "compact,delete"}, {"compact,delete", "compact"}, {"delete", "compact"}, {"", "compact"},
	} {
		settings := map[string]string{"cleanup.policy": test.backup}
		if test.backup == "" {
			settings = nil
		}
		backup := counted(t, 3, settings).closed()
		s := newServer(t)
		teststore.NewTopic(t, s.store, "a", map[string]string{"cleanup.policy": test.own})
		refusal := "topic a has cleanup.policy=" + test.own + ", but the backup has " + cmp.Or(test.backup, "delete")
		s.refuses(backup, dryVia(s), refusal)
		s.refuses(backup, via(s), refusal)
		s.hasConfig("a", "[cleanup.policy:"+test.own+"]")
		s.has("a-0", "")

		appending := via(s)
		appending.running.Append = true
		s.restore(backup, appending).hasItems("settings", "differs a: the backup has cleanup.policy=")
		s.has("a-0", "1 2 3")
	}
}

// A final setting that is refused fails the restore if it changes what becomes of records. The others are named, and stay out
// of the script for retention.
func TestIntoClusterRefusedFinalSettings(t *testing.T) {
	t.Parallel()
	keeping := func(s *server, kept string) attempt {
		return via(&hosted{server: s, allows: func(key, old, _ string) bool { return key != kept || old == "" }})
	}
	settings := map[string]string{"cleanup.policy": "compact,delete", "message.timestamp.type": "LogAppendTime", "max.compaction.lag.ms": "9"}
	backup := counted(t, 3, settings).closed()
	for _, key := range []string{"min.compaction.lag.ms", "max.compaction.lag.ms", "message.timestamp.type"} {
		s := newServer(t)
		s.refuses(backup, keeping(s, key), "topic a keeps "+key)
		s.restore(backup, attempt{})
		s.hasConfig("a", "[cleanup.policy:compact,delete max.compaction.lag.ms:9 message.timestamp.type:LogAppendTime "+
			"retention.bytes:-1 retention.ms:-1]")
	}
	s := newServer(t)
	o := s.restore(backup, keeping(s, "message.timestamp.after.max.ms"))
	o.says("a: keeping the restore's message.timestamp.after.max.ms")
	fileHas(t, o.RunningReport.RetentionFile, "--topic=a --delete-config retention.bytes --delete-config retention.ms ||")
}

// The controller's quota counts validated partitions, so a restore validates one for each topic, the widest topic, and each
// kind of settings.
func TestIntoClusterValidatesLittle(t *testing.T) {
	t.Parallel()
	const partitions = 8
	source := newSource(t)
	for _, name := range []string{"a", "b", "c"} {
		teststore.NewTopic(t, source.Store, name, map[string]string{"segment.ms": "7000"})
		for n := range int32(partitions - 1) {
			source.must(source.AddPartition(naming.TopicPartition{Topic: name, Partition: n + 1}))
		}
	}
	s := newServer(t)
	h := stepwise(s)
	s.restore(source.closed(), via(h))
	if want := 3 + partitions + 2; h.validated != want {
		t.Errorf("%d partitions were validated, want %d", h.validated, want)
	}
}

// replaced returns a compacted backup with a batch for each of some records, such as "k=v". The value "-" is a tombstone.
func replaced(t *testing.T, records string) string {
	s := newSource(t, "__consumer_offsets-0")
	teststore.NewTopic(t, s.Store, "a", teststore.Compacted())
	for _, record := range strings.Fields(records) {
		key, value, _ := strings.Cut(record, "=")
		teststore.Put(t, s.part("a-0"), key, value)
	}
	s.commit(1, noProducer, "g", "a-0", 3)
	return s.closed()
}

func (s *server) compact() {
	s.t.Helper()
	teststore.Roll(s.t, teststore.Partition(s.t, s.store, "a-0"))
	_, err := s.store.CompactTopics(s.t.Context(), teststore.AllTopics)
	s.must(err)
}

// Where the cleaner can't be held back, it may remove records before they are read back, also of a run whose journal is behind.
func TestIntoClusterWhileCleanerRuns(t *testing.T) {
	t.Parallel()
	backup := replaced(t, "a=1 b=1 a=2 c=1 b=2 c=- d=1 a=3")
	for name, test := range map[string]struct{ killed, foreign bool }{
		"alone": {}, "killed": {killed: true}, "beside a producer": {foreign: true}, "killed beside a producer": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			ctx, kill := context.WithCancel(t.Context())
			defer kill()
			a := via(&flaky{Cluster: serverless(s), produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
				results := send(appends)
				if len(appends[0].Batches) == 1 { // the first batch goes alone
					return results
				}
				if test.foreign {
					teststore.Put(t, teststore.Partition(t, s.store, "a-0"), "d", "other")
				}
				s.compact()
				if test.killed {
					kill()
					return allFail(appends, cluster.ErrNoLeader)
				}
				return results
			}})
			if test.killed {
				interrupted := a
				interrupted.ctx = ctx
				s.refuses(backup, interrupted, "canceled")
			}
			o := s.restore(backup, a)
			fileHas(t, o.OffsetsFile, "records\na,a,0,0,0,8\n")
			if got := len(s.records("a-0")); got != 4 || s.offset("g") != 3 {
				t.Errorf("the topic has %d records, and the group is at %d", got, s.offset("g"))
			}
		})
	}
}

// A leader that has forgotten the producer may store a batch without the one before it. The cleaner doesn't explain that gap.
func TestIntoClusterNoticesSkippedBatch(t *testing.T) {
	t.Parallel()
	backup := replaced(t, "a=1 a=2 b=1")
	model := newServer(t)
	model.restore(backup, attempt{})
	second := model.batches("a-0")[1]

	s := newServer(t)
	skipped := false
	a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		if skipped {
			return send(appends)
		}
		skipped = true
		first, _ := batch.ParseHeader(appends[0].Batches[0]) // the restore has just built it
		batch.SetBaseOffset(second, 0)
		batch.SetProducer(second, batch.Producer{ID: first.ProducerID, BaseSequence: 1})
		stored := send([]cluster.Append{{Replica: appends[0].Replica, Batches: [][]byte{second}}})
		if stored[0][0].Err != nil {
			t.Error(stored[0][0].Err)
		}
		return allFail(appends, cluster.ErrNoLeader)
	}})
	s.refuses(backup, a, "offset 0 in the cluster differs")
}

// losing is a cluster whose fetches lack the batch at an offset.
type losing struct {
	replay.Cluster
	offset int64
}

func (l losing) NewSession(b cluster.Broker) cluster.Session {
	return losingSession{l.Cluster.NewSession(b), l.offset}
}

type losingSession struct {
	cluster.Session
	offset int64
}

// Set skips the lost batch, as a broker does. A response may have only one batch, and would otherwise be empty.
func (l losingSession) Set(p cluster.Partition, at cluster.Position) {
	if at.Offset == l.offset {
		at.Offset++
	}
	l.Session.Set(p, at)
}

func (l losingSession) Fetch(ctx context.Context, maxBytes int) ([]cluster.Answer, error) {
	answers, err := l.Session.Fetch(ctx, maxBytes)
	for i, a := range answers {
		answers[i].Batches = nil
		for h, bytes := range batch.All(a.Batches) {
			if h.BaseOffset != l.offset {
				answers[i].Batches = append(answers[i].Batches, bytes...)
			}
		}
	}
	return answers, err
}

// In a compacted topic, a record may be missing only if consumers end with the same values.
func TestIntoClusterVerifiesCompacted(t *testing.T) {
	t.Parallel()
	backup := replaced(t, "a=1 a=2 b=1 b=- c=- d=1")
	for offset, harmless := range []bool{true, false, true, false, true, false} {
		s := newServer(t)
		a := via(losing{serverless(s), int64(offset)})
		if harmless {
			s.restore(backup, a)
		} else {
			s.refuses(backup, a, "compaction doesn't explain that")
		}
	}
}

// picky is a cluster that takes only topics with several partitions, and with its default replication factor.
type picky struct{ *server }

func (p picky) CreateTopics(ctx context.Context, b cluster.Broker, topics []cluster.NewTopic, onlyCheck bool) (map[string]error, error) {
	if topics[0].Partitions < 2 || topics[0].Replicas != -1 {
		return map[string]error{topics[0].Name: cluster.ErrPolicy}, nil
	}
	return p.server.CreateTopics(ctx, b, topics, onlyCheck)
}

// A cluster that refuses the one partition of a validation still gets the topic.
func TestIntoClusterThatWantsPartitions(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.refuses(counted(t, 3, nil).closed(), via(picky{s}), "create topic a: not allowed")
	source := counted(t, 3, nil)
	source.must(source.AddPartition(naming.TopicPartition{Topic: "a", Partition: 1}))
	s.restore(source.closed(), via(picky{s})).says("using the cluster's default replication factor for a")
	s.has("a-0", "1 2 3")
}

func TestIntoClusterWithEmptyPolicy(t *testing.T) {
	t.Parallel()
	backup := counted(t, 3, map[string]string{"cleanup.policy": ""}).closed()
	s := newServer(t)
	s.restore(backup, via(serverless(s)))
	s.hasConfig("a", "[cleanup.policy:]")
	s.has("a-0", "1 2 3")
}

// Settings that only a store takes hold up no restore, neither in the backup nor in the target.
func TestIntoClusterWithSettingsOfAStore(t *testing.T) {
	t.Parallel()
	settings := map[string]string{"cleanup.policy": "compact", "compression.type": "none", "min.compaction.lag.ms": "9", "max.compaction.lag.ms": "5"}
	backup := counted(t, 3, settings).closed()
	s := newServer(t)
	s.restore(backup, attempt{}).hasItems("settings", "setting compression.type to uncompressed", "setting max.compaction.lag.ms to 9")
	s.hasConfig("a", "[cleanup.policy:compact compression.type:uncompressed max.compaction.lag.ms:9 min.compaction.lag.ms:9]")

	s = newServer(t)
	teststore.NewTopic(t, s.store, "a", settings)
	s.restore(backup, attempt{})
	s.hasConfig("a", "[cleanup.policy:compact compression.type:none max.compaction.lag.ms:5 min.compaction.lag.ms:9]")
}
