package interop

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/record"
	"klogfs/logstore/txn"
)

// restoreProperties are those of the clusters before and after a restore.
var restoreProperties = map[string]string{
	"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
	"offsets.topic.num.partitions": "3", "share.coordinator.state.topic.num.partitions": "2",
	"log.cleaner.backoff.ms": "500", "log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "500",
}

// lostCluster is what is known of a cluster that was killed.
type lostCluster struct {
	mirror string
	// logDir is that of one of its brokers.
	logDir string
	topics kadm.TopicDetails
	// early is a time at which the group classic had read nothing, and jobs-0 had 100 records.
	early time.Time
}

// TestRestoreOfCluster mirrors a cluster of three nodes while clients write to it, kills both, and restores the mirror.
func TestRestoreOfCluster(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	lost := loseCluster(t)
	before := fixture.States(t, lost.mirror)
	passwords := filepath.Join(t.TempDir(), "passwords")
	fixture.WriteFile(t, passwords, []byte("scrammer="+securePassword+"\n"))
	t.Run("OneBroker", func(t *testing.T) {
		r := runRestore(t, 1, "--accept-loss", "--scram-passwords", passwords, lost.mirror)
		r.startWithSCRAM(t)
		if fixture.Soaking() {
			r.checkCluster(lost)
		} else {
			r.checkMetadata(lost) // ThreeBrokers checks the rest
		}
	})
	t.Run("ThreeBrokers", func(t *testing.T) {
		r := runRestore(t, 3, "--accept-loss", lost.mirror).start(t, restoreProperties)
		checkContains(t, "the messages", r.stderr, "these SCRAM users can't log in: scrammer", "the mirror was last up to date at", "ready for Kafka 4.4 or later")
		r.checkCluster(lost)
		leaders := map[int32]bool{}
		for _, p := range r.describe("txn").Partitions {
			if leaders[p.Leader] = true; len(p.ISR) != 3 {
				t.Errorf("txn-%d has the replicas %v in sync", p.Partition, p.ISR)
			}
		}
		if single := r.describe("single").Partitions[0].Replicas; len(leaders) != 3 || len(single) != 1 {
			t.Errorf("txn has the leaders %v, and single the replicas %v", leaders, single)
		}
	})
	t.Run("Until", func(t *testing.T) {
		runRestore(t, 1, "--until", fmt.Sprint(lost.early.UnixMilli()), lost.mirror).start(t, restoreProperties).checkEarly(lost)
	})
	t.Run("DiskOfBroker", func(t *testing.T) {
		r := runRestore(t, 1, "--accept-loss", "--exclude", "single,__transaction_state,__share_group_state", lost.logDir)
		r.startWithSCRAM(t) // the metadata log has the credentials
		r.checkMetadata(lost, "single", "__transaction_state", "__share_group_state")
		checkEqual(t, "records for the group", []byte(r.consume("jobs", 5, "--group classic")), numbers(120, 125))
	})
	if diff := cmp.Diff(before, fixture.States(t, lost.mirror)); diff != "" {
		t.Errorf("the backup has changed:\n%s", diff)
	}
}

func loseCluster(t *testing.T) *lostCluster {
	k, props := kafkatest.Require(t), maps.Clone(restoreProperties)
	props["log.segment.bytes"] = "1048576" // the topics must keep it
	nodes := k.NewCluster(t, props)
	nodes.Start()
	c := &testCluster{nodes, newKafkaClient(t, nodes.Addrs()...)}
	tools := &restored{kafkaClient: c.kafkaClient, scripts: k.Scripts(t)}
	secure := &secureBroker{admin: c.admin}
	secure.addUser(t)
	secure.grant(t, secureACL("scrammer", kadm.OpRead, "jobs"))
	load := c.newWorkload()
	c.createTopic("jobs", 1, 3, map[string]string{"retention.ms": "987654321", "message.timestamp.type": "LogAppendTime"})
	c.createTopic("single", 1, 1, nil)
	c.createTopic("open", 1, 3, nil)
	c.produce(randomRecords("single", 1, 10, 10))
	m := c.newMirror()
	m.follow()
	load.advance()
	c.Node(c.leaderOf("jobs")).Stop() // for another leader epoch
	c.Start()

	tools.shell("kafka-configs.sh --bootstrap-server $SERVER --alter --group queue --add-config share.auto.offset.reset=earliest")
	tools.shell("seq 0 99 | kcat -b $SERVER -P -t jobs")
	tools.consume("jobs", 30, "--group modern --from-beginning --command-property group.protocol=consumer")
	tools.share(100)
	load.advance()
	lost := &lostCluster{mirror: m.dir, logDir: c.Node(1).LogDir(), early: time.Now()}
	tools.consume("jobs", 10, "--group modern --command-property group.protocol=consumer")
	tools.shell("seq 100 149 | kcat -b $SERVER -P -t jobs")
	tools.consume("jobs", 120, "--group classic --from-beginning")
	tools.share(50)
	tools.shell("seq 150 199 | kcat -b $SERVER -P -t jobs")
	c.leaveTransactionOpen()

	for range fixture.SoakSize(1, 3) {
		retry(t, func(context.Context) error {
			load.resume()
			r := runRestore(t, 1, "--accept-loss", m.dir)
			if strings.Contains(r.stderr, "doesn't catch up") || strings.Contains(r.stderr, "some partitions only") { // on a slow machine
				c.waitForCopy(m, "txn")
				return errors.New(r.stderr)
			}
			checkWholeTransactions(t, r.dirs[0])
			return nil
		})
	}
	lost.topics = c.listTopics()
	c.waitForCopy(m, "jobs", "open", "single")
	waitForJSON(t, filepath.Join(m.dir, "cluster.json"), func(d struct{ Topics map[string]any }) bool { return len(d.Topics) == len(lost.topics) })
	load.advance()
	nodes.Each((*kafkatest.Broker).Kill)
	if err := m.kill(); err != nil {
		t.Fatal(err)
	}
	return lost
}

