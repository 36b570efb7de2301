package e2e

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/txn"
)

// clients are idempotent and transactional producers of franz-go, with what the store has told them. The former write to
// the topic flushed, with acks=all. The latter write to the topics left and right, and commit an offset of a
// group that has the name of their transactional ID.
type clients struct {
	t    *testing.T
	addr string
	// now returns the current moment.
	now func() int64

	mu     sync.Mutex
	serial int
	// acked has the records of flushed by value, and transactions has the transactions by number.
	acked        map[string]ackedRecord
	transactions map[int]*transaction
	// producers has the producer of each transactional ID.
	producers map[string]*kmsg.EndTxnRequest
}

type ackedRecord struct {
	partition      int32
	offset, moment int64
}

// A transaction has records with its number as value.
type transaction struct {
	id      string
	records int
	aborted bool
	// committed is the moment at which its commit was acknowledged.
	committed int64
}

var transactionalIDs = []string{"first", "second"}

func newClients(t *testing.T) *clients {
	t.Helper()
	return &clients{
		t: t, addr: kafkatest.ReserveAddr(t), now: clock(), acked: map[string]ackedRecord{}, transactions: map[int]*transaction{},
		producers: map[string]*kmsg.EndTxnRequest{},
	}
}

// mountFlags returns the flags for a store that often rolls and cleans the logs of its coordinators.
func (c *clients) mountFlags() []string {
	return []string{
		"--listen", c.addr, "-c", "transaction.state.log.num.partitions=1", "-c", "transaction.state.log.segment.bytes=5000",
		"-c", "offsets.topic.segment.bytes=5000", "-c", "group.consumer.heartbeat.interval.ms=20",
	}
}

func (c *clients) createTopics(point string) {
	c.t.Helper()
	mustRun(c.t, point, "mkdir -p topics/flushed topics/left topics/right")
}

// connect returns a client that never gives up, and comes back at once.
func (c *clients) connect(opts ...kgo.Opt) *kgo.Client {
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		for ; ; time.Sleep(2 * time.Millisecond) {
			if conn, err := new(net.Dialer).DialContext(ctx, network, addr); err == nil || ctx.Err() != nil {
				return conn, err
			}
		}
	}
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.addr), kgo.Dialer(dial), kgo.AlwaysRetryEOF(), kgo.RequestRetries(math.MaxInt32), kgo.RetryTimeout(time.Hour),
		kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond }), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(1000))...)
	if err != nil {
		c.t.Fatal(err)
	}
	return client
}

func (c *clients) next() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serial++
	return c.serial
}

// work runs each producer for a number of steps, or until the context ends. A step that has begun is finished. None may fail.
// Meanwhile, a group of consumers reads.
func (c *clients) work(ctx context.Context, rng *rand.Rand, steps int) (wait func()) {
	var running sync.WaitGroup
	run := func(client *kgo.Client, step func(*kgo.Client, *rand.Rand) error) {
		rng := rand.New(rand.NewPCG(rng.Uint64(), 0))
		running.Go(func() {
			defer client.Close()
			for i := 0; i < steps && ctx.Err() == nil; i++ {
				if err := step(client, rng); err != nil {
					c.t.Errorf("a producer has failed: %v", err)
					return
				}
			}
		})
	}
	for _, id := range transactionalIDs {
		run(c.connect(), c.produce)
		run(c.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute)), func(client *kgo.Client, rng *rand.Rand) error { return c.transact(client, id, rng) })
	}
	finishReading := c.consume()
	return func() {
		running.Wait()
		finishReading()
	}
}

// produce sends enough records for several requests in flight.
func (c *clients) produce(client *kgo.Client, rng *rand.Rand) error {
	var failed error
	var sent sync.WaitGroup
	for range 1 + rng.IntN(50) {
		sent.Add(1)
		r := &kgo.Record{Topic: "flushed", Key: make([]byte, 150), Value: []byte(strconv.Itoa(c.next()))}
		client.Produce(c.t.Context(), r, func(r *kgo.Record, err error) {
			defer sent.Done()
			c.mu.Lock()
			defer c.mu.Unlock()
			if failed = cmp.Or(failed, err); err == nil {
				c.acked[string(r.Value)] = ackedRecord{r.Partition, r.Offset, c.now()}
			}
		})
	}
	sent.Wait()
	return failed
}

