package consumer

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// pair returns two members that have two partitions of t each. The first has 0 and 1.
func (w *world) pair() (a, b *client) {
	w.t.Helper()
	a = w.client("a", "t").beat(4)
	b = w.client("b", "t").beat(0)
	a.beat(2).revoke().beat(2)
	return a, b.beat(2)
}

func TestRevokeBeforeAssign(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		a := w.client("a", "t").beat(4)
		b := w.client("b", "t").beat(0)
		a.beat(2).beat(2)
		if resp := b.try(); len(b.told) > 0 || a.epoch != 2 || b.epoch != 3 || resp.HeartbeatIntervalMillis != 100 {
			t.Fatalf("epochs %d and %d, and %+v", a.epoch, b.epoch, resp)
		}
		if w.g.State() != "Reconciling" {
			t.Fatal(w.g.State())
		}
		a.revoke().beat(2)
		b.beat(2)
		written := w.written
		w.pass(time.Second)
		if resp := a.try(); resp.HeartbeatIntervalMillis != 1000 {
			t.Fatalf("a second after a join: %+v", resp)
		}
		w.pass(interval)
		if resp := a.try(); resp.Assignment != nil || resp.HeartbeatIntervalMillis != 5000 || resp.MemberEpoch != 3 || w.written != written {
			t.Fatalf("a steady heartbeat has written %d records, and got %+v", w.written-written, resp)
		}
		w.check(a.leave(leaving), nil)
		b.beat(4)
	})
}

func TestTimeouts(t *testing.T) {
	run(t, func(_ *testing.T, w *world) {
		a, b := w.pair()
		w.pass(session - time.Second)
		b.beat(2)
		w.pass(time.Second)
		b.beat(4)
		w.check(a.try().ErrorCode, kerr.UnknownMemberID)

		b.rebalanceTimeout = 10 * time.Second
		b.full = true
		a.beat(0)
		b.beat(2)
		w.pass(9 * time.Second)
		b.beat(2) // heartbeats don't help
		a.beat(0)
		w.pass(time.Second)
		a.beat(4)
		w.check(b.try().ErrorCode, kerr.UnknownMemberID)
	})
}

func TestLostAnswersAndFencing(t *testing.T) {
	run(t, func(_ *testing.T, w *world) {
		a, b := w.pair()
		w.check(b.leave(leaving), nil)
		a.miss()
		w.client("c", "other").beat(0)
		a.miss() // it is now two epochs behind
		a.beat(4)

		old := a.request()
		old.MemberEpoch = 3
		old.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{Partitions: []int32{9}}}
		w.check(w.send(old).ErrorCode, kerr.FencedMemberEpoch)
		for _, wrong := range []int32{2, a.epoch + 1} {
			a.epoch = wrong
			w.check(a.try().ErrorCode, kerr.FencedMemberEpoch)
			a.beat(4)
		}
	})
}

func TestStaticMembers(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		static := func(id string) *client {
			c := w.client(id, "t")
			c.instance = "one"
			return c
		}
		first := static("first").beat(4)
		other := w.client("other", "t").beat(0)
		first.beat(2).revoke().beat(2)
		had := maps.Clone(first.told)
		epoch := first.epoch
		second := static("second")
		w.check(second.try().ErrorCode, kerr.UnreleasedInstanceID)
		w.check(first.leave(away), nil)
		w.restart()
		other.beat(2)
		second.beat(2)
		if !maps.Equal(second.told, had) || second.epoch != epoch {
			t.Fatalf("it has %v at epoch %d, want %v at %d", second.told, second.epoch, had, epoch)
		}
		first.epoch = epoch
		w.check(first.try().ErrorCode, kerr.FencedInstanceID)
		w.check(first.commit(epoch, 0), kerr.UnknownMemberID)

		w.check(w.g.Remove("first", new("one")), kerr.FencedInstanceID)
		w.check(w.g.Remove("", new("two")), kerr.UnknownMemberID)
		w.check(w.g.Remove("", new("one")), nil)
		other.beat(4)
	})
}

func TestCommits(t *testing.T) {
	run(t, func(_ *testing.T, w *world) {
		a := w.client("a", "t").beat(4)
		b := w.client("b", "t").beat(0)
		a.beat(2)
		w.check(a.commit(2, 3), nil) // while it gives that up
		a.revoke().beat(2)
		b.beat(2)
		w.restart()
		w.check(a.commit(2, 0), nil)
		w.check(a.commit(2, 3), kerr.StaleMemberEpoch)
		w.check(b.commit(2, 3), kerr.StaleMemberEpoch)
		w.check(b.commit(3, 3), nil)
		w.check(b.commit(4, 3), kerr.StaleMemberEpoch)
		w.check(w.client("").commit(-1, 0), kerr.UnknownMemberID)
		w.check(w.g.CheckCommit(&kmsg.OffsetCommitRequest{Version: 8, MemberID: "a", Generation: 3}), kerr.UnsupportedVersion)

		topics := []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 3}}}}
		for version, want := range map[int16]error{3: kerr.IllegalGeneration, 6: kerr.StaleMemberEpoch} {
			req := &kmsg.TxnOffsetCommitRequest{Version: version, MemberID: "a", Generation: 2, Topics: topics}
			w.check(w.g.CheckTransactionalCommit(req), want)
		}
		w.check(w.g.CheckTransactionalCommit(&kmsg.TxnOffsetCommitRequest{Generation: -1, Topics: topics}), nil)

		w.check(w.g.CheckFetch("a", 3), nil)
		w.check(w.g.CheckFetch("a", 2), kerr.StaleMemberEpoch)
		w.check(w.g.CheckFetch("c", 3), kerr.UnknownMemberID)
	})
}

