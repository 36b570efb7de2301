package serve

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/source"
	"klogfs/internal/test/teststore"
)

// joinAlone makes a new member the only one of a group, and returns its heartbeat.
func (w wire) joinAlone(group string) *kmsg.HeartbeatRequest {
	w.tb.Helper()
	joined := ask[*kmsg.JoinGroupResponse](w, &kmsg.JoinGroupRequest{
		Group: group, SessionTimeoutMillis: 600_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
	})
	synced := ask[*kmsg.SyncGroupResponse](w, &kmsg.SyncGroupRequest{Group: group, Generation: joined.Generation, MemberID: joined.MemberID})
	if joined.ErrorCode != 0 || synced.ErrorCode != 0 {
		w.tb.Fatalf("got %+v and %+v", joined, synced)
	}
	return &kmsg.HeartbeatRequest{Group: group, Generation: joined.Generation, MemberID: joined.MemberID}
}

// TestSavedMembers checks that a store's members go on after a restart and protect their offsets, unless it is only read.
func TestSavedMembers(t *testing.T) {
	s := startStore(t, Options{})
	heartbeat := s.dial().joinAlone("g")
	s = s.restart()
	if err := s.WithoutMembers("g", func() error { return nil }); !errors.Is(err, source.ErrActiveGroup) {
		t.Errorf("a change of the offsets: %v", err)
	}
	if code := ask[*kmsg.HeartbeatResponse](s.dial(), heartbeat).ErrorCode; code != 0 {
		t.Errorf("the store answers %v", kerr.ErrorForCode(code))
	}
	s.close()
	s = start(t, Options{}, s.source.Info().LogDirs...)
	if code := ask[*kmsg.HeartbeatResponse](s.dial(), heartbeat).ErrorCode; code != kerr.UnknownMemberID.Code {
		t.Errorf("the read-only store answers %v", kerr.ErrorForCode(code))
	}
}

func TestDeletedGroupLeavesNoRecord(t *testing.T) {
	s := startStore(t, Options{AllowDelete: true})
	store, _ := s.writer.Opened()
	teststore.NewTopic(t, store, "t", nil)
	w := s.dial()
	member := w.joinAlone("g").MemberID
	teststore.Commit(t, store, "g", "t-0", 0)
	ask[*kmsg.LeaveGroupResponse](w, &kmsg.LeaveGroupRequest{Group: "g", MemberID: member})
	if s.journal.Remains("g") == nil {
		t.Error("a group with commits needs a record")
	}
	deleted := ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
	if left := s.journal.Remains("g"); deleted.Groups[0].ErrorCode != 0 || left != nil {
		t.Errorf("got %+v, and %q is left", deleted, left)
	}
}

func TestLimitsOfSessionTimeout(t *testing.T) {
	w := startStore(t, Options{}, "group.min.session.timeout.ms=100", "group.max.session.timeout.ms=1000").dial()
	for timeout, want := range map[int32]*kerr.Error{99: kerr.InvalidSessionTimeout, 100: kerr.MemberIDRequired, 1001: kerr.InvalidSessionTimeout} {
		req := &kmsg.JoinGroupRequest{
			Version: 4, Group: "g", SessionTimeoutMillis: timeout, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
		}
		if code := ask[*kmsg.JoinGroupResponse](w, req).ErrorCode; code != want.Code {
			t.Errorf("%d ms: got %v, want %v", timeout, kerr.ErrorForCode(code), want)
		}
	}
}
