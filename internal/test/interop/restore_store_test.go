package interop

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"klogfs/batch"
	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

// oldStore returns a store that was written 30 days ago, in several leader epochs.
//
//   - old-0 has the numbers from 0 to 299. Those below 10 are deleted, and the group billing has read those below 250.
//     The group idle has read those below 123.
//   - ids-0 has the first record of each of the first producers that a cluster has, with today's timestamp.
//   - open-0 has an open transaction, and then the value "after". No coordinator knows it, so a restore needs --accept-loss.
//   - odd has a configuration that Kafka doesn't accept.
func oldStore(t *testing.T) string {
	dir, then := t.TempDir(), time.Now().Add(-30*24*time.Hour)
	opts := logstore.Options{Clock: func() time.Time { return then }, Config: config.Server{config.OffsetsPartitions: "3"}}
	s := teststore.Open(t, dir, opts)
	teststore.NewTopic(t, s, "old", map[string]string{"retention.ms": "864000000"})
	teststore.NewTopic(t, s, "odd", map[string]string{"segment.bytes": "1000", "compression.type": "none", "compression.gzip.level": "0"})
	ids := teststore.NewTopic(t, s, "ids", map[string]string{"message.timestamp.after.max.ms": "9223372036854775807"})
	for id := range int64(5) {
		appendBatch(t, ids, testbatch.Sent(t, time.Now().UnixMilli(), false, id, 0, 0, 1))
	}
	open := teststore.NewTopic(t, s, "open", nil)
	appendBatch(t, open, testbatch.Sent(t, then.UnixMilli(), true, 2, 0, 0, 3))
	teststore.Produce(t, open, "after")
	for i := range 6 {
		teststore.Close(t, s)
		s = teststore.Open(t, dir, opts)
		old := teststore.Partition(t, s, "old-0")
		teststore.Produce(t, old, strings.Fields(string(numbers(50*i, 50*i+50)))...)
		teststore.Roll(t, old)
	}
	if _, err := teststore.Partition(t, s, "old-0").DeleteRecords(10); err != nil {
		t.Fatal(err)
	}
	teststore.Commit(t, s, "billing", "old-0", 250)
	teststore.Commit(t, s, "idle", "old-0", 123)
	teststore.Close(t, s)
	return dir
}

func appendBatch(t *testing.T, p *logstore.Partition, raw []byte) {
	t.Helper()
	if _, err := p.AppendBatch(raw); err != nil {
		t.Fatal(err)
	}
}

// eagerRetention makes a broker delete what is too old within a second.
var eagerRetention = map[string]string{
	"log.retention.check.interval.ms": "200", "log.initial.task.delay.ms": "200",
	"offsets.retention.check.interval.ms": "200", "offsets.retention.minutes": "1",
}

// TestRestoreOfStore starts a broker on a copy of raw/ of a store. It is the test to run with each release of Kafka. The copy
// needs klogfs restore, because a broker looks up its topics in the metadata log, which a store doesn't have.
func TestRestoreOfStore(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "rsync")
	backup, m := filepath.Join(t.TempDir(), "backup"), newMount(t, oldStore(t), "--read-only")
	runProgram(t, 0, "rsync", "-a", m.path("raw")+"/", backup)
	before := fixture.States(t, backup)
	r := runRestore(t, 1, "--accept-loss", backup).start(t, eagerRetention)

	r.waitForExpiry()
	if epoch := r.describe("old").Partitions[0].LeaderEpoch; epoch <= 6 {
		t.Errorf("old-0 has leader epoch %d, but its last records have 6", epoch)
	}
	r.checkOldStore()
	r.checkLogs()
	if diff := cmp.Diff(before, fixture.States(t, backup)); diff != "" {
		t.Errorf("the backup has changed:\n%s", diff)
	}

	if saved := readFile(t, filepath.Join(r.dirs[0], "enable-retention.sh")); string(saved) != r.stdout {
		t.Errorf("printed:\n%s\nsaved:\n%s", r.stdout, saved)
	}
	r.waitForEmptyGroup("billing")
	script := "sh " + filepath.Join(r.dirs[0], "enable-retention.sh") + " --bootstrap-server broker:9092 >&2"
	r.newPageShell(t.TempDir()).MustRun(t, console.Example{Command: script})
	(&testCluster{kafkaClient: r.kafkaClient}).waitForRetention("old", 299)
	if diff := cmp.Diff(map[string]string{"retention.ms": "864000000", "retention.bytes": "-1"}, r.config("old")); diff != "" {
		t.Errorf("configuration of old:\n%s", diff)
	}
	// Only the restored commits have a time of expiry, which is never.
	commits := r.shell("cat " + newMount(t, r.dirs[0]).path("__consumer_offsets-*", "records.jsonl") + ` | grep '"group":"idle"' | tail -n 1`)
	if !strings.Contains(commits, `"offset":123`) || strings.Contains(commits, "expireTimestamp") {
		t.Errorf("the last commit of a group that wasn't active is %s", commits)
	}
}

