package promises

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"klogfs/batch"
)

// groupsSource is like storeSource, for the archives with members.
const groupsSource = "-c log.retention.ms=-1 -c log.cleaner.enable=false -c group.consumer.session.timeout.ms=600000 data"

// membersFile is the file in such an archive that has its members.
const membersFile = "want/members.json"

// members has the members that were in the groups of an archive when its server ended.
type members struct {
	Classic   member
	Consumers []member
	// Producer has an open transaction.
	Producer producer
}

// member is what a client knows. Epoch is the generation in a classic group.
type member struct {
	Group, ID  string
	InstanceID *string
	Epoch      int32
	Owned      []kmsg.ConsumerGroupHeartbeatRequestTopic
}

// TestMembersGoOn lets members of both protocols go on with the stores in which earlier commits have saved them.
func TestMembersGoOn(t *testing.T) {
	if *writer != "" {
		writeGroups(t, program(*writer))
	}
	groupsFormat.forEach(t, func(t *testing.T, dir string) {
		current.run(t, dir, "klogfs check data")
		var all members
		check(t, readJSON(filepath.Join(dir, membersFile), &all))
		setWriteTime(t, dir, time.Now())
		replaceBoot(t, dir, otherBoot, thisBoot(t, dir))
		s := current.serve(t, dir, groupsSource)
		for group, offset := range map[string]string{"classic": "3", "consumer": "5", "empty": "3"} {
			checkEqual(t, "the commits of "+group, s.awaitCommits(group), commits{"jobs-0": offset})
		}
		listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(t.Context(), s.newerClient())
		check(t, err)
		groups := map[string]string{}
		for _, g := range listed.Groups {
			groups[g.Group] = g.GroupType + " " + g.GroupState
		}
		checkEqual(t, "the groups", groups, map[string]string{"classic": "classic Stable", "consumer": "consumer Stable", "empty": "consumer Empty"})

		checkEqual(t, "the classic assignment", s.syncGroup(all.Classic), allJobs())
		check(t, s.commitAs(all.Classic, 4))
		checkConsumersGoOn(s, all.Consumers)
		checkTransactionGoesOn(s, all.Producer)
		s.stop()
		got := current.run(t, dir, "klogfs cat --isolation read_committed data results")
		checkEqual(t, "the results", got, "committed 0\nopen 0\nopen 1\nnext 0\n")
	})
}

func checkTransactionGoesOn(s *server, p producer) {
	s.t.Helper()
	s.useNewerClient()
	s.mustSend(p, "results", 1, "open")
	check(s.t, s.endTransaction(p, batch.ControlCommit))
	p.Epoch++
	s.mustSend(p, "results", 0, "next")
	check(s.t, s.endTransaction(p, batch.ControlCommit))
}

// useNewerClient makes the later requests those of newerClient.
func (s *server) useNewerClient() { s.broker = s.newerClient().SeedBrokers()[0] }

func checkConsumersGoOn(s *server, all []member) {
	s.t.Helper()
	for i := range all {
		before := all[i]
		s.heartbeat(&all[i], kmsg.ConsumerGroupHeartbeatRequest{})
		checkEqual(s.t, "the epoch of "+before.ID, all[i].Epoch, before.Epoch)
		checkEqual(s.t, "the partitions of "+before.ID, all[i].partitions(), before.partitions())
	}
	check(s.t, s.commitAs(all[0], 6))
	described, err := kadm.NewClient(s.newerClient()).DescribeConsumerGroups(s.t.Context(), "consumer")
	check(s.t, err)
	checkEqual(s.t, "the assignor", described["consumer"].AssignorName, "range")

	// The subscriptions are known, too: both members get new partitions.
	_, err = s.admin.UpdatePartitions(s.t.Context(), 6, "jobs")
	check(s.t, err)
	s.awaitShares(all, 3)
}

func (m member) partitions() (numbers []int32) {
	for _, topic := range m.Owned {
		numbers = append(numbers, topic.Partitions...)
	}
	slices.Sort(numbers)
	return numbers
}

func allJobs() []byte {
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "jobs", Partitions: []int32{0, 1, 2, 3}}}}
	return assignment.AppendTo(nil)
}

// newerClient is like client, with the requests of KIP-848.
func (s *server) newerClient() *kgo.Client {
	s.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.address), kgo.MaxVersions(kversion.V4_0_0()))
	check(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// syncGroup returns the assignment of a member of a classic group.
func (s *server) syncGroup(m member, assignments ...kmsg.SyncGroupRequestGroupAssignment) []byte {
	s.t.Helper()
	req := &kmsg.SyncGroupRequest{
		Group: m.Group, MemberID: m.ID, InstanceID: m.InstanceID, Generation: m.Epoch,
		ProtocolType: new("consumer"), Protocol: new("range"), GroupAssignment: assignments,
	}
	resp, err := req.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(resp.ErrorCode))
	return resp.MemberAssignment
}

// heartbeat completes and sends a heartbeat of KIP-848. The member takes the epoch and the partitions of the answer.
func (s *server) heartbeat(m *member, req kmsg.ConsumerGroupHeartbeatRequest) {
	s.t.Helper()
	req.Group = m.Group
	req.MemberID = m.ID
	req.InstanceID = m.InstanceID
	req.MemberEpoch = m.Epoch
	req.RebalanceTimeoutMillis = 600_000
	req.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, m.Owned...)
	resp, err := req.RequestWith(s.t.Context(), s.newerClient())
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(resp.ErrorCode))
	m.Epoch = resp.MemberEpoch
	if resp.Assignment == nil {
		return
	}
	m.Owned = nil
	for _, topic := range resp.Assignment.Topics {
		m.Owned = append(m.Owned, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: topic.TopicID, Partitions: topic.Partitions})
	}
}

// awaitShares sends heartbeats until each member has a number of partitions, and all have the same epoch.
func (s *server) awaitShares(all []member, partitions int) {
	s.t.Helper()
	s.until(func() error {
		for i := range all {
			s.heartbeat(&all[i], kmsg.ConsumerGroupHeartbeatRequest{})
		}
		if slices.ContainsFunc(all, func(m member) bool { return len(m.partitions()) != partitions || m.Epoch != all[0].Epoch }) {
			return fmt.Errorf("the members are %+v", all)
		}
		return nil
	})
}

// commitAs commits an offset of jobs-0.
func (s *server) commitAs(m member, offset int64) error {
	s.t.Helper()
	req := &kmsg.OffsetCommitRequest{Group: m.Group, MemberID: m.ID, InstanceID: m.InstanceID, Generation: m.Epoch}
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "jobs", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}
	resp, err := req.RequestWith(s.t.Context(), s.newerClient())
	check(s.t, err)
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
