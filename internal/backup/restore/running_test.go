package restore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// counted returns a backup with the values 1 to n in a-0, of which group g has read two.
func counted(t *testing.T, n int64, config map[string]string) *source {
	s := newSource(t, "__consumer_offsets-0")
	teststore.NewTopic(t, s.Store, "a", config)
	s.count("a-0", n)
	s.commit(1, noProducer, "g", "a-0", 2)
	return s
}

func (s *server) has(partition, want string) {
	s.t.Helper()
	if got := values(s.t, s.store, partition); got != want {
		s.t.Errorf("%s has %q, want %q", partition, got, want)
	}
}

func (s *server) hasConfig(topic, want string) {
	s.t.Helper()
	if got := s.config(topic); got != want {
		s.t.Errorf("%s has %s, want %s", topic, got, want)
	}
}

func (s *server) offset(group string) int64 {
	s.t.Helper()
	commits, err := s.Commits(s.t.Context(), group)
	s.must(err)
	if c, ok := commits[group][naming.TopicPartition{Topic: "a"}]; ok {
		return c.Offset
	}
	return -1
}

func (s *server) setOffset(group string, offset int64) {
	s.t.Helper()
	id := layout.ParseUUID(teststore.Partition(s.t, s.store, "a-0").TopicID())
	s.must(s.CommitOffsets(s.t.Context(), group, []cluster.GroupOffset{{Partition: cluster.Partition{TopicID: id}, Topic: "a", Offset: offset}}))
}

// interrupt begins a restore, and ends it after the first batch was stored.
func (s *server) interrupt(backup string) outcome {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send func([]cluster.Append) [][]cluster.Produced) [][]cluster.Produced {
		defer cancel()
		return send(appends)
	}})
	a.ctx = ctx
	a.AcceptLoss = true // the backup may end within a transaction
	return s.refuses(backup, a, "canceled")
}

func fileHas(t *testing.T, name, want string) {
	t.Helper()
	if file, err := os.ReadFile(name); !strings.Contains(string(file), want) {
		t.Errorf("%s lacks %q: %v\n%s", name, want, err, file)
	}
}

func TestIntoClusterSettings(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	backup := counted(t, 3, map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "60000", "segment.ms": "7000"}).closed()
	dry := attempt{running: restore.RunningOptions{Options: replay.Options{DryRun: true}}}
	o := s.restore(backup, dry)
	files, err := os.ReadDir(s.stateDir)
	if s.must(err); !o.RunningReport.Topics[0].Create || len(s.topics()) > 0 || len(files) > 0 {
		t.Errorf("a dry run has changed something, or doesn't create the topic: %+v", o.RunningReport.Topics)
	}
	s.interrupt(backup)
	claim := regexp.MustCompile(`8765432\d{12}`).FindString(s.config("a"))
	s.hasConfig("a", "[cleanup.policy:compact,delete message.timestamp.after.max.ms:"+claim+" "+
		"message.timestamp.before.max.ms:9223372036854775806 message.timestamp.type:CreateTime "+
		"min.compaction.lag.ms:9223372036854775806 retention.bytes:-1 retention.ms:-1 segment.ms:7000]")
	o = s.restore(backup, attempt{})
	s.hasConfig("a", "[cleanup.policy:compact,delete retention.bytes:-1 retention.ms:-1 segment.ms:7000]")
	fileHas(t, o.RunningReport.RetentionFile, `klogfs topic alter "$@" --topic=a --delete-config retention.bytes --config retention.ms=60000 `)
}

func TestIntoClusterRefusedSettings(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	backup := counted(t, 3, map[string]string{"retention.ms": "60000", "segment.ms": "7000", "min.insync.replicas": "2"}).closed()
	a := via(&flaky{Cluster: s, refuse: func(key, value string) error {
		if key == "segment.ms" || key+value == "retention.ms-1" {
			return cluster.ErrPolicy
		}
		return nil
	}})
	s.refuses(backup, a, "topic a keeps retention.ms=60000, which would delete its records from 19")
	if len(s.topics()) > 0 {
		t.Error("the topic was created")
	}
	a.running.Since = new(int64(100))
	o := s.restore(backup, a)
	o.says("doesn't let retention be turned off for a")
	o.hasItems("settings", "min.insync.replicas=1, because it has too few replicas", "differs a: the backup has segment.ms=7000")
	s.hasConfig("a", "[cleanup.policy:delete min.insync.replicas:1 retention.bytes:-1 retention.ms:60000]")
}

