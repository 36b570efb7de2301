package serve

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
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

// gatedDisk opens the log of the partition t-0 only once its gate is open.
type gatedDisk struct {
	disk.OS
	gate chan struct{}
}

func (d gatedDisk) Edit(name string) (disk.File, error) { return d.OS.Edit(d.pass(name)) }
func (d gatedDisk) Open(name string) (disk.File, error) { return d.OS.Open(d.pass(name)) }

func (d gatedDisk) pass(name string) string {
	if filepath.Base(filepath.Dir(name)) == "t-0" && filepath.Ext(name) == layout.SuffixLog {
		<-d.gate
	}
	return name
}

// TestStatusDuringRecovery: a mount's status.json has the progress of a recovery, so it can't wait for the saved groups.
func TestStatusDuringRecovery(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	teststore.Produce(t, s.partition("t-0"), "a")
	s.dial().joinAlone("g")
	s.close()
	dir := s.source.Info().LogDirs[0]
	for _, name := range []string{layout.CleanShutdownFile, layout.RecoveryPointFile} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	slow := gatedDisk{gate: make(chan struct{})}
	store := teststore.Open(t, dir, logstore.Options{Background: true, Disk: slow})
	finish := sync.OnceFunc(func() { close(slow.gate) })
	defer finish()
	stored, err := open.StoredOf(local.New(store), s.Log)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stored.Close() })
	server := New(stored, s.Options)
	if groups := server.Listening().Groups; len(groups) > 0 {
		t.Errorf("before the logs are open, the groups are %v", groups)
	}
	finish()
	fixture.Eventually(t, func() bool { return len(server.Status().Groups) == 1 })
}
