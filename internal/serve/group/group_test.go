package group

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/config"
)

func TestMain(m *testing.M) { fixture.Main(m) }

const session, rebalanceTime = 10 * time.Second, time.Minute

// consumer is a member of group g, as a client sees it.
type consumer struct {
	t      *testing.T
	c      *Coordinator
	client Client
	// instance is nil unless the member is static.
	instance  *string
	protocols []string
	last      kmsg.JoinGroupResponse
	joining   <-chan *kmsg.JoinGroupResponse
}

// run runs a test with a false clock. At its end, all members time out, and nothing may be left.
func run(t *testing.T, test func(t *testing.T, newConsumer func(protocols ...string) *consumer)) {
	fixture.Synctest(t, func(t *testing.T) {
		c := New(slog.New(slog.DiscardHandler), nil, config.Server{}, nil)
		test(t, func(protocols ...string) *consumer {
			return &consumer{t: t, c: c, client: Client{Holder: c.NewHolder()}, protocols: append(protocols, "range")}
		})
		time.Sleep(time.Hour)
		synctest.Wait()
		if len(c.groups) > 0 || c.room.Used() != 0 {
			t.Errorf("%d groups with %d bytes are left", len(c.groups), c.room.Used())
		}
	})
}

func (m *consumer) check(code int16, want error) {
	m.t.Helper()
	if err := kerr.ErrorForCode(code); !errors.Is(err, want) {
		m.t.Fatalf("got %v, want %v", err, want)
	}
}

func (m *consumer) request() *kmsg.JoinGroupRequest {
	req := &kmsg.JoinGroupRequest{
		Version: 9, Group: "g", MemberID: m.last.MemberID, InstanceID: m.instance, ProtocolType: "consumer",
		SessionTimeoutMillis: int32(session.Milliseconds()), RebalanceTimeoutMillis: int32(rebalanceTime.Milliseconds()),
	}
	for _, name := range m.protocols {
		req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: name})
	}
	return req
}

// join sends JoinGroup, without waiting for the rebalance.
func (m *consumer) join() *consumer {
	m.t.Helper()
	if m.last.MemberID == "" && m.instance == nil {
		m.last = *<-m.c.Join(Client{}, m.request())
		m.check(m.last.ErrorCode, kerr.MemberIDRequired)
	}
	m.joining = m.c.Join(m.client, m.request())
	return m
}

func (m *consumer) sync() <-chan *kmsg.SyncGroupResponse {
	req := &kmsg.SyncGroupRequest{Group: "g", MemberID: m.last.MemberID, InstanceID: m.instance, Generation: m.last.Generation}
	for _, other := range m.last.Members {
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: other.MemberID, MemberAssignment: []byte(other.MemberID)})
	}
	return m.c.Sync(req)
}

// settle ends a rebalance, and checks that the members are a generation in which each has its own assignment.
func settle(generation int32, members ...*consumer) {
	members[0].t.Helper()
	var answers []<-chan *kmsg.SyncGroupResponse
	for _, m := range members {
		m.last = *<-m.joining
		if m.check(m.last.ErrorCode, nil); m.last.Generation != generation || m.last.LeaderID == m.last.MemberID && len(m.last.Members) != len(members) {
			m.t.Fatalf("got %+v, want generation %d with %d members", m.last, generation, len(members))
		}
		answers = append(answers, m.sync())
	}
	for i, m := range members {
		if got := <-answers[i]; got.ErrorCode != 0 || string(got.MemberAssignment) != m.last.MemberID {
			m.t.Fatalf("%s got %+v", m.last.MemberID, got)
		}
	}
}

func (m *consumer) heartbeat(want error) {
	m.t.Helper()
	m.check(m.c.Heartbeat(m.client, &kmsg.HeartbeatRequest{Group: "g", MemberID: m.last.MemberID, InstanceID: m.instance, Generation: m.last.Generation}), want)
}

// live sends heartbeats for some time.
func (m *consumer) live(d time.Duration, want error) {
	m.t.Helper()
	for range d / time.Second {
		m.heartbeat(want)
		time.Sleep(time.Second)
	}
	synctest.Wait()
}

func (m *consumer) commit(want error) {
	m.t.Helper()
	called := false
	m.check(m.c.Commit(&kmsg.OffsetCommitRequest{Group: "g", MemberID: m.last.MemberID, InstanceID: m.instance, Generation: m.last.Generation}, func() { called = true }), want)
	if called != (want == nil) {
		m.t.Fatalf("committed: %v", called)
	}
}

// pair makes two consumers the members of generation 2.
func pair(a, b *consumer) (_, _ *consumer) {
	settle(1, a.join())
	b.join()
	a.heartbeat(kerr.RebalanceInProgress)
	a.commit(nil) // for the partitions that it gives up
	settle(2, b, a.join())
	return a, b
}

func TestMemberLeaves(t *testing.T) {
	run(t, func(_ *testing.T, newConsumer func(...string) *consumer) {
		a, b := pair(newConsumer(), newConsumer())
		a.check(a.c.Leave("g", a.last.MemberID, nil), nil)
		a.commit(kerr.UnknownMemberID)
		outdated := *b
		settle(3, b.join())
		outdated.commit(kerr.IllegalGeneration)
	})
}