func TestIntoClusterIntoEmptyTopic(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, map[string]string{"segment.ms": "7000", "delete.retention.ms": "5", "compression.type": "lz4"})
	backup.must(backup.AddPartition(naming.TopicPartition{Topic: "a", Partition: 1}))
	backup.count("a-1", 2)
	teststore.NewTopic(t, s.store, "a", map[string]string{"segment.ms": "9000", "compression.type": "gzip", "message.timestamp.type": "LogAppendTime"})
	s.restore(backup.closed(), attempt{}).hasItems("settings", "compression.type=gzip", "LogAppendTime", "segment.ms=9000")
	if got := s.records("a-1"); !slices.Equal(got, []string{`1 "1" false "1" false []`, `2 "2" false "2" false []`}) {
		t.Errorf("got %q", got)
	}
	s.hasConfig("a", "[compression.type:gzip delete.retention.ms:5 message.timestamp.type:LogAppendTime retention.bytes:-1 retention.ms:-1 segment.ms:9000]")
}

func TestIntoClusterThatCompactsByDefault(t *testing.T) {
	t.Parallel()
	s, backup := newServerWith(t, config.Server{"log.cleanup.policy": "compact"}), counted(t, 3, nil).closed()
	teststore.NewTopic(t, s.store, "empty", nil)
	for _, name := range []string{"new", "empty"} {
		s.restore(backup, attempt{Options: restore.Options{Rename: map[string]string{"a": name}}})
		s.hasConfig(name, "[cleanup.policy:delete retention.bytes:-1 retention.ms:-1]")
	}
}

func TestIntoClusterAppends(t *testing.T) {
	t.Parallel()
	s, source := newServer(t), counted(t, 3, map[string]string{"cleanup.policy": "compact"})
	source.commit(1, noProducer, "behind", "a-0", 1)
	source.commit(1, noProducer, "done", "a-0", 1)
	backup, p := source.closed(), teststore.NewTopic(t, s.store, "a", nil)
	teststore.Produce(t, p, "x", "y")
	s.setOffset("behind", 1)
	s.setOffset("done", 2)
	s.refuses(backup, attempt{}, "the cluster already has records in a")

	dry := attempt{running: restore.RunningOptions{Options: replay.Options{Append: true, DryRun: true}}}
	if left := s.restore(backup, dry).Left; len(left) != 1 || left["behind"] == nil {
		t.Errorf("the plan leaves %v alone", left)
	}

	other := sync.OnceFunc(func() { teststore.Produce(t, p, "z") })
	a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send func([]cluster.Append) [][]cluster.Produced) [][]cluster.Produced {
		defer other()
		return send(appends)
	}})
	a.running.Append = true
	o := s.restore(backup, a)
	o.names("otherProducers", "a")
	o.counts("groupRepeats", "g:2")
	s.has("a-0", "x y 1 z 2 3")
	s.hasConfig("a", "[retention.bytes:-1 retention.ms:-1]")
	if got := []int64{s.offset("g"), s.offset("behind"), s.offset("done")}; !slices.Equal(got, []int64{0, 1, 3}) {
		t.Errorf("the groups have the offsets %v", got)
	}
	fileHas(t, o.OffsetsFile, "records\na,a,0,0,2,1\na,a,0,1,4,2\n")
	fileHas(t, o.RunningReport.GroupsFile, "--group=behind --reset-offsets --from-file /dev/stdin --execute <<'END' || code=1\na,0,3\nEND")
}

func TestIntoClusterGroupFails(t *testing.T) {
	t.Parallel()
	s, source := newServer(t), counted(t, 3, nil)
	source.commit(1, noProducer, "active", "a-0", 1)
	source.commit(1, noProducer, "denied", "a-0", 1)
	backup, refusals := source.closed(), map[string]error{"active": cluster.ErrActiveGroup, "denied": cluster.ErrDenied}
	a := via(&flaky{Cluster: s, commit: func(group string) error { return refusals[group] }})
	s.refuses(backup, a, "group denied: access denied")

	refusals["denied"], refusals["g"] = nil, errors.New("the group was moved again")
	if o := s.restore(backup, a); fmt.Sprint(o.RunningReport.Groups, o.Left) != "[denied g] map[active:it has members]" {
		t.Errorf("restored %v, left %v", o.RunningReport.Groups, o.Left)
	}
	if got := []int64{s.offset("g"), s.offset("denied"), s.offset("active")}; !slices.Equal(got, []int64{2, 1, -1}) {
		t.Errorf("the groups have the offsets %v", got)
	}
}

