package consumer

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A refusal is the answer to a request that fails.
type refusal struct {
	code    *kerr.Error
	message string
}

var (
	// errUnknownMember is also the answer if the whole group is unknown. Kafka's GROUP_ID_NOT_FOUND would end the clients.
	errUnknownMember = &refusal{kerr.UnknownMemberID, "the group doesn't have this member: join again"}
	errFenced        = &refusal{kerr.FencedMemberEpoch, "the member has another epoch: give up all partitions, and join again"}
	errUnreleased    = &refusal{kerr.UnreleasedInstanceID, "another member has this group.instance.id: close it, or let its session end"}
	errNoRoom        = &refusal{kerr.GroupMaxSizeReached, "the members of groups take too much memory: close some consumers"}
)

// The epochs with a special meaning in a heartbeat.
const (
	joining = 0
	leaving = -1
	// away is the epoch of a static member that has left, and will come back.
	away = -2
)

// unchanged is the rebalance timeout of a heartbeat that doesn't repeat it.
const unchanged = -1

// validate refuses a heartbeat that would be wrong for any group.
func (s *Settings) validate(req *kmsg.ConsumerGroupHeartbeatRequest) *refusal {
	flaw := flawOf(req)
	if flaw != "" {
		return &refusal{kerr.InvalidRequest, flaw}
	}
	if req.ServerAssignor != nil && !slices.Contains(s.Assignors, *req.ServerAssignor) {
		message := fmt.Sprintf("no assignor %.100q: set group.remote.assignor to %s", *req.ServerAssignor, strings.Join(s.Assignors, " or "))
		return &refusal{kerr.UnsupportedAssignor, message}
	}
	return nil
}

func flawOf(req *kmsg.ConsumerGroupHeartbeatRequest) string {
	const withOwnID = 1
	joins := req.MemberEpoch == joining
	texts := []string{req.Group, req.MemberID, text(req.InstanceID), text(req.RackID), text(req.SubscribedTopicRegex)}
	switch {
	case blank(&req.Group):
		return "the group ID is empty"
	case blank(&req.MemberID) && (!joins || req.Version >= withOwnID):
		return "the member ID is empty"
	case blank(req.InstanceID), blank(req.RackID):
		return "the instance ID or the rack ID is empty, but not null"
	case slices.ContainsFunc(texts, tooLong), slices.ContainsFunc(req.SubscribedTopicNames, tooLong):
		return "a string has more than 32767 bytes"
	case req.MemberEpoch < away:
		return "the member epoch is below -2"
	case req.MemberEpoch == away && req.InstanceID == nil:
		return "only a static member can leave with epoch -2"
	case joins && req.RebalanceTimeoutMillis == unchanged:
		return "a member must join with a rebalance timeout"
	case joins && (req.Topics == nil || len(req.Topics) > 0):
		return "a member must join with an empty list of partitions"
	case joins && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return "a member must join with topics or a regular expression"
	}
	return ""
}

func blank(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }

// tooLong reports whether a string doesn't fit into a record.
func tooLong(s string) bool { return len(s) > math.MaxInt16 }

// text returns a string of the protocol, or "" for null.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// optional is the inverse of text.
func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