// share returns the next records of jobs for a share group.
func (r *restored) share(records int) []byte {
	r.t.Helper()
	return []byte(r.shell(fmt.Sprintf("kafka-console-share-consumer.sh --bootstrap-server $SERVER --topic jobs --group queue --max-messages %d --timeout-ms 120000", records)))
}

func (c *kafkaClient) listTopics() (topics kadm.TopicDetails) {
	c.t.Helper()
	retry(c.t, func(ctx context.Context) (err error) {
		topics, err = c.admin.ListTopicsWithInternal(ctx)
		return err
	})
	return topics
}

// leaveTransactionOpen lets the group "exactly-once" commit offset 7 of jobs-0 in a transaction, and a later one in a
// transaction that stays open. Its member stays, too. Partition open-0 gets a record of each, and one after them.
func (c *testCluster) leaveTransactionOpen() {
	session, err := kgo.NewGroupTransactSession(c.options(kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute),
		kgo.ConsumerGroup("exactly-once"), kgo.ConsumeTopics("jobs"), kgo.SessionTimeout(10*time.Minute))...)
	must := func(err error) {
		c.t.Helper()
		if err != nil {
			c.t.Fatal(err)
		}
	}
	must(err)
	ctx, cancel := context.WithTimeout(c.t.Context(), hangTimeout)
	defer cancel()
	must(session.PollRecords(ctx, 7).Err())
	must(session.Begin())
	must(session.ProduceSync(ctx, &kgo.Record{Topic: "open", Value: []byte("committed")}).FirstErr())
	_, err = session.End(ctx, kgo.TryCommit)
	must(err)
	must(session.Begin())
	must(session.ProduceSync(ctx, &kgo.Record{Topic: "open", Value: []byte("open")}).FirstErr())
	c.commitInTransaction(session.Client(), "open", "exactly-once", 99)
	c.produce([]*kgo.Record{{Topic: "open", Value: []byte("after")}})
	c.t.Cleanup(func() { go session.Close() }) // it would wait for the dead cluster
}

// checkWholeTransactions checks that each transaction of the workload is in all partitions of txn, or in none.
func checkWholeTransactions(t *testing.T, dir string) {
	t.Helper()
	s := teststore.Open(t, dir, logstore.Options{})
	var counts []int
	for n := range 3 {
		counts = append(counts, strings.Count(teststore.Text(t, teststore.Partition(t, s, fmt.Sprint("txn-", n)), format.Values), "\n"))
	}
	if counts[0] == 0 || slices.Min(counts) != slices.Max(counts) {
		t.Errorf("the partitions of txn have %v committed records", counts)
	}
}

// startWithSCRAM starts a single broker, and checks that the SCRAM user has its password and its rights.
func (r *restored) startWithSCRAM(t *testing.T) {
	props := maps.Clone(restoreProperties)
	props["listener.security.protocol.map"] = "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT"
	props["listener.name.sasl_plaintext.sasl.enabled.mechanisms"] = "SCRAM-SHA-256,SCRAM-SHA-512"
	props["listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config"] = secureSCRAMModule + ";"
	props["listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config"] = secureSCRAMModule + ";"
	b := kafkatest.Require(t).NewBroker(t, r.dirs[0], props)
	address := b.AddListeners("SASL_PLAINTEXT")["SASL_PLAINTEXT"]
	b.Start()
	r.kafkaClient, r.nodes = newKafkaClient(t, b.Addr()), []*kafkatest.Broker{b}
	user := scram.Auth{User: "scrammer", Pass: securePassword}
	for _, login := range []kgo.Opt{kgo.SASL(user.AsSha256Mechanism()), kgo.SASL(user.AsSha512Mechanism())} {
		topics, err := kadm.NewClient(newClient(t, address, login)).ListTopics(t.Context())
		if names := topics.Names(); err != nil || !slices.Equal(names, []string{"jobs"}) {
			t.Errorf("the user sees the topics %v, %v, want jobs", names, err)
		}
	}
}

