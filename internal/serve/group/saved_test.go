package group

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/group/journal"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

// restartable is a coordinator with a journal, and its consumers.
type restartable struct {
	*Coordinator
	t         *testing.T
	store     *logstore.Store
	consumers []*consumer
}

// runSaved runs a test with a false clock, on a store with the topic t.
func runSaved(t *testing.T, test func(t *testing.T, r *restartable)) {
	fixture.Synctest(t, func(t *testing.T) {
		opts := teststore.WithoutTimers(logstore.Options{Config: config.Server{config.OffsetsPartitions: "1"}})
		r := &restartable{t: t, store: teststore.Open(t, t.TempDir(), opts)}
		teststore.NewTopic(t, r.store, "t", nil)
		r.start()
		defer func() { r.journal.Close() }()
		test(t, r)
	})
}

func (r *restartable) start() {
	log := slog.New(slog.DiscardHandler)
	r.Coordinator = New(log, journal.New(r.store, log), config.Server{}, nil)
	for _, m := range r.consumers {
		m.c = r.Coordinator
		m.client.Holder = r.NewHolder()
	}
}

// restart gives the consumers a coordinator that knows only what the store has.
func (r *restartable) restart() {
	r.journal.Close()
	r.start()
}

func (r *restartable) consumer(instance *string) *consumer {
	m := &consumer{t: r.t, c: r.Coordinator, client: Client{Holder: r.NewHolder()}, instance: instance, protocols: []string{"range"}}
	r.consumers = append(r.consumers, m)
	return m
}

func TestStableGroupGoesOn(t *testing.T) {
	runSaved(t, func(t *testing.T, r *restartable) {
		a, b := pair(r.consumer(nil), r.consumer(nil))
		r.restart()
		for _, m := range []*consumer{a, b} {
			m.heartbeat(nil)
			m.commit(nil)
			inTransaction := &kmsg.TxnOffsetCommitRequest{Group: "g", MemberID: m.last.MemberID, Generation: m.last.Generation}
			m.check(r.CommitInTransaction(inTransaction, func() {}), nil)
			if got := <-m.sync(); string(got.MemberAssignment) != m.last.MemberID {
				t.Errorf("%s got %+v", m.last.MemberID, got)
			}
		}
	})
}

func TestLoadedMemberTimesOut(t *testing.T) {
	runSaved(t, func(_ *testing.T, r *restartable) {
		a, b := pair(r.consumer(nil), r.consumer(nil))
		r.restart()
		b.live(session, nil)
		b.heartbeat(kerr.RebalanceInProgress)
		settle(3, b.join())
		a.heartbeat(kerr.UnknownMemberID)
	})
}

func TestReplacedMemberStaysFenced(t *testing.T) {
	runSaved(t, func(_ *testing.T, r *restartable) {
		a, b := pair(r.consumer(new("a")), r.consumer(new("b")))
		r.restart()
		next := r.consumer(b.instance)
		next.last = *<-next.join().joining
		r.restart()
		b.commit(kerr.FencedInstanceID)
		next.commit(nil)
		a.heartbeat(nil)
	})
}

// TestRestartWhileMembersJoin checks that the rebalance goes on without those that have left, and that the others can commit.
func TestRestartWhileMembersJoin(t *testing.T) {
	runSaved(t, func(_ *testing.T, r *restartable) {
		a, b := pair(r.consumer(nil), r.consumer(nil))
		c := r.consumer(nil)
		settle(3, c.join(), b.join(), a.join())
		for _, m := range []*consumer{a, c} {
			m.check(r.Leave("g", m.last.MemberID, nil), nil)
		}
		r.restart()
		a.commit(kerr.UnknownMemberID)
		c.commit(kerr.UnknownMemberID)
		b.heartbeat(kerr.RebalanceInProgress)
		b.commit(nil)
		outdated := *b
		settle(5, b.join())
		outdated.last.Generation = 4
		outdated.commit(kerr.IllegalGeneration)
	})
}

// TestRestartBeforeAssignment checks that nobody gets the last generation's assignment for the next one.
func TestRestartBeforeAssignment(t *testing.T) {
	runSaved(t, func(_ *testing.T, r *restartable) {
		a, b := pair(r.consumer(nil), r.consumer(nil))
		a.join()
		b.last = *<-b.join().joining
		r.restart()
		b.check((<-b.sync()).ErrorCode, kerr.RebalanceInProgress)
		a.heartbeat(kerr.RebalanceInProgress) // its answer was lost
		settle(4, b.join(), a.join())
	})
}