// waitForExpiry waits until the broker has applied retention to records and to offsets.
func (r *restored) waitForExpiry() {
	r.t.Helper()
	r.createTopic("canary", 1, 1, nil)
	r.produce([]*kgo.Record{{Topic: "canary", Timestamp: time.Now().Add(-30 * 24 * time.Hour)}})
	(&testCluster{kafkaClient: r.kafkaClient}).waitForRetention("canary", 0)
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 4) // the last one with a retention time
	client := r.connect(kgo.MaxVersions(versions))
	for _, group := range []string{"a", "b", "c"} { // one for each partition of __consumer_offsets
		retry(r.t, func(ctx context.Context) error {
			req := kmsg.NewPtrOffsetCommitRequest()
			req.Group, req.RetentionTimeMillis = group, 1
			req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "canary", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}}}
			resp, err := req.RequestWith(ctx, client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		})
		retry(r.t, func(ctx context.Context) error {
			if offsets, err := r.admin.FetchOffsets(ctx, group); len(offsets) > 0 || ignoreError(err, kerr.GroupIDNotFound) != nil {
				return fmt.Errorf("%w: %v, %w", errNotYet, offsets, err)
			}
			return nil
		})
	}
}

func (r *restored) waitForEmptyGroup(group string) {
	r.t.Helper()
	retry(r.t, func(ctx context.Context) error {
		if groups, err := r.admin.ListGroups(ctx); err != nil || groups[group].State != "Empty" {
			return fmt.Errorf("%w: %v, %w", errNotYet, groups, err)
		}
		return nil
	})
}

// checkOldStore checks that the brokers have what oldStore has written, and that clients can go on.
func (r *restored) checkOldStore() {
	t := r.t
	checkEqual(t, "old-0", r.kcat("old", 0), numbers(10, 300))
	if got := r.commits("idle")["old-0"]; got != 123 {
		t.Errorf("the group idle is at %d, want 123", got)
	}
	r.checkStable("open")
	checkEqual(t, "open-0", r.kcat("open", 0), []byte("after\n"))

	// A producer with the ID of an old one would lose its first record.
	r.produce([]*kgo.Record{{Topic: "ids", Value: []byte("franz-go")}})
	r.shell("echo java | kafka-console-producer.sh --bootstrap-server $SERVER --topic ids")
	r.shell("echo kcat | kcat -b $SERVER -P -t ids -X enable.idempotence=true")
	checkEqual(t, "ids-0", r.kcat("ids", 0), []byte("\n\n\n\n\nfranz-go\njava\nkcat\n"))
	r.produce([]*kgo.Record{{Topic: "odd", Value: []byte("x")}})

	checkEqual(t, "records for the group", []byte(r.consume("old", 20, "--group billing")), numbers(250, 270))
	r.produce([]*kgo.Record{{Topic: "old", Value: []byte("300")}})
	checkEqual(t, "later records for the group", []byte(r.consume("old", 31, "--group billing")), numbers(270, 301))
}

// TestRestoreIntoExistingCluster follows the steps in docs/restore.md.
func TestRestoreIntoExistingCluster(t *testing.T) {
	k, props := kafkatest.Require(t), maps.Clone(eagerRetention)
	delete(props, "offsets.retention.minutes") // the script makes ordinary commits
	backup, c := oldStore(t), k.NewCluster(t, props)
	c.Start()
	r := &restored{kafkaClient: newKafkaClient(t, c.Addrs()...), scripts: k.Scripts(t)}
	r.createTopic("other", 1, 3, nil)
	other := r.produce(randomRecords("other", 1, 100, 10), kgo.DisableIdempotentWrite())
	steps := console.Load(t, "docs/restore.md", "An existing cluster")
	create, restore, commit, enableRetention := steps[:2], steps[2], steps[3], steps[4]
	onNode := func(b *kafkatest.Broker) *console.Shell {
		return r.newPageShell(t.TempDir(), "/backup/kafka", backup, "/var/lib/kafka/data", b.LogDir(), "orders*", "*",
			"--into-existing", "--into-existing --accept-loss")
	}
	onNode(c.Node(1)).MustRun(t, create...)
	r.endOffset("open") // the last one

	_, stderr := runProgram(t, 1, klogfsBinary(t), "restore", "--into-existing", backup, c.Node(1).LogDir())
	checkContains(t, "the error for a broker that runs", stderr, "stop the broker first")
	c.Start()
	for _, id := range []int32{3, 2} {
		c.Node(id).Stop()
	}
	c.Node(1).Kill() // without a quorum, it would wait for minutes
	c.Each(func(b *kafkatest.Broker) {
		onNode(b).MustRun(t, restore)
		runKlogfs(t, "check", b.LogDir())
	})
	_, stderr = runProgram(t, 1, klogfsBinary(t), "restore", "--into-existing", backup, c.Node(1).LogDir())
	checkContains(t, "the error for a partition with records", stderr, "only a new partition")
	for _, partition := range []string{"old-0", "open-0"} {
		runProgram(t, 0, "diff", "-r", filepath.Join(c.Node(1).LogDir(), partition), filepath.Join(c.Node(2).LogDir(), partition))
	}
	c.Start()
	onNode(c.Node(1)).MustRun(t, commit)
	r.checkOldStore()
	checkEqual(t, "the cluster's own topic", r.kcat("other", 0), other)
	r.waitForEmptyGroup("billing")
	onNode(c.Node(1)).MustRun(t, enableRetention)
	(&testCluster{kafkaClient: r.kafkaClient}).waitForRetention("old", 299)
}