func (c *clients) transact(client *kgo.Client, id string, rng *rand.Rand) error {
	ctx, number := c.t.Context(), c.next()
	txn := &transaction{id: id, records: 2 + rng.IntN(8), aborted: rng.IntN(4) == 0, committed: math.MaxInt64}
	producer, epoch, err := client.ProducerID(ctx)
	if err := cmp.Or(err, client.BeginTransaction()); err != nil {
		return err
	}
	c.mu.Lock()
	c.transactions[number], c.producers[id] = txn, &kmsg.EndTxnRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Commit: true}
	c.mu.Unlock()
	var records []*kgo.Record
	for i := range txn.records {
		records = append(records, &kgo.Record{Topic: []string{"left", "right"}[i%2], Key: make([]byte, 150), Value: []byte(strconv.Itoa(number))})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: id}).RequestWith(ctx, client)
	if err != nil {
		return err
	}
	commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: id, Generation: -1}
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "flushed", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Metadata: new(strconv.Itoa(number))}}}}
	stored, err := commit.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(cmp.Or(added.ErrorCode, stored.Topics[0].Partitions[0].ErrorCode)); err != nil {
		return err
	}
	if err = client.EndTransaction(ctx, kgo.TransactionEndTry(!txn.aborted)); err == nil && !txn.aborted {
		txn.committed = c.now()
	}
	return err
}

// tryToCommit lets each transactional producer commit whatever it has open, as one on another machine would after a power failure.
func (c *clients) tryToCommit() {
	client := c.connect()
	defer client.Close()
	if err := client.Ping(c.t.Context()); err != nil { // the store has then recovered, even if no producer is known
		c.t.Error(err)
	}
	for _, req := range c.producers {
		if _, err := req.RequestWith(c.t.Context(), client); err != nil {
			c.t.Error(err)
		}
	}
}

// verify compares a store that isn't in use with what the clients were told until a moment. It returns what the store has.
func (c *clients) verify(dir string, moment int64) (flushed map[string]ackedRecord, whole map[int]*transaction) {
	t := c.t
	t.Helper()
	store := teststore.Open(t, dir, logstore.Options{ReadOnly: true, Isolation: txn.ReadCommitted})
	defer teststore.Close(t, store)
	flushed, counts := c.read(store)
	for value, acked := range c.acked {
		if found, ok := flushed[value]; acked.moment <= moment && (!ok || found.partition != acked.partition || found.offset != acked.offset) {
			t.Errorf("record %s was acknowledged as %+v, but is %+v (found: %v)", value, acked, found, ok)
		}
	}
	whole, last := map[int]*transaction{}, map[string]int{}
	for number, txn := range c.transactions {
		switch n := counts[number]; {
		case n == txn.records && !txn.aborted:
			whole[number], last[txn.id] = &transaction{id: txn.id, records: n}, max(last[txn.id], number)
		case n > 0 || txn.committed <= moment:
			t.Errorf("transaction %d has %d committed records: %+v", number, n, *txn)
		}
		delete(counts, number)
	}
	if len(counts) > 0 {
		t.Errorf("transactions that were lost are back: %v", counts)
	}
	for _, id := range transactionalIDs {
		commits, err := store.Group(id)
		got, _ := strconv.Atoi(commits[naming.TopicPartition{Topic: "flushed"}].Metadata) // 0 for none
		if got != last[id] || err != nil && !errors.Is(err, groups.ErrUnknownGroup) {
			t.Errorf("%s has the offset of transaction %d, but the records of %d: %v", id, got, last[id], err)
		}
	}
	return flushed, whole
}

// read returns the records of flushed, and the number of committed records of each transaction.
func (c *clients) read(store *logstore.Store) (flushed map[string]ackedRecord, counts map[int]int) {
	flushed, counts = map[string]ackedRecord{}, map[int]int{}
	for _, p := range store.Partitions() {
		tp := p.TopicPartition()
		if stable, err := p.LastStableOffset(); err != nil || stable != p.EndOffset() {
			c.t.Errorf("%s has an open transaction at %d: %v", tp, stable, err)
		}
		if strings.HasPrefix(tp.Topic, "__") {
			continue
		}
		for r, err := range p.Records(0) {
			number, invalid := strconv.Atoi(string(r.Value))
			if _, twice := flushed[string(r.Value)]; err != nil || invalid != nil || twice {
				c.t.Fatalf("%s has %q at %d (twice: %v): %v", tp, r.Value, r.Offset, twice, err)
			}
			if tp.Topic == "flushed" {
				flushed[string(r.Value)] = ackedRecord{partition: tp.Partition, offset: r.Offset}
			} else {
				counts[number]++
			}
		}
	}
	return flushed, counts
}
