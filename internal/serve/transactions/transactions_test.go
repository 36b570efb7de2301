package transactions

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
	"klogfs/logstore/txnstate"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// site is a store with the topics a and b, and its coordinator.
type site struct {
	*Coordinator
	t    *testing.T
	dir  string
	log  *fixture.Buffer
	disk *faultyDisk
}

var a, b = naming.TopicPartition{Topic: "a"}, naming.TopicPartition{Topic: "b"}

func open(t *testing.T, dir string, server config.Server) site {
	t.Helper()
	server[config.TransactionsPartitions] = "2"
	faulty, log := new(faultyDisk), new(fixture.Buffer)
	store, err := logstore.Open([]string{dir}, logstore.Options{Config: server, Disk: faulty, Isolation: txn.ReadCommitted, ByHand: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() }) // it fails if a test has taken a partition offline
	if len(store.Topics()) == 0 {
		teststore.NewTopic(t, store, "a", nil)
		teststore.NewTopic(t, store, "b", nil)
	}
	s := site{Start(disk.OS{}, store, log.Logger()), t, dir, log, faulty}
	t.Cleanup(s.Close)
	s.must(s.Await(t.Context()))
	return s
}

func (s site) must(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}

// halt ends the coordinator without its last steps, and closes the store.
func (s site) halt() {
	s.mu.Lock()
	s.closed, s.byID = true, nil
	s.mu.Unlock()
	s.Close()
	_ = s.store.Close() // as above
}

// kill is like halt, and opens the store again.
func (s site) kill() site {
	s.t.Helper()
	s.halt()
	return open(s.t, s.dir, s.config)
}

// begin begins a transaction with a record in each topic.
func (s site) begin(name string) Producer {
	s.t.Helper()
	p, err := s.Init(Producer{name, -1, -1}, 600_000)
	s.must(err, s.Add(p, []naming.TopicPartition{a, b}))
	for _, tp := range []naming.TopicPartition{a, b} {
		s.must(s.Within(p, tp, func() error {
			opts := batch.BuilderOptions{Producer: &batch.Producer{ID: p.ID, Epoch: p.Epoch}, Transactional: true}
			_, err := teststore.Partition(s.t, s.store, tp.String()).AppendBatch(testbatch.New(s.t, opts, testbatch.Keyed(time.Now().UnixMilli(), name)))
			return err
		}))
	}
	return p
}

// check checks the committed values of both topics, and how many transactions are open in each.
func (s site) check(want string, open int) {
	s.t.Helper()
	for _, tp := range []naming.TopicPartition{a, b} {
		p := teststore.Partition(s.t, s.store, tp.String())
		if got := teststore.Text(s.t, p, format.Values); got != want || len(p.Txns.Open()) != open {
			s.t.Errorf("%s has %q and the open transactions %v, want %q and %d", tp, got, p.Txns.Open(), want, open)
		}
	}
}

func TestStartWritesMissingMarkers(t *testing.T) {
	for status, want := range map[int8]string{coordinator.PrepareCommit: "p\n", coordinator.PrepareAbort: ""} {
		s := open(t, t.TempDir(), config.Server{})
		p := s.begin("p")
		txn := s.byID["p"]
		s.must(txn.decide(status, p.Epoch))
		txn.unmarked = []naming.TopicPartition{a}
		s.must(txn.writeMarkers())
		s = s.kill()
		s.check(want, 0)
		s.must(s.End(p, status == coordinator.PrepareCommit))
		if end := teststore.Partition(t, s.store, "a-0").EndOffset(); end != 2 || s.Open() != 0 {
			t.Errorf("a ends at %d, and %d transactions are open", end, s.Open())
		}
	}
}

func TestOpenTransactionOutlivesTheProcess(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	p := s.begin("p")
	s.must(s.store.GrowTopic(naming.TransactionsTopic, 7))
	s = s.kill().kill()
	s.check("", 1)
	s.must(s.End(p, true))
	s.kill().check("p\n", 0)
}

func TestOpenTransactionEndsWithThePageCache(t *testing.T) {
	for name, content := range map[string]string{"another boot": `{"nextProducerId":5,"boot":"another"}`, "damaged": "{"} {
		t.Run(name, func(t *testing.T) {
			s := open(t, t.TempDir(), config.Server{})
			p := s.begin("p")
			s.must(os.WriteFile(filepath.Join(s.dir, layout.ProducersFile), []byte(content), 0o644))
			s = s.kill()
			s.check("", 0)
			if err := s.End(p, true); !errors.Is(err, ErrFenced) || s.log.Count("the machine has restarted") != 1 {
				t.Errorf("the commit: %v\n%s", err, s.log)
			}
			q := s.begin("q")
			s = s.kill()
			s.must(s.End(q, true))
			s.check("q\n", 0)
		})
	}
}