// TestRestoreWithDamage: consumers get past what was left out, and its offsets aren't used again.
func TestRestoreWithDamage(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	backup := oldStore(t)
	for _, segment := range []int{100, 250} { // the second is the last one with records
		fixture.EditFile(t, filepath.Join(backup, "old-0", fmt.Sprintf("%020d.log", segment)), fixture.Flip(batch.HeaderSize+3))
	}
	r := &restored{dirs: []string{filepath.Join(t.TempDir(), "restored")}, scripts: kafkatest.Require(t).Scripts(t)}
	_, stderr := runProgram(t, 3, klogfsBinary(t), "restore", "--on-corrupt", "skip", "--accept-loss", backup, r.dirs[0])
	checkContains(t, "the messages", stderr, "old-0/00000000000000000100.log at position 0", "old-0/00000000000000000250.log at position 0")
	runKlogfs(t, "check", r.dirs[0])
	r.start(t, nil)
	want := append(numbers(10, 100), numbers(150, 250)...)
	checkEqual(t, "old-0", r.kcat("old", 0), want)
	next := []*kgo.Record{{Topic: "old", Value: []byte("300")}}
	if want = append(want, r.produce(next)...); next[0].Offset != 300 {
		t.Errorf("the next offset is %d, want 300", next[0].Offset)
	}
	r.checkLogs()

	// A broker that recovers a log would cut it off at damage.
	r.nodes[0].Kill()
	if err := os.Remove(filepath.Join(r.dirs[0], "recovery-point-offset-checkpoint")); err != nil {
		t.Fatal(err)
	}
	r.nodes[0].Start()
	checkEqual(t, "old-0 after a recovery", []byte(r.consume("old", 191, "--partition 0 --offset earliest")), want)
}

// TestRestoreWithController restores onto a broker and a separate controller, with IDs of their own.
func TestRestoreWithController(t *testing.T) {
	t.Parallel()
	k, dir, address := kafkatest.Require(t), t.TempDir(), kafkatest.ReserveAddr(t)
	runKlogfs(t, "restore", "--accept-loss", "--controller", "100="+dir+"/controller", oldStore(t), "7="+dir+"/broker")
	k.NewBroker(t, dir+"/controller", map[string]string{
		"node.id": "100", "process.roles": "controller", "controller.quorum.bootstrap.servers": address,
		"listeners": "CONTROLLER://" + address, "advertised.listeners": "CONTROLLER://" + address,
	}).Launch()
	clients := kafkatest.ReserveAddr(t)
	k.NewBroker(t, dir+"/broker", map[string]string{
		"node.id": "7", "process.roles": "broker", "controller.quorum.bootstrap.servers": address,
		"listeners": "PLAINTEXT://" + clients, "advertised.listeners": "PLAINTEXT://" + clients,
	}).Launch()
	c := newKafkaClient(t, clients)
	if leader := c.describe("old").Partitions[0].Leader; leader != 7 {
		t.Errorf("the leader is %d, want 7", leader)
	}
	checkEqual(t, "old-0", c.kcat("old", 0), numbers(10, 300))
}

// TestRestoreManyPartitions has more records in the bootstrap file than a controller appends at once.
func TestRestoreManyPartitions(t *testing.T) {
	fixture.Soak(t)
	kafkatest.Require(t)
	const topics, partitions = 2500, 2
	backup := t.TempDir()
	for i := range topics * partitions {
		dir := filepath.Join(backup, fmt.Sprintf("t%d-%d", i/partitions, i%partitions))
		fixture.MkdirAll(t, dir)
		fixture.WriteFile(t, filepath.Join(dir, "00000000000000000000.log"), testbatch.Values(t, 0, 1000, fmt.Sprint(i)))
	}
	r := runRestore(t, 1, backup).start(t, nil)
	retry(t, func(ctx context.Context) error {
		ends, err := r.admin.ListEndOffsets(ctx)
		var records int64
		for _, topic := range ends {
			for _, end := range topic {
				records += end.Offset
			}
		}
		if records != topics*partitions {
			return fmt.Errorf("%d records: %w", records, err)
		}
		return nil
	})
	checkEqual(t, "the last partition", r.kcat("t2499", 1), []byte("4999\n"))
	r.checkLogs()
}