func TestRestart(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		a, b := w.pair()
		b.pattern = "t|u"
		b.full = true
		b.beat(2)
		a.beat(2)
		before := w.g.Describe()
		written := w.written
		w.restart()
		a.beat(2)
		b.beat(2)
		if after := w.g.Describe(); !reflect.DeepEqual(before, after) || w.written != written {
			t.Fatalf("%d records were written, and\n%+v is now\n%+v", w.written-written, before, after)
		}
		w.setTopic("u", 1)
		w.restart()
		b.beat(3)
	})
}

func TestPatterns(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		for _, name := range []string{"a.b", "ab", "abc", "cab"} {
			w.setTopic(name, 1)
		}
		c := w.client("c")
		matches := map[string]string{"ab": "ab", "a|ab|t": "ab t", "(?i)A.*": "a.b ab abc", `\Qa.b`: "a.b", `\w{3,249}`: "abc cab"}
		for pattern, want := range matches {
			c.pattern = pattern
			c.full = true
			w.check(c.try().ErrorCode, nil)
			if got := strings.Join(slices.Sorted(maps.Keys(w.g.Topics())), " "); got != want {
				t.Errorf("%s matches %s, want %s", pattern, got, want)
			}
		}
		written := w.written
		for _, pattern := range []string{"(", "a)(b", "(?=a)", `(a)\1`, strings.Repeat("(.*){1000}", 3), strings.Repeat(`\pL`, 100)} {
			c.pattern = pattern
			c.full = true
			w.check(c.try().ErrorCode, kerr.InvalidRegularExpression)
		}
		if w.written != written {
			t.Error("a refused heartbeat has changed the group")
		}
	})
}

func TestInvalidHeartbeats(t *testing.T) {
	type request = kmsg.ConsumerGroupHeartbeatRequest
	run(t, func(t *testing.T, w *world) {
		for _, spoil := range []func(*request){
			func(r *request) { r.Group = "" },
			func(r *request) { r.MemberID = "" },
			func(r *request) { r.MemberID = strings.Repeat("x", 1<<15) },
			func(r *request) { r.InstanceID = new("") },
			func(r *request) { r.MemberEpoch = away },
			func(r *request) { r.MemberEpoch = -3 },
			func(r *request) { r.RebalanceTimeoutMillis = unchanged },
			func(r *request) { r.Topics = nil },
		} {
			req := w.client("a", "t").request()
			spoil(req)
			w.check(w.send(req).ErrorCode, kerr.InvalidRequest)
		}
		c := w.client("a", "t")
		c.assignor = "sticky"
		w.check(c.try().ErrorCode, kerr.UnsupportedAssignor)
		if w.written > 0 {
			t.Error("a refused heartbeat has changed the group")
		}
		old := w.client("", "t").request()
		old.Version = 0
		if resp := w.send(old); text(resp.MemberID) == "" || resp.Assignment == nil {
			t.Errorf("version 0 has got %+v", resp)
		}
	})
}

func TestMostMembersChooseTheAssignor(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		for i, step := range [][2]string{{"", "uniform"}, {"range", "range"}, {"uniform", "uniform"}, {"range", "range"}} {
			c := w.client(fmt.Sprint(i))
			c.assignor = step[0]
			if got := c.beat(0).g.Describe().AssignorName; got != step[1] {
				t.Errorf("with %d members, the assignor is %s", i+1, got)
			}
		}
	})
}

func TestMemoryIsLimited(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		a := w.client("a", "t").beat(4)
		greedy := w.client("greedy")
		for i := range 400 {
			greedy.topics = append(greedy.topics, fmt.Sprint(i, strings.Repeat("x", 30_000)))
		}
		w.check(greedy.try().ErrorCode, kerr.GroupMaxSizeReached)
		if a.beat(4).epoch != 2 {
			t.Error("the refused member has caused a rebalance")
		}
		const members, topics = 10, 10
		for i := range members {
			w.client(fmt.Sprint(i), greedy.topics[:topics]...).beat(0)
		}
		if used := w.g.Room.Used(); used < members*topics*30_000 {
			t.Errorf("members with the same long names take only %d bytes", used)
		}
	})
}

// With the range assignor, each new member shifts the targets of all others.
func TestManyMembersShareAssignments(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		const members = 1000
		w.setTopic("t", 2*members)
		clients := make([]*client, members)
		for i := range clients {
			clients[i] = w.client(fmt.Sprint(members-i), "t")
			clients[i].assignor = "range"
			w.check(clients[i].try().ErrorCode, nil)
			w.pass(time.Millisecond)
		}
		for range 4 {
			w.pass(time.Second)
			for _, c := range clients {
				c.revoke().try()
			}
		}
		for _, c := range clients {
			c.beat(2)
		}
		if w.written > 20*members {
			t.Errorf("%d records for %d members", w.written, members)
		}
	})
}