func TestGenerationOfEmptyGroupGoesOn(t *testing.T) {
	runSaved(t, func(t *testing.T, r *restartable) {
		a := r.consumer(nil)
		settle(1, a.join())
		teststore.Commit(t, r.store, "g", "t-0", 0)
		a.check(r.Leave("g", a.last.MemberID, nil), nil)
		r.restart()
		a.heartbeat(kerr.UnknownMemberID)
		settle(3, r.consumer(nil).join())
	})
}

// TestLargeGroupLeaves checks that what is written grows with the number of members, and not with its square.
func TestLargeGroupLeaves(t *testing.T) {
	runSaved(t, func(t *testing.T, r *restartable) {
		const members = 2000
		first := r.consumer(new("first"))
		settle(1, first.join())
		for i := range members {
			r.consumer(new(fmt.Sprint(i))).join()
		}
		first.join()
		settle(2, r.consumers...)
		log := teststore.Partition(t, r.store, "__consumer_offsets-0")
		before := log.Status().Bytes
		for _, m := range r.consumers {
			m.check(r.Leave("g", m.last.MemberID, m.instance), nil)
		}
		if written := log.Status().Bytes - before; written > 40*before {
			t.Errorf("the group has %d bytes, and its end has written %d", before, written)
		}
		r.restart()
		if left := r.List(); len(left) > 0 {
			t.Errorf("left: %v", left)
		}
	})
}

// TestClosedConnectionsMakeRoom fills the room through connections that then end.
func TestClosedConnectionsMakeRoom(t *testing.T) {
	run(t, func(t *testing.T, newConsumer func(...string) *consumer) {
		honest := newConsumer()
		settle(1, honest.join())
		large := make([]byte, mostBytes/9)
		for i := range 12 {
			m := newConsumer()
			req := m.request()
			req.Version = 3
			req.Protocols[0].Metadata = large
			for n, want := range []error{nil, kerr.GroupMaxSizeReached} {
				req.Group = fmt.Sprint(i, "-", n)
				m.check((<-m.c.Join(m.client, req)).ErrorCode, want)
			}
			m.client.Holder.Close()
		}
		synctest.Wait()
		honest.heartbeat(nil)
		if groups := honest.c.ListLoaded(); len(groups) != 1+8 {
			t.Errorf("%d groups are left", len(groups))
		}
	})
}

func TestInvitations(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		var v invitations
		for i := range 3 * mostInvitations {
			v.add("g", fmt.Sprint(i), session)
		}
		if kept := len(v.newer) + len(v.older); kept > 2*mostInvitations {
			t.Errorf("%d are kept", kept)
		}
		id := fmt.Sprint(mostInvitations)
		if v.take("other", id) || !v.take("g", id) || v.take("g", id) {
			t.Error("an invitation must be valid once, for its group")
		}
		time.Sleep(session)
		if v.take("g", fmt.Sprint(2*mostInvitations)) {
			t.Error("an invitation must end")
		}
	})
}

// TestTwoRestartsInOneRebalance checks that a member can still commit for the partitions that it gives up.
func TestTwoRestartsInOneRebalance(t *testing.T) {
	runSaved(t, func(_ *testing.T, r *restartable) {
		a, b := pair(r.consumer(nil), r.consumer(nil))
		c := r.consumer(nil)
		settle(3, c.join(), b.join(), a.join())
		for _, m := range []*consumer{a, c} {
			m.check(r.Leave("g", m.last.MemberID, nil), nil)
			r.restart()
			b.commit(nil)
		}
	})
}

// TestRebalanceThatNobodyJoins checks that no timer repeats: its time may be a millisecond.
func TestRebalanceThatNobodyJoins(t *testing.T) {
	run(t, func(t *testing.T, newConsumer func(...string) *consumer) {
		a, b := newConsumer(), newConsumer()
		a.instance = new("a")
		pair(a, b)
		b.check(b.c.Leave("g", b.last.MemberID, nil), nil)
		a.live(rebalanceTime+time.Second, kerr.RebalanceInProgress)
		a.c.with("g", func(g *group) {
			if g.deadline != nil {
				t.Error("a timer runs")
			}
		})
		late := newConsumer().join()
		a.live(rebalanceTime, kerr.RebalanceInProgress)
		if got := <-late.joining; got.ErrorCode != 0 || len(got.Members) != 2 {
			t.Errorf("got %+v", got)
		}
	})
}
