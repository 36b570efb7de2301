package interop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// movePartitions is the number of partitions of the topic events.
const movePartitions = 3

// move is a team's move to another cluster. Transactions write the topic events, the group app reads it, and table is compacted.
type move struct {
	t           *testing.T
	old, target *kafkaClient
	mirror      *mirrorDir
	stateDir    string

	// steps counts the transactions.
	steps atomic.Int64
	mu    sync.Mutex
	// committed has the values of committed transactions, and read those that the group has got.
	committed, read []string
}

// TestMoveToAnotherCluster restores while the applications run, catches up with a kill, and starts the group on the new cluster.
func TestMoveToAnotherCluster(t *testing.T) {
	t.Parallel()
	m := newMove(t)
	stop := m.startApplications()
	m.mirror.follow()
	m.awaitLoad()
	m.restore(0, "--hold-back")

	m.awaitLoad()
	before := m.target.endOffset("events")
	p := startProcess(t, klogfsBinary(t), m.args("--catch-up", "--rate", "2kB")...)
	p.await(t, func() bool { return m.target.endOffset("events") > before })
	p.end(syscall.SIGKILL)
	checkContains(t, "the messages", m.restore(0, "--catch-up"), "going on with the restore", "the mirror was last up to date at")

	m.awaitLoad()
	m.awaitCompaction()
	stop()
	m.old.waitForMarkers("events")
	late := m.old.connect(kgo.TransactionalID("late"), kgo.TransactionTimeout(10*time.Minute))
	m.must(late.BeginTransaction())
	m.must(late.ProduceSync(t.Context(), &kgo.Record{Topic: "events", Value: []byte("late")}).FirstErr())
	checkContains(t, "the error", m.restore(1, "--catch-up", "--final"), "isn't exact", "held back 1 record for 1 open transaction in events-0")
	m.must(late.EndTransaction(t.Context(), kgo.TryCommit))
	m.committed = append(m.committed, "late")
	m.old.waitForMarkers("events")
	m.restore(0, "--catch-up", "--final")
	m.checkRecords()
	m.checkGroup()
}

func newMove(t *testing.T) *move {
	k := kafkatest.Require(t)
	props := map[string]string{"log.cleaner.backoff.ms": "200", "offsets.topic.num.partitions": "3", "group.initial.rebalance.delay.ms": "0"}
	connect := func() *kafkaClient {
		b := k.NewBroker(t, t.TempDir(), props)
		b.Start()
		return newKafkaClient(t, b.Addr())
	}
	m := &move{t: t, old: connect(), target: connect(), stateDir: t.TempDir()}
	m.old.createTopic("events", movePartitions, 1, nil)
	m.old.createTopic("table", 1, 1, map[string]string{"cleanup.policy": "compact", "segment.ms": "300", "min.cleanable.dirty.ratio": "0.01"})
	m.mirror = m.old.newMirror()
	return m
}

func (m *move) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *move) args(flags ...string) []string {
	return slices.Concat([]string{"restore", "--state-dir", m.stateDir}, flags, []string{m.mirror.dir, m.target.sourceURL()})
}

// restore checks the exit code of a run, and returns its messages.
func (m *move) restore(code int, flags ...string) string {
	m.t.Helper()
	_, messages := runProgram(m.t, code, klogfsBinary(m.t), m.args(flags...)...)
	return messages
}

// awaitLoad waits for more transactions, and until the group has read more.
func (m *move) awaitLoad() {
	counts := func() (int64, int) {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.steps.Load(), len(m.read)
	}
	firstSteps, firstRead := counts()
	fixture.Eventually(m.t, func() bool {
		steps, read := counts()
		return steps > firstSteps+30 && read > firstRead
	})
}

// awaitCompaction waits until the old cluster's cleaner has removed records from table.
func (m *move) awaitCompaction() {
	retry(m.t, func(context.Context) error {
		log := m.old.readLogs("table")[0]
		if len(log) == 0 || log[len(log)-1].Offset < int64(len(log)) {
			return errors.New("table has all its records")
		}
		return nil
	})
}

