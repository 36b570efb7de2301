package interop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/txnstate"
)

// sentOnce returns the offset of a batch of an idempotent producer in the topic a. Sent again, it must get the same one.
func (c *kafkaClient) sentOnce(raw []byte) (offset int64) {
	c.t.Helper()
	client := c.connect()
	retry(c.t, func(ctx context.Context) error {
		topic := kmsg.ProduceRequestTopic{Topic: "a", TopicID: c.describe("a").ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}
		resp, err := (&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{topic}}).RequestWith(ctx, client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		offset = resp.Topics[0].Partitions[0].BaseOffset
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	return offset
}

// beginTransaction writes a value to the topics a and b in a transaction, and commits offset 1 of a for the group with
// the name of the transactional ID.
func (c *kafkaClient) beginTransaction(client *kgo.Client, id, value string) {
	c.t.Helper()
	ctx := c.t.Context()
	producer, epoch, err := client.ProducerID(ctx)
	err = errors.Join(err, client.BeginTransaction(),
		client.ProduceSync(ctx, &kgo.Record{Topic: "a", Value: []byte(value)}, &kgo.Record{Topic: "b", Value: []byte(value)}).FirstErr())
	if err != nil {
		c.t.Fatal(err)
	}
	retry(c.t, func(ctx context.Context) error {
		added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: id}).RequestWith(ctx, client)
		if err != nil {
			return err
		}
		req := &kmsg.TxnOffsetCommitRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: id, Generation: -1}
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "a", TopicID: c.describe("a").ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}}
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(cmp.Or(added.ErrorCode, resp.Topics[0].Partitions[0].ErrorCode))
	})
}

// commitHalf leaves a store as if klogfs had been killed after the first marker of a transaction.
func commitHalf(t *testing.T, dir, id string) {
	t.Helper()
	store := teststore.Open(t, dir, logstore.Options{})
	defer teststore.Close(t, store)
	log := teststore.Partition(t, store, naming.TransactionsTopic+"-0")
	states, err := txnstate.ReadStates(log.Log, func(err error) { t.Error(err) })
	s := states[id]
	s.Status = coordinator.PrepareCommit
	value, invalid := s.Value()
	_, appended := log.Append(format.ProducerRecord{Key: coordinator.TransactionalIDKey(id), Value: value})
	if err := errors.Join(err, invalid, appended, teststore.Partition(t, store, "a-0").EndTransaction(s.ProducerID, s.Epoch, batch.ControlCommit)); err != nil {
		t.Fatal(err)
	}
}

// TestBrokerTakesOverStore kills klogfs under producers and consumers, restores its store, and starts a broker on the result.
func TestBrokerTakesOverStore(t *testing.T) {
	t.Parallel()
	kafkatest.Require(t)
	store := filepath.Join(t.TempDir(), "store")
	flags := []string{
		"--create", "--allow-delete", "-c", "transaction.state.log.num.partitions=1",
		"-c", fmt.Sprint("offsets.topic.num.partitions=", groupPartitions), store,
	}
	// librdkafka gives up on a heartbeat after one interval, and can then lose its partitions. A new broker answers
	// slowly, so both servers keep the default interval.
	e := newRestartable(t, flags...)
	groups := prepareHandover(e.kafkaClient)
	e.createTopic("a", 1, 1, nil)
	e.createTopic("b", 1, 1, nil)
	id, _, err := e.connect().ProducerID(t.Context())
	idempotent := testbatch.New(t, batch.BuilderOptions{Producer: &batch.Producer{ID: id}}, testbatch.Keyed(time.Now().UnixMilli(), "once"))
	if offset := e.sentOnce(idempotent); err != nil || offset != 0 {
		t.Fatal(offset, err)
	}
	for _, name := range []string{"committed", "aborted", "open", "half"} {
		client := e.connect(kgo.TransactionalID(name), kgo.TransactionTimeout(15*time.Minute))
		if e.beginTransaction(client, name, name); name == "committed" || name == "aborted" {
			if err := client.EndTransaction(t.Context(), name == "committed"); err != nil {
				t.Fatal(err)
			}
		}
	}
	before, err := e.admin.DescribeTransactions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	checkClassicGroups := leaveClassicGroups(t, e.endpoint)
	versions := e.newestVersions()
	e.kill()
	commitHalf(t, store, "half")

	r := runRestore(t, 1, store)
	r.startInPlaceOf(t, store, e.addr)
	groups.check(r)
	if strings.Contains(r.stderr, "some partitions") {
		t.Errorf("klogfs restore says:\n%s", r.stderr)
	}
	checkClassicGroups(r)
	r.checkNoneIsBehind(versions)
	r.checkRepeatedEnd(before["committed"], true)
	r.checkRepeatedEnd(before["aborted"], false)
	if offset := r.sentOnce(idempotent); offset != 0 {
		t.Errorf("the broker has stored a batch again, at %d", offset)
	}
	if next, _, err := r.connect().ProducerID(t.Context()); err != nil || next <= before["half"].ProducerID {
		t.Errorf("a new producer gets the ID %d, and klogfs gave out %d: %v", next, before["half"].ProducerID, err)
	}
	for name, committed := range map[string]bool{"committed": true, "aborted": false, "open": false, "half": true} {
		if got := r.commits(name); (got["a-0"] == 1) != committed {
			t.Errorf("the group %s has the offsets %v", name, got)
		}
		r.checkGoesOn(before[name], name != "open")
	}
	client := r.connect(kgo.TransactionalID("open"))
	r.beginTransaction(client, "open", "broker")
	if err := client.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	r.awaitValues("a", 0, []byte("once\ncommitted\nhalf\nbroker\n"))
	r.awaitValues("b", 0, []byte("committed\nhalf\nbroker\n"))
	r.checkLogs()
	checkOddInput(t, r.seeds[0])
}

