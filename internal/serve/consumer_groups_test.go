package serve

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
)

// beat sends a heartbeat of the member m of group g, which subscribes to the topic t.
func (w wire) beat(epoch int32) *kmsg.ConsumerGroupHeartbeatResponse {
	w.tb.Helper()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version = 1
	req.Group = "g"
	req.MemberID = "m"
	req.MemberEpoch = epoch
	if epoch == 0 {
		req.RebalanceTimeoutMillis = 60_000
		req.SubscribedTopicNames = []string{"t"}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	return ask[*kmsg.ConsumerGroupHeartbeatResponse](w, req)
}

func (w wire) commitAs(member string, epoch int32) int16 {
	w.tb.Helper()
	topics := []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}}}}
	req := &kmsg.OffsetCommitRequest{Version: 9, Group: "g", MemberID: member, Generation: epoch, Topics: topics}
	return ask[*kmsg.OffsetCommitResponse](w, req).Topics[0].Partitions[0].ErrorCode
}

// checkGroup checks what the three requests that describe groups say of the group g.
func (w wire) checkGroup(want string) {
	w.tb.Helper()
	got := ""
	for _, g := range ask[*kmsg.ListGroupsResponse](w, &kmsg.ListGroupsRequest{Version: 5}).Groups {
		got += g.GroupType + " " + g.GroupState
	}
	classic := ask[*kmsg.DescribeGroupsResponse](w, &kmsg.DescribeGroupsRequest{Version: 6, Groups: []string{"g"}}).Groups[0]
	if classic.ErrorCode != kerr.GroupIDNotFound.Code {
		got += fmt.Sprintf(", %d classic members", len(classic.Members))
	}
	modern := ask[*kmsg.ConsumerGroupDescribeResponse](w, &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{"g"}}).Groups[0]
	if modern.ErrorCode != kerr.GroupIDNotFound.Code {
		got += fmt.Sprintf(", %d members at epoch %d", len(modern.Members), modern.Epoch)
	}
	if got != want {
		w.tb.Errorf("the group is %q, want %q", got, want)
	}
}

func TestConsumerGroupOnAStore(t *testing.T) {
	s := startStore(t, Options{AllowDelete: true}, "group.consumer.heartbeat.interval.ms=700")
	s.createTopic("t", 3)
	w := s.dial()
	first := w.beat(0)
	if first.MemberEpoch != 2 || len(first.Assignment.Topics[0].Partitions) != 3 {
		t.Fatalf("the first answer is %+v", first)
	}
	s = s.restart()
	w = s.dial()
	if again := w.beat(2); again.ErrorCode != 0 || again.MemberEpoch != 2 || again.Assignment != nil || again.HeartbeatIntervalMillis != 700 {
		t.Fatalf("after a restart, the answer is %+v", again)
	}
	checkCode(t, "a commit", w.commitAs("m", 2), nil)
	checkCode(t, "a stranger's commit", w.commitAs("", -1), kerr.UnknownMemberID)
	w.checkGroup("consumer Stable, 1 members at epoch 2")
	if got := fmt.Sprint(s.Status().Groups); got != "[{g Stable 2 1}]" {
		t.Errorf("the status has %s", got)
	}
	if err := s.WithoutMembers("g", nil); !errors.Is(err, source.ErrActiveGroup) {
		t.Errorf("a mount may change the offsets: %v", err)
	}
	subscribed := ask[*kmsg.OffsetDeleteResponse](w, offsetDelete("g", "t")).Topics[0].Partitions[0]
	checkCode(t, "OffsetDelete", subscribed.ErrorCode, kerr.GroupSubscribedToTopic)

	leave := &kmsg.LeaveGroupRequest{Version: 5, Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}}
	checkCode(t, "LeaveGroup", ask[*kmsg.LeaveGroupResponse](w, leave).Members[0].ErrorCode, nil)
	s = s.restart()
	w = s.dial()
	checkCode(t, "the removed member", w.beat(2).ErrorCode, kerr.UnknownMemberID)
	w.checkGroup("consumer Empty, 0 members at epoch 3")
	checkCode(t, "DeleteGroups", ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}).Groups[0].ErrorCode, nil)
	s.restart().dial().checkGroup("")
}

func TestEmptyGroupChangesItsProtocol(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	w := s.dial()
	join := &kmsg.JoinGroupRequest{
		Version: 1, Group: "g", SessionTimeoutMillis: 600_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
	}
	checkCode(t, "a commit", w.commitAs("m", w.beat(0).MemberEpoch), nil)
	checkCode(t, "a classic member", ask[*kmsg.JoinGroupResponse](w, join).ErrorCode, kerr.InconsistentGroupProtocol)
	s.awaitLog("stop the members with group.protocol=consumer")
	checkCode(t, "leaving", w.beat(-1).ErrorCode, nil)

	classic := ask[*kmsg.JoinGroupResponse](w, join)
	ask[*kmsg.SyncGroupResponse](w, &kmsg.SyncGroupRequest{Group: "g", MemberID: classic.MemberID, Generation: classic.Generation})
	s = s.restart()
	w = s.dial()
	w.checkGroup("classic Stable, 1 classic members")
	checkCode(t, "a new member", w.beat(0).ErrorCode, kerr.GroupIDNotFound)
	s.awaitLog("has members with group.protocol=classic")
	ask[*kmsg.LeaveGroupResponse](w, &kmsg.LeaveGroupRequest{Group: "g", MemberID: classic.MemberID})
	w.checkGroup("classic Empty, 0 classic members")

	checkCode(t, "a new member", w.beat(0).ErrorCode, nil)
	s = s.restart()
	s.dial().checkGroup("consumer Stable, 1 members at epoch 2")
	if commits, err := s.source.Group("g"); len(commits) != 1 {
		t.Errorf("the commits are %v, %v", commits, err)
	}
}

func TestConsumerGroupOnADeadDisk(t *testing.T) {
	store := startStore(t, Options{})
	store.createTopic("t", 1)
	teststore.Produce(t, store.partition("t-0"), "a", "b")
	epoch := store.dial().beat(0).MemberEpoch
	store.close()

	s := start(t, Options{}, store.source.Info().LogDirs...)
	checkCode(t, "a member from before", s.dial().beat(epoch).ErrorCode, kerr.UnknownMemberID)
	client := s.client(kgo.ConsumerGroup("g"), kgo.ConsumeRegex(), kgo.ConsumeTopics("^t$"), kgo.ServerSideBalancer())
	if err := client.CommitRecords(t.Context(), consume(t, client, 2)...); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool { return s.Status().Groups[0].State == "Stable" })
	s.dial().checkGroup("consumer Stable, 1 members at epoch 2")
}