func TestStartAbortsWhatTheStateLacks(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	p := s.begin("p")
	s.must(s.byID["p"].write(coordinator.TransactionState{ProducerID: p.ID, Epoch: p.Epoch, Timeout: 1, Started: -1}))
	s.kill().check("", 0)
}

func TestEpochsRunOut(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	first, err := s.Init(Producer{"p", -1, -1}, 1000)
	s.must(err, s.byID["p"].write(coordinator.TransactionState{ProducerID: first.ID, Epoch: lastEpoch - 1, Timeout: 1000, Started: -1}))
	last := s.begin("p")
	next := s.begin("p")
	if last.Epoch != lastEpoch || next.ID == first.ID || next.Epoch != 0 || !errors.Is(s.End(last, true), ErrUnknownProducer) {
		t.Errorf("%+v is followed by %+v", last, next)
	}
	s.must(s.End(next, true))
	s.check("p\n", 0)
}

func TestIdleIDsExpire(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	s.begin("open")
	s.must(s.End(s.begin("idle"), true))
	s.halt()
	s = open(t, s.dir, config.Server{config.TransactionalIDExpiration: "1"})
	fixture.Eventually(t, func() bool { return len(s.all()) == 1 })
	s.halt()
	s = open(t, s.dir, config.Server{})
	if state, _ := s.State("open"); len(s.IDs()) != 1 || state.Status != coordinator.Ongoing {
		t.Errorf("the IDs are %v, with the state %+v", s.IDs(), state)
	}
}

// A copy keeps its idle IDs until it is used.
func TestCopyKeepsIdleIDs(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	s.must(s.End(s.begin("idle"), true))
	s.halt()
	s.must(os.Remove(filepath.Join(s.dir, ".lock")))
	s = open(t, s.dir, config.Server{config.TransactionalIDExpiration: "1"})
	for _, want := range []int{1, 0} {
		for _, idle := range s.all() {
			idle.mu.Lock()
			idle.state.Updated = 0
			idle.mu.Unlock()
			idle.fire()
		}
		if len(s.IDs()) != want {
			t.Fatalf("the IDs are %v, want %d", s.IDs(), want)
		}
		teststore.Produce(t, teststore.Partition(t, s.store, "a-0"), "new")
	}
}

func TestMemoryIsLimited(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	p := s.begin("p")
	s.bytes.Add(mostBytes - s.bytes.Load())
	_, err := s.Init(Producer{"q", -1, -1}, 1000)
	if added := s.Add(p, []naming.TopicPartition{{Topic: "c"}}); !errors.Is(err, ErrTooMany) || !errors.Is(added, ErrTooMany) {
		t.Errorf("a new ID: %v; a new partition: %v", err, added)
	}
	s.must(s.End(p, true), s.Add(p, []naming.TopicPartition{a, b}))
}

func TestProducerIDsAreNew(t *testing.T) {
	s, last := open(t, t.TempDir(), config.Server{}), int64(0)
	checkAbove := func(least int64) {
		t.Helper()
		id, err := s.NewProducerID()
		if last = id; err != nil || id <= least || id >= txnstate.FarID {
			t.Fatalf("got %d, want more than %d: %v", id, least, err)
		}
	}
	if txnstate.IsUsed(disk.OS{}, s.store.LogDirs()) {
		t.Error("a new store counts as used")
	}
	checkAbove(time.Now().UnixMicro() - 1)
	const inLog = 1 << 55 // as if the clock had been far ahead
	for _, id := range []int64{inLog, math.MaxInt64} {
		_, err := teststore.Partition(t, s.store, "a-0").AppendBatch(testbatch.Sent(t, time.Now().UnixMilli(), false, id, 0, 0, 1))
		s.must(err)
	}
	s = s.kill()
	checkAbove(inLog)
	s.must(s.store.DeleteTopic("a"))
	s = s.kill()
	if checkAbove(last); !txnstate.IsUsed(disk.OS{}, s.store.LogDirs()) || txnstate.NextProducerID(disk.OS{}, s.store.LogDirs()) <= last {
		t.Error("the file doesn't cover the last ID")
	}
	// Later releases must read this text, too.
	s.must(os.WriteFile(filepath.Join(s.dir, "klogfs-producers.json"), []byte(`{"nextProducerId":1000000000000000000,"boot":""}`+"\n"), 0o644))
	s = s.kill()
	checkAbove(1e18 - 1)
}