// startApplications returns a function that lets each one finish its step, and stops it.
func (m *move) startApplications() (stop func()) {
	running, cancel := context.WithCancel(m.t.Context())
	var g errgroup.Group
	repeat := func(step func(n int) error) {
		g.Go(func() (err error) {
			for n := 0; err == nil && running.Err() == nil; n++ {
				err = step(n)
				time.Sleep(20 * time.Millisecond)
			}
			return err
		})
	}
	for _, id := range []string{"a", "b"} {
		producer := m.old.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
		repeat(func(n int) error { return m.transact(producer, id, n) })
	}
	plain := m.old.connect()
	repeat(func(n int) error {
		r := &kgo.Record{Topic: "table", Key: fmt.Append(nil, n%23)}
		if n%5 > 0 {
			r.Value = fmt.Append(nil, n)
		}
		return plain.ProduceSync(m.t.Context(), r).FirstErr()
	})
	consumer := m.joinGroup(m.old)
	repeat(func(int) error { return m.consume(running, consumer, 2) })
	return func() {
		cancel()
		m.must(g.Wait())
		consumer.Close()
	}
}

// transact writes to all partitions twice, so that the transactions of both producers overlap. It aborts each fourth.
func (m *move) transact(producer *kgo.Client, id string, n int) error {
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	var values []string
	for i := range int32(2 * movePartitions) {
		values = append(values, fmt.Sprint(id, " ", n, " ", i))
		r := &kgo.Record{Topic: "events", Partition: i % movePartitions, Value: []byte(values[i])}
		if err := producer.ProduceSync(m.t.Context(), r).FirstErr(); err != nil {
			return err
		}
	}
	commit := n%4 > 0
	m.mu.Lock()
	if commit {
		m.committed = append(m.committed, values...)
	}
	m.mu.Unlock()
	m.steps.Add(1)
	return producer.EndTransaction(m.t.Context(), kgo.TransactionEndTry(commit))
}

func (m *move) joinGroup(c *kafkaClient) *kgo.Client {
	return c.connect(kgo.ConsumerGroup("app"), kgo.ConsumeTopics("events"), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.SessionTimeout(hangTimeout))
}

// consume reads some records, and commits their offsets.
func (m *move) consume(ctx context.Context, consumer *kgo.Client, most int) error {
	fetches := consumer.PollRecords(ctx, most)
	if err := fetches.Err(); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	m.mu.Lock()
	for _, r := range fetches.Records() {
		m.read = append(m.read, string(r.Value))
	}
	m.mu.Unlock()
	return consumer.CommitRecords(m.t.Context(), fetches.Records()...)
}

// checkRecords compares the order of the events, and the values that table ends with.
func (m *move) checkRecords() {
	restored := m.target.readLogs("events")
	for n, log := range m.old.readLogs("events") {
		m.must(compareButOffsets(restored[n], log))
	}
	newest := func(c *kafkaClient) map[string]string {
		values := map[string]string{}
		for _, r := range c.readLogs("table")[0] {
			values[r.Key.s] = r.Value.s
		}
		maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
		return values
	}
	if got, want := newest(m.target), newest(m.old); !maps.Equal(got, want) {
		m.t.Errorf("table has %v, want %v", got, want)
	}
}

// checkGroup lets the group read the rest in the new cluster, up to a last record in each partition.
func (m *move) checkGroup() {
	var last []*kgo.Record
	for n := range int32(movePartitions) {
		last = append(last, &kgo.Record{Topic: "events", Partition: n, Value: fmt.Append(nil, "last ", n)})
		m.committed = append(m.committed, string(last[n].Value))
	}
	m.target.produce(last)
	m.t.Logf("the group has read %d of %d records in the old cluster", len(m.read), len(m.committed))
	ctx, cancel := context.WithTimeout(m.t.Context(), hangTimeout)
	defer cancel()
	consumer := m.joinGroup(m.target)
	for slices.ContainsFunc(last, func(r *kgo.Record) bool { return !slices.Contains(m.read, string(r.Value)) }) {
		m.must(m.consume(ctx, consumer, 0))
	}
	slices.Sort(m.read)
	slices.Sort(m.committed)
	if !slices.Equal(m.read, m.committed) {
		m.t.Errorf("the group has read %d records, want each of %d once", len(m.read), len(m.committed))
	}
}