func TestSilentMemberIsRemoved(t *testing.T) {
	run(t, func(_ *testing.T, newConsumer func(...string) *consumer) {
		a, b := pair(newConsumer(), newConsumer())
		b.live(session, nil)
		b.heartbeat(kerr.RebalanceInProgress)
		settle(3, b.join())
		a.heartbeat(kerr.UnknownMemberID)
	})
}

func TestMemberThatDoesntJoinIsRemoved(t *testing.T) {
	run(t, func(_ *testing.T, newConsumer func(...string) *consumer) {
		a, b := newConsumer(), newConsumer()
		settle(1, a.join())
		b.join()
		a.live(rebalanceTime, kerr.RebalanceInProgress)
		a.heartbeat(kerr.UnknownMemberID)
		settle(2, b)
	})
}

func TestLeaderThatDoesntAssignIsRemoved(t *testing.T) {
	run(t, func(_ *testing.T, newConsumer func(...string) *consumer) {
		a, b := pair(newConsumer(), newConsumer())
		a.join()
		b.join()
		a.last, b.last = *<-a.joining, *<-b.joining
		waiting := b.sync()
		b.commit(kerr.RebalanceInProgress)
		a.live(rebalanceTime, nil)
		b.check((<-waiting).ErrorCode, kerr.RebalanceInProgress)
		settle(4, b.join())
	})
}

// TestStaticMemberKeepsItsAssignment starts the leader and the other member again. Their former processes are fenced.
func TestStaticMemberKeepsItsAssignment(t *testing.T) {
	run(t, func(t *testing.T, newConsumer func(...string) *consumer) {
		a, b := newConsumer(), newConsumer()
		a.instance, b.instance = new("a"), new("b")
		pair(a, b)
		for _, old := range []*consumer{a, b} {
			m := newConsumer()
			m.instance = old.instance
			m.last = *<-m.join().joining
			if got := <-m.sync(); m.last.Generation != 2 || m.last.SkipAssignment != (old == a) || string(got.MemberAssignment) != old.last.MemberID {
				t.Fatalf("got %+v and %+v", m.last, got)
			}
			old.heartbeat(kerr.FencedInstanceID)
			old.commit(kerr.FencedInstanceID)
			m.commit(nil)
			*old = *m
		}
		a.check(a.c.Leave("g", "", b.instance), nil)
		settle(3, a.join())
	})
}

func TestProtocolThatAllHave(t *testing.T) {
	run(t, func(t *testing.T, newConsumer func(...string) *consumer) {
		a, _ := pair(newConsumer("sticky", "roundrobin"), newConsumer("roundrobin"))
		if *a.last.Protocol != "roundrobin" {
			t.Errorf("the protocol is %s", *a.last.Protocol)
		}
		for want, change := range map[error]func(*kmsg.JoinGroupRequest){
			kerr.InconsistentGroupProtocol: func(r *kmsg.JoinGroupRequest) { r.Protocols = r.Protocols[:1] },
			kerr.InvalidSessionTimeout:     func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 100 },
			kerr.InvalidGroupID:            func(r *kmsg.JoinGroupRequest) { r.Group = "" },
			kerr.InvalidRequest:            func(r *kmsg.JoinGroupRequest) { r.InstanceID = new(strings.Repeat("i", 1<<15)) },
			kerr.UnknownMemberID:           func(r *kmsg.JoinGroupRequest) { r.MemberID = "invented" },
			kerr.GroupMaxSizeReached:       func(r *kmsg.JoinGroupRequest) { r.Version, r.Protocols[1].Metadata = 3, make([]byte, mostBytes/8) },
		} {
			req := newConsumer("sticky").request()
			change(req)
			a.check((<-a.c.Join(Client{}, req)).ErrorCode, want)
		}
		a.heartbeat(nil)
	})
}

// TestCommitWithoutMembership checks that a tool can commit only while the group has no members.
func TestCommitWithoutMembership(t *testing.T) {
	run(t, func(_ *testing.T, newConsumer func(...string) *consumer) {
		tool := newConsumer()
		tool.last.Generation = -1
		tool.commit(nil)
		settle(1, newConsumer().join())
		tool.commit(kerr.UnknownMemberID)
	})
}

// TestMembersStayWhenMemoryIsFull checks that only new members are refused.
func TestMembersStayWhenMemoryIsFull(t *testing.T) {
	run(t, func(t *testing.T, newConsumer func(...string) *consumer) {
		a := newConsumer().join()
		a.last = *<-a.joining
		for range 128 {
			seat := a.c.room.NewSeat(func() { t.Error("a modest connection has lost a member") })
			seat.Restore(mostBytes / 128)
			seat.Touch(a.c.NewHolder())
			defer seat.Free()
		}
		a.check((<-a.join().joining).ErrorCode, nil)
		a.check((<-newConsumer().join().joining).ErrorCode, kerr.GroupMaxSizeReached)
	})
}