// checkMetadata compares the metadata with that of the lost cluster, except for some topics.
func (r *restored) checkMetadata(lost *lostCluster, except ...string) {
	t, topics := r.t, r.listTopics()
	for name, old := range lost.topics {
		if slices.Contains(except, name) {
			continue
		}
		if now := topics[name]; now.ID != old.ID || len(now.Partitions) != len(old.Partitions) {
			t.Errorf("%s has ID %v and %d partitions, want %v and %d", name, now.ID, len(now.Partitions), old.ID, len(old.Partitions))
		}
		for n, p := range topics[name].Partitions {
			if p.LeaderEpoch <= old.Partitions[n].LeaderEpoch {
				t.Errorf("%s-%d has leader epoch %d, and had %d", name, n, p.LeaderEpoch, old.Partitions[n].LeaderEpoch)
			}
		}
	}
	if config := r.config("jobs"); config["message.timestamp.type"] != "LogAppendTime" || config["retention.ms"] != "-1" {
		t.Errorf("jobs has the configuration %v", config)
	}
	// A mirror of the new cluster has the same features, ACLs, quotas and users.
	again := r.newMirror("--topic", "jobs")
	again.once()
	settings := func(dir string) (s struct{ Features, ACLs, Quotas, SCRAMUsers any }) {
		if err := json.Unmarshal(readFile(t, filepath.Join(dir, "cluster.json")), &s); err != nil {
			t.Fatal(err)
		}
		delete(s.Features.(map[string]any), "kraft.version")
		return s
	}
	want := settings(lost.mirror)
	checkContains(t, "the settings", fmt.Sprint(want), "transaction.version:2", "User:scrammer", "producer_byte_rate", "SCRAM-SHA-512")
	if diff := cmp.Diff(want, settings(again.dir)); diff != "" {
		t.Errorf("settings of the cluster:\n%s", diff)
	}
}

// checkCluster checks that the new cluster goes on where the mirror ends.
func (r *restored) checkCluster(lost *lostCluster) {
	t := r.t
	r.checkMetadata(lost)
	if config := r.config("none"); config["segment.bytes"] != "1048576" {
		t.Errorf("none has the configuration %v, which lacks a value from the old brokers", config)
	}
	backup := teststore.Open(t, lost.mirror, logstore.Options{Isolation: txn.ReadUncommitted})
	for _, p := range backup.Partitions() {
		if topic := p.TopicPartition().Topic; !strings.HasPrefix(topic, "__") && topic != "table" {
			r.compareLog(p)
		}
	}
	(&testCluster{kafkaClient: r.kafkaClient}).checkNewestRecords(newMount(t, lost.mirror), "table")
	r.checkStable("txn")
	checkEqual(t, "open-0", r.kcat("open", 0), []byte("committed\nafter\n"))
	checkEqual(t, "open-0 for Kafka's consumer", []byte(r.consume("open", 2, "--from-beginning --isolation-level read_committed")), []byte("committed\nafter\n"))
	if listed, err := r.admin.ListTransactions(t.Context(), nil, nil); err != nil || len(listed) > 0 {
		t.Errorf("the coordinators have the transactions %v, %v", listed, err)
	}

	for _, group := range workloadGroups {
		want, err := backup.Group(group)
		if got := r.committedOffset(group); err != nil || got != want[teststore.ParsePartition(t, "txn-0")].Offset {
			t.Errorf("%s is at %d, want %+v, %v", group, got, want, err)
		}
	}
	checkEqual(t, "classic group", []byte(r.consume("jobs", 80, "--group classic")), numbers(120, 200))
	checkEqual(t, "consumer group", []byte(r.consume("jobs", 160, "--group modern --command-property group.protocol=consumer")), numbers(40, 200))
	checkEqual(t, "share group", r.share(50), numbers(150, 200))
	checkEqual(t, "group with transactions", []byte(r.shell("kcat -b $SERVER -q -c 3 -G exactly-once jobs")), numbers(7, 10))
	r.checkProducers()
	r.checkLogs()
}

