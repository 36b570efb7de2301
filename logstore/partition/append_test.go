package partition

import (
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

func TestSyncMovesTheRecoveryPoint(t *testing.T) {
	s := openStore(t, t.TempDir(), options{topic: map[string]string{"flush.messages": "3"}})
	p := s.log(t, "t-0")
	put(t, p, "a", "b")
	if got := p.recoveryPoint.Load(); got != 0 {
		t.Errorf("before flush.messages: %d", got)
	}
	put(t, p, "c")
	if got := p.recoveryPoint.Load(); got != 3 {
		t.Errorf("after flush.messages: %d", got)
	}
	put(t, p, "d")
	if err := p.Sync(); err != nil || p.recoveryPoint.Load() != 4 {
		t.Errorf("after Sync: %d, %v", p.recoveryPoint.Load(), err)
	}
}

func TestFlushMs(t *testing.T) {
	s := openStore(t, t.TempDir(), options{topic: map[string]string{"flush.ms": "1"}})
	p := s.log(t, "t-0")
	for i := range int64(3) {
		put(t, p, "a")
		fixture.Eventually(t, func() bool { return p.recoveryPoint.Load() == i+1 })
	}
}

func TestLogAppendTime(t *testing.T) {
	s := openStore(t, t.TempDir(), options{topic: map[string]string{"message.timestamp.type": "LogAppendTime"}})
	p := s.log(t, "t-0")
	put(t, p, "a", "b")
	loc, err := p.Locate(1)
	if err != nil {
		t.Fatal(err)
	}
	r, err := loc.ReadRecord()
	if err != nil || r.TimestampType.String() != "LogAppendTime" || r.Timestamp <= 0 {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestPreallocateIsTakenBack checks that a roll removes preallocated space, even if the topic is no
// longer configured to preallocate.
func TestPreallocateIsTakenBack(t *testing.T) {
	s := openStore(t, "/log", options{disk: memdisk.New(), topic: map[string]string{"preallocate": "true", "segment.bytes": "100000"}})
	p := s.log(t, "t-0")
	put(t, p, "a")
	changed := config.NewTopic(nil, nil, batch.CodecNone)
	p.Env.Config.Store(&changed)
	if err := p.Roll(); err != nil {
		t.Fatal(err)
	}
	first := p.Segments()[0]
	if info, err := p.Env.Disk.Stat(first.Path(layout.SuffixLog)); err != nil || info.Size != first.Size() {
		t.Errorf("the file has %d bytes, %v, the log %d", info.Size, err, first.Size())
	}
}