// TestIntoClusterVerifies has a cluster that confirms what it hasn't stored.
func TestIntoClusterVerifies(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(b []byte){
		"offset 0 in the cluster differs from the next record of the backup": func(b []byte) { b[len(b)-2]++; batch.SetLastOffsetDelta(b, 0) },
		"a-0 has 0 restored records, but the backup has 1":                   func(b []byte) { batch.SetProducerID(b, -1) },
	} {
		s := newServer(t)
		s.refuses(counted(t, 1, nil).closed(), via(&flaky{
			Cluster: s, produce: func(appends []cluster.Append, send func([]cluster.Append) [][]cluster.Produced) [][]cluster.Produced {
				change(appends[0].Batches[0])
				return send(appends)
			},
		}), want)
		if config := s.config("a"); s.offset("g") >= 0 || !strings.Contains(config, "cleanup.policy:delete") {
			t.Errorf("the group was committed, or the topic has %s", config)
		}
	}
}

func TestIntoClusterBatches(t *testing.T) {
	t.Parallel()
	random, s := rand.New(rand.NewPCG(1, 1)), newServer(t)
	noise := func(b *batch.Builder) {
		for range 100 {
			b.AppendValue(1, fmt.Append(nil, random.Perm(200)))
		}
	}
	var log []byte
	var whole [][]byte
	for codec := range batch.CodecZstd {
		b := testbatch.At(t, int64(codec)*100, batch.BuilderOptions{Codec: codec + 1, Level: 1}, noise)
		log, whole = append(log, b...), append(whole, b[batch.HeaderSize:])
	}
	backup := testbatch.Broker(t, map[int64][]byte{0: append(log, testbatch.Log(t, 400, 3000, "")...)})
	s.restore(backup, attempt{})
	got := s.batches("p-0")
	if len(got) != 5 || !slices.EqualFunc(got[:4], whole, func(got, want []byte) bool { return bytes.Equal(got[batch.HeaderSize:], want) }) {
		t.Errorf("got %d batches, want the four compressed ones as they were, and one for the small ones", len(got))
	}

	// The leader takes less than it says, and then forgets the producer.
	limit, forgot := 10_000, false
	a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send func([]cluster.Append) [][]cluster.Produced) [][]cluster.Produced {
		h, _ := batch.ParseHeader(appends[0].Batches[0])
		if slices.ContainsFunc(appends[0].Batches, func(b []byte) bool { return len(b) > limit }) {
			return allFail(appends, cluster.ErrTooLarge)
		} else if h.BaseSequence > 0 && h.ProducerEpoch == 0 {
			forgot = true
			return allFail(appends, cluster.ErrSequence)
		}
		return send(appends)
	}})
	a.Rename = map[string]string{"p": "split"}
	if s.restore(backup, a); !slices.Equal(s.records("split-0"), s.records("p-0")) || !forgot {
		t.Error("the records differ")
	}
	limit, a.Rename["p"] = 100, "tiny"
	s.refuses(backup, a, "tiny-0: the record at offset 0 of the backup has")
}

func TestIntoClusterGivesUp(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, _ func([]cluster.Append) [][]cluster.Produced) [][]cluster.Produced {
		return allFail(appends, cluster.ErrNoLeader)
	}})
	a.running.Timeout, a.running.Rate = 7*time.Second, 1
	s.refuses(counted(t, 1, nil).closed(), a, "no progress for 7s: a-0: the partition has no leader").says("waiting for the cluster: ")
}

func TestIntoClusterDamage(t *testing.T) {
	t.Parallel()
	marker := testbatch.Marker(t, 3, 1, batch.ControlAbort)
	marker[len(marker)-1]++
	marker[len(marker)-3]++
	log := slices.Concat(testbatch.Values(t, 0, 1, "a"), testbatch.Txn(t, 1, 1, 2), marker, testbatch.Txn(t, 4, 1, 1),
		testbatch.Marker(t, 5, 1, batch.ControlCommit), testbatch.Log(t, 6, 500, ""))
	s, backup := newServer(t), testbatch.Broker(t, map[int64][]byte{0: log, 500: testbatch.Log(t, 500, 501, "")})
	if s.refuses(backup, attempt{}, restore.ErrDamaged.Error()).says("damage: "); len(s.topics()) > 0 {
		t.Error("the topic was created")
	}
	if o := s.restore(backup, attempt{Options: restore.Options{SkipDamage: true}}); o.Backup.Damage == 0 {
		t.Error("no damage was reported")
	}
	s.has("p-0", "a "+strings.Join(strings.Fields(testbatch.Lines(6, 501, "")), " "))
}