// compareLog compares what consumers read of a partition, by offset and by time, with the backup.
func (r *restored) compareLog(p *logstore.Partition) {
	t, tp := r.t, p.TopicPartition()
	var want, values bytes.Buffer
	var records []record.Record
	for record, err := range p.Records(0) {
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&want, "%d %d %s %s\n", record.Offset, record.Timestamp, record.Key, record.Value)
		fmt.Fprintf(&values, "%s\n", record.Value)
		records = append(records, record)
	}
	uncommitted := []string{"-X", "isolation.level=read_uncommitted"}
	checkEqual(t, tp.String(), r.kcat(tp.Topic, tp.Partition, append(uncommitted, "-f", `%o %T %k %s\n`)...), want.Bytes())
	if tp.String() == "zstd-0" || tp.String() == "txn-1" {
		checkEqual(t, tp.String()+" for Kafka's consumer", []byte(r.consume(tp.Topic, len(records), fmt.Sprint("--offset earliest --partition ", tp.Partition))), values.Bytes())
	}
	if tp.Topic == "short" && len(records) == 0 { // retention has overtaken the mirror
		return
	}
	for _, record := range []record.Record{records[len(records)/3], records[len(records)-1]} {
		checkEqual(t, fmt.Sprint(tp, " at offset ", record.Offset),
			r.kcat(tp.Topic, tp.Partition, append(uncommitted, "-c", "1", "-o", fmt.Sprint(record.Offset))...), append(record.Value, '\n'))
		first, err := p.OffsetForTime(record.Timestamp)
		got := r.offsets(func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return r.admin.ListOffsetsAfterMilli(ctx, record.Timestamp, topics...)
		}, tp.Topic)[tp.Partition].Offset
		if err != nil || got != first.Offset {
			t.Errorf("%s has offset %d at time %d, want %d, %v", tp, got, record.Timestamp, first.Offset, err)
		}
	}
}

// checkProducers writes to open-0 with each kind of producer, also with the transactional.id that was in use.
func (r *restored) checkProducers() {
	r.shell(`echo plain | kcat -b $SERVER -P -t open
		echo idempotent | kcat -b $SERVER -P -t open -X enable.idempotence=true
		echo transaction | kcat -b $SERVER -P -t open -X transactional.id=open
		kafka-producer-perf-test.sh --bootstrap-server $SERVER --topic open --num-records 1 --throughput -1 --payload-monotonic --transactional-id long`)
	r.waitForMarkers("open")
	checkEqual(r.t, "open-0", r.kcat("open", 0), []byte("committed\nafter\nplain\nidempotent\ntransaction\n0\n"))
}

// checkEarly checks that the new cluster is as the lost one was at an earlier time.
func (r *restored) checkEarly(lost *lostCluster) {
	t := r.t
	checkWholeTransactions(t, r.dirs[0])
	r.checkStable("txn")
	for _, p := range teststore.Open(t, lost.mirror, logstore.Options{}).Partitions() {
		if topic := p.TopicPartition().Topic; topic == "none" || topic == "zstd" {
			first, err := p.OffsetForTime(lost.early.UnixMilli() + 1)
			// The batch with that record is left out. It has up to 20.
			if end := r.endOffset(topic); err != nil || end > first.Offset || end <= first.Offset-20 {
				t.Errorf("%s ends at %d, but its first later record is %d, %v", topic, end, first.Offset, err)
			}
		}
	}
	checkContains(t, "the messages", r.stderr, "group classic may skip up to", "group exactly-once may skip up to")
	if got := r.commits("classic")["jobs-0"]; got != 100 {
		t.Errorf("a group that had read on is at %d, want the end, 100", got)
	}
	r.shell("seq 1000 1009 | kcat -b $SERVER -P -t jobs")
	checkEqual(t, "consumer group", []byte(r.consume("jobs", 80, "--group modern --command-property group.protocol=consumer")), append(numbers(30, 100), numbers(1000, 1010)...))
	checkEqual(t, "share group", r.share(10), numbers(1000, 1010))
	r.checkLogs()
}

// commitInTransaction adds an offset of jobs-0 to the open transaction of a client.
func (c *testCluster) commitInTransaction(client *kgo.Client, transactionalID, group string, offset int64) {
	topicID := c.describe("jobs").ID
	retry(c.t, func(ctx context.Context) (err error) {
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.TransactionalID, req.Group = transactionalID, group
		req.MemberID, req.Generation = client.GroupMetadata()
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "jobs", TopicID: topicID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}}}
		if req.ProducerID, req.ProducerEpoch, err = client.ProducerID(ctx); err != nil {
			return err
		}
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}