// checkGoesOn checks whether a producer of klogfs can begin its next transaction with the broker, or is fenced.
func (r *restored) checkGoesOn(p kadm.DescribedTransaction, may bool) {
	r.t.Helper()
	client := r.connect()
	retry(r.t, func(ctx context.Context) error {
		resp, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: p.TxnID, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: "g"}).RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if err = kerr.ErrorForCode(resp.ErrorCode); may || kerr.IsRetriable(err) {
			return err
		}
		if !errors.Is(err, kerr.ProducerFenced) {
			r.t.Errorf("%s is not fenced: %v", p.TxnID, err)
		}
		return nil
	})
}

// TestApplicationsPage runs the commands of docs/applications.md, and checks what it says of Kafka's tools.
func TestApplicationsPage(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "bash")
	scripts, addr, dir := kafkatest.Require(t).Scripts(t), kafkatest.ReserveAddr(t), t.TempDir()
	newKafkaClient(t, addr).newPageShell(dir, "127.0.0.1:9092", addr).MustRun(t, console.Load(t, "docs/applications.md", "Applications on a store")...)

	r := &restored{kafkaClient: newEndpoint(t, "--allow-delete", filepath.Join(dir, "data")).kafkaClient, scripts: scripts}
	r.shell("echo java | kafka-console-producer.sh --bootstrap-server $SERVER --topic orders")
	r.shell("echo kcat | kcat -b $SERVER -P -t orders -X transactional.id=checkout")
	for _, step := range [][2]string{
		{"kafka-topics.sh --create --topic prices --partitions 2 --config cleanup.policy=compact", "Created topic prices"},
		{"kafka-topics.sh --alter --topic prices --partitions 3", ""},
		{"kafka-configs.sh --alter --topic prices --add-config flush.messages=1", "Completed"},
		{"kafka-topics.sh --describe --topic prices", "PartitionCount: 3"},
		{"kafka-topics.sh --delete --topic prices", ""},
		{"kafka-consumer-groups.sh --delete --group billing", "successful"},
		{"kafka-transactions.sh describe --transactional-id checkout", "CompleteCommit"},
		{"kafka-transactions.sh describe-producers --topic orders --partition 0", "LastSequence"},
		{"kafka-topics.sh --create --topic safe --replication-factor 3", "klogfs is one node without replication"},
		{"kafka-acls.sh --add --allow-principal User:ana --topic orders", "klogfs has no ACLs"},
		{"kafka-console-consumer.sh --topic orders --from-beginning --max-messages 1 --command-property group.protocol=consumer", "tea"},
	} {
		tool, args, _ := strings.Cut(step[0], " ")
		checkContains(t, step[0], r.shell(tool+" --bootstrap-server $SERVER "+args+" 2>&1 || true"), step[1])
	}
	if topics := r.listTopics(); topics.Has("prices") || topics.Has("safe") {
		t.Errorf("the topics are %v", topics.Names())
	}
	checkEqual(t, "orders", r.kcat("orders", 0), []byte("tea\nmilk\njava\nkcat\n"))
}
