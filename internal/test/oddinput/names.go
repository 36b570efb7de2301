package oddinput

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const namesTopic = "odd-names"

var nameCases = []struct {
	name, text string
	// listed is the name in a list of groups.
	listed string
	// refused has the outcomes of the steps that differ from those with a usual name.
	refused map[string]string
}{
	{"usual", "usual", "usual", nil},
	{"empty", "", "", map[string]string{
		"delete offset": invalidGroup, "join": invalidGroup, "heartbeat": invalidGroup, "init ID": "INVALID_REQUEST",
	}},
	{"blank", " ", " ", nil},
	{"dots", "..", "..", nil},
	{"path", "/a/b%2F", "/a/b%2F", nil},
	{"control characters", "a\x00\n", "a\x00\n", nil},
	{"Latin-1", "caf\xe9", "caf\uFFFD", nil},
	{"not UTF-8", "\xff,\xe2\x82,\xed\xa0\x80,\xc0\x80,\xe0\x80,\xf0\x9f\x98", "\uFFFD,\uFFFD,\uFFFD,\uFFFD\uFFFD,\uFFFD\uFFFD,\uFFFD", nil},
	{"longest", strings.Repeat("g", 32767), strings.Repeat("g", 32767), nil},
}

const invalidGroup = "INVALID_GROUP_ID"

// CheckNames uses each odd name for a group and as a transactional ID.
func (s Server) CheckNames(t *testing.T) {
	s.mustCreate(t, namesTopic, 1, nil)
	for _, c := range nameCases {
		for _, step := range nameSteps {
			got := whenReady(t, func() (int16, bool) { return step.try(t, s, c.text) })
			if want := cmp.Or(c.refused[step.name], step.usual); got != want {
				t.Errorf("%s name, %s: got %s, want %s", c.name, step.name, got, want)
			}
			if step.name == "commit" && !slices.Contains(s.groups(t), c.listed) {
				t.Errorf("%s name: the groups are %.40q", c.name, s.groups(t))
			}
		}
	}
}

func (s Server) groups(t *testing.T) []string {
	var names []string
	for _, g := range mustAsk[*kmsg.ListGroupsResponse](t, s, &kmsg.ListGroupsRequest{Version: 4}).Groups {
		names = append(names, g.Group)
	}
	return names
}

// nameSteps send a request with a name. They return its error code, and false if there is no answer.
var nameSteps = []struct {
	name, usual string
	try         func(t *testing.T, s Server, name string) (int16, bool)
}{
	{"find", taken, findCoordinator(0)},
	{"commit", taken, commit},
	{"fetch", taken, fetchCommit},
	{"describe", taken, describeGroup},
	{"delete offset", taken, deleteOffset},
	{"commit again", taken, commit},
	{"delete", taken, deleteGroup},
	{"join", "MEMBER_ID_REQUIRED", join},
	{"heartbeat", "UNKNOWN_MEMBER_ID", heartbeat},
	{"find ID", taken, findCoordinator(1)},
	{"init ID", taken, initProducer},
}

// wrongAnswer is the code of a step whose answer has no error, but the wrong content.
const wrongAnswer = -1

func findCoordinator(kind int8) func(*testing.T, Server, string) (int16, bool) {
	return func(t *testing.T, s Server, name string) (int16, bool) {
		req := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: kind, CoordinatorKey: name}
		resp, ok := ask[*kmsg.FindCoordinatorResponse](t, s, req)
		return resp.ErrorCode, ok
	}
}

const committed = 5

func commit(t *testing.T, s Server, name string) (int16, bool) {
	partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: committed, LeaderEpoch: -1}}
	topics := []kmsg.OffsetCommitRequestTopic{{Topic: namesTopic, Partitions: partitions}}
	resp, ok := ask[*kmsg.OffsetCommitResponse](t, s, &kmsg.OffsetCommitRequest{Version: 8, Group: name, Generation: -1, Topics: topics})
	if !ok {
		return 0, false
	}
	return resp.Topics[0].Partitions[0].ErrorCode, true
}

func fetchCommit(t *testing.T, s Server, name string) (int16, bool) {
	resp, ok := ask[*kmsg.OffsetFetchResponse](t, s, &kmsg.OffsetFetchRequest{Version: 7, Group: name})
	if resp.ErrorCode == 0 && (len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].Offset != committed) {
		return wrongAnswer, ok
	}
	return resp.ErrorCode, ok
}

func describeGroup(t *testing.T, s Server, name string) (int16, bool) {
	resp, ok := ask[*kmsg.DescribeGroupsResponse](t, s, &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{name}})
	if !ok {
		return 0, false
	}
	g := resp.Groups[0]
	if g.ErrorCode == 0 && g.State != "Empty" {
		return wrongAnswer, true
	}
	return g.ErrorCode, true
}

func deleteOffset(t *testing.T, s Server, name string) (int16, bool) {
	topics := []kmsg.OffsetDeleteRequestTopic{{Topic: namesTopic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}
	resp, ok := ask[*kmsg.OffsetDeleteResponse](t, s, &kmsg.OffsetDeleteRequest{Group: name, Topics: topics})
	return resp.ErrorCode, ok
}

func deleteGroup(t *testing.T, s Server, name string) (int16, bool) {
	resp, ok := ask[*kmsg.DeleteGroupsResponse](t, s, &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{name}})
	if !ok {
		return 0, false
	}
	return resp.Groups[0].ErrorCode, true
}

func join(t *testing.T, s Server, name string) (int16, bool) {
	resp, ok := ask[*kmsg.JoinGroupResponse](t, s, &kmsg.JoinGroupRequest{
		Version: 7, Group: name, SessionTimeoutMillis: 6000, RebalanceTimeoutMillis: 6000,
		ProtocolType: "odd", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "odd"}},
	})
	return resp.ErrorCode, ok
}

func heartbeat(t *testing.T, s Server, name string) (int16, bool) {
	resp, ok := ask[*kmsg.HeartbeatResponse](t, s, &kmsg.HeartbeatRequest{Version: 4, Group: name, MemberID: "unknown"})
	return resp.ErrorCode, ok
}

func initProducer(t *testing.T, s Server, name string) (int16, bool) {
	req := &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: &name, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}
	resp, ok := ask[*kmsg.InitProducerIDResponse](t, s, req)
	return resp.ErrorCode, ok
}
