package promises

import (
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// writeGroups lets a program serve a store to members of both protocols, and packs it for each ending.
func writeGroups(t *testing.T, old program) {
	t.Helper()
	for ending, signal := range endings {
		dir := t.TempDir()
		s := old.serve(t, dir, "--create -c offsets.topic.num.partitions=2 -c transaction.state.log.num.partitions=2 "+
			"-c log.index.size.max.bytes=4096 "+groupsSource)
		_, err := s.admin.CreateTopic(t.Context(), 4, 1, nil, "jobs")
		check(t, err)
		for sequence := range int32(6) { // a store moves commits back to the end of their partition
			s.mustSend(producer{ID: 1}, "jobs", sequence, "job")
		}
		all := members{Classic: fillClassic(s, "classic")}
		all.Consumers = fillConsumers(s)
		fillEmpty(s)
		all.Producer = fillOpenTransaction(s)
		s.end(signal)

		fixture.MkdirAll(t, filepath.Join(dir, "want"))
		fixture.WriteFile(t, filepath.Join(dir, membersFile), []byte(jsonLine(t, all)))
		replaceBoot(t, dir, thisBoot(t, dir), otherBoot)
		groupsFormat.pack(t, ending, dir, "data", "want")
	}
}

// fillClassic gives a classic group a static member, which has all of jobs, and commits offset 3.
func fillClassic(s *server, group string) member {
	s.t.Helper()
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"jobs"}}
	join := &kmsg.JoinGroupRequest{
		Group: group, InstanceID: new("static"), SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}
	joined, err := join.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(joined.ErrorCode))
	m := member{Group: group, ID: joined.MemberID, InstanceID: join.InstanceID, Epoch: joined.Generation}
	s.syncGroup(m, kmsg.SyncGroupRequestGroupAssignment{MemberID: m.ID, MemberAssignment: allJobs()})
	check(s.t, s.commitAs(m, 3))
	return m
}

// fillConsumers gives a group of KIP-848 two members with two partitions each, and commits offset 5.
func fillConsumers(s *server) []member {
	s.t.Helper()
	all := []member{{Group: "consumer", ID: "named", InstanceID: new("static")}, {Group: "consumer", ID: "matching"}}
	s.heartbeat(&all[0], kmsg.ConsumerGroupHeartbeatRequest{SubscribedTopicNames: []string{"jobs"}, ServerAssignor: new("range")})
	s.heartbeat(&all[1], kmsg.ConsumerGroupHeartbeatRequest{SubscribedTopicRegex: new("job.*")})
	s.awaitShares(all, 2)
	check(s.t, s.commitAs(all[0], 5))
	return all
}

// fillOpenTransaction leaves a committed and an open transaction of the protocol in which each has its own epoch.
func fillOpenTransaction(s *server) producer {
	s.t.Helper()
	_, err := s.admin.CreateTopic(s.t.Context(), 1, 1, nil, "results")
	check(s.t, err)
	s.useNewerClient()
	p := s.newProducer(new("worker"))
	s.mustSend(p, "results", 0, "committed")
	check(s.t, s.endTransaction(p, batch.ControlCommit))
	p.Epoch++
	s.mustSend(p, "results", 0, "open")
	return p
}

// fillEmpty leaves an empty group that has changed from the classic protocol to that of KIP-848, with offset 3.
func fillEmpty(s *server) {
	s.t.Helper()
	first := fillClassic(s, "empty")
	leave := &kmsg.LeaveGroupRequest{Group: first.Group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: first.ID}}}
	left, err := leave.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(left.Members[0].ErrorCode))
	second := member{Group: first.Group, ID: "second"}
	s.heartbeat(&second, kmsg.ConsumerGroupHeartbeatRequest{SubscribedTopicNames: []string{"jobs"}})
	second.Epoch = -1
	s.heartbeat(&second, kmsg.ConsumerGroupHeartbeatRequest{})
}
