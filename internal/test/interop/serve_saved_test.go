package interop

import (
	"cmp"
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A classicMember is a static member of a classic group, whose requests a test sends itself.
type classicMember struct {
	group, instance string
	// userData is the size of that part of its subscription, and of its assignment.
	userData int
	joined   *kmsg.JoinGroupResponse
}

// join waits for the next generation, and for its assignment.
func (m *classicMember) join(ctx context.Context, c kmsg.Requestor) error {
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"a"}, UserData: make([]byte, m.userData)}
	join := &kmsg.JoinGroupRequest{
		Group: m.group, InstanceID: &m.instance, SessionTimeoutMillis: 900_000, RebalanceTimeoutMillis: 900_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}
	joined, err := join.RequestWith(ctx, c)
	if err != nil || joined.ErrorCode != 0 {
		return fmt.Errorf("join: %+v, %w", joined, err)
	}
	m.joined = joined
	sync := &kmsg.SyncGroupRequest{
		Group: m.group, Generation: joined.Generation, MemberID: joined.MemberID, ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
	}
	assignment := kmsg.ConsumerMemberAssignment{UserData: subscription.UserData}
	sync.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}}
	synced, err := sync.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(synced.ErrorCode)
}

func (m *classicMember) heartbeat(ctx context.Context, c kmsg.Requestor, want error) error {
	req := &kmsg.HeartbeatRequest{Group: m.group, Generation: m.joined.Generation, MemberID: m.joined.MemberID, InstanceID: &m.instance}
	resp, err := req.RequestWith(ctx, c)
	if err == nil && kerr.ErrorForCode(resp.ErrorCode) != want { //nolint:errorlint // it isn't wrapped
		err = fmt.Errorf("%s: the heartbeat gets the code %d, want %v", m.group, resp.ErrorCode, want) //nolint:errorlint // it may be nil
	}
	return err
}

// leaveClassicGroups gives an endpoint classic groups in several states. It returns the check for the broker that takes over.
func leaveClassicGroups(t *testing.T, e *endpoint) (check func(*restored)) {
	t.Helper()
	ctx, client := t.Context(), e.connect()
	stable := &classicMember{group: "stable", instance: "i"}
	large := &classicMember{group: "large", instance: "i", userData: 700 << 10} // its record is over max.message.bytes
	rebalancing := &classicMember{group: "rebalancing", instance: "i"}
	emptied := &classicMember{group: "emptied", instance: "i"}
	err := cmp.Or(stable.join(ctx, client), large.join(ctx, client), rebalancing.join(ctx, client), emptied.join(ctx, client))
	if err != nil {
		t.Fatal(err)
	}
	commit := &kmsg.OffsetCommitRequest{Group: emptied.group, Generation: emptied.joined.Generation, MemberID: emptied.joined.MemberID}
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic: "a", TopicID: e.describe("a").ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}},
	}}
	leave := &kmsg.LeaveGroupRequest{Group: emptied.group, Members: []kmsg.LeaveGroupRequestMember{{InstanceID: &emptied.instance}}}
	for _, req := range []kmsg.Request{commit, leave} {
		if _, err := client.Request(ctx, req); err != nil {
			t.Fatal(err)
		}
	}
	second, other := &classicMember{group: rebalancing.group, instance: "j"}, e.connect()
	go second.join(ctx, other) // it waits until the endpoint is killed
	retry(t, func(ctx context.Context) error { return rebalancing.heartbeat(ctx, client, kerr.RebalanceInProgress) })

	return func(r *restored) {
		t.Helper()
		client := r.connect()
		retry(t, func(ctx context.Context) error {
			return cmp.Or(stable.heartbeat(ctx, client, nil), large.heartbeat(ctx, client, nil),
				rebalancing.heartbeat(ctx, client, kerr.IllegalGeneration), emptied.heartbeat(ctx, client, kerr.UnknownMemberID))
		})
		if got := r.commits(emptied.group); got["a-0"] != 1 {
			t.Errorf("the empty group has the offsets %v", got)
		}
	}
}
