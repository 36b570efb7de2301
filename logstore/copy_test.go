package logstore_test

import (
	"errors"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

const allWaiting = "__consumer_offsets keyed old"

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// oldCopy returns a disk whose /logs is like a copy by an earlier release. Retention and compaction are due. marker is its
// marker file, and raw that file as raw/ shows it.
func oldCopy(t *testing.T) (d *memdisk.Disk, marker, raw []byte) {
	t.Helper()
	d = memdisk.New()
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: teststore.FewOffsets, Clock: func() time.Time { return time.Unix(1e9, 0) }})
	teststore.Produce(t, teststore.NewTopic(t, s, "old", nil), "a")
	makeDirty(t, teststore.NewTopic(t, s, "keyed", teststore.Compacted()))
	teststore.Commit(t, s, "g", "old-0", 0)
	shown, err := s.RootFile(layout.MarkerFile)
	noErrors(t, err, s.Close(), d.Remove("/logs/.lock"), d.SyncDir("/logs"))
	marker, err = layout.ReadFile(d, "/logs/"+layout.MarkerFile)
	noErrors(t, err)
	return d, marker, shown.Content
}

func makeDirty(t *testing.T, p *logstore.Partition) {
	t.Helper()
	teststore.Put(t, p, "k", "1")
	teststore.Put(t, p, "k", "2")
	teststore.Roll(t, p)
}

func checkWaiting(t *testing.T, s *logstore.Store, want string) {
	t.Helper()
	if got := strings.Join(s.WaitingTopics(), " "); got != want {
		t.Fatalf("waiting: %q, want %q", got, want)
	}
}

// Retention and the cleaner skip the topics of a copy, but not new ones, and not those that get a record.
func TestCopyWaitsForRecords(t *testing.T) {
	d, _, _ := oldCopy(t)
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: config.Server{config.RetentionCheck: "1", config.CleanerBackoff: "1"}})
	old := teststore.Partition(t, s, "old-0")
	keyed := teststore.Partition(t, s, "keyed-0")
	teststore.Commit(t, s, "g", "old-0", 1)
	noErrors(t, keyed.EndTransaction(7, 0, batch.ControlAbort), s.GrowTopic("old", 2), s.AlterTopic("old", nil))
	if _, err := keyed.Append(format.ProducerRecord{Timestamp: -1}); err == nil {
		t.Fatal("a record without a key was appended")
	}
	checkWaiting(t, s, allWaiting)
	awaitCompaction := func(p *logstore.Partition) {
		fixture.Eventually(t, func() bool {
			_, err := p.Locate(0)
			return errors.Is(err, layout.ErrNoRecord)
		})
	}
	for _, name := range []string{"new", "newer"} { // after the second, a whole round has ended
		p := teststore.NewTopic(t, s, name, teststore.Compacted())
		makeDirty(t, p)
		awaitCompaction(p)
	}
	fixture.Eventually(t, func() bool { return s.Retention().Passes.Load() > 0 })
	checkWaiting(t, s, "keyed old")
	teststore.Value(t, old, 0)
	teststore.Value(t, keyed, 0)

	teststore.Produce(t, teststore.Partition(t, s, "old-1"), "b")
	fixture.Eventually(t, func() bool { return old.LogStartOffset() == 1 })
	teststore.Put(t, keyed, "k", "3")
	awaitCompaction(keyed)
}

// A retention or policy that keeps less ends the wait of its topic, also after a kill. Other changes don't, nor does a key that is left out.
func TestSettingsEndWait(t *testing.T) {
	type settings = map[string]string
	for name, c := range map[string]struct {
		change   settings
		replaces bool
		ends     bool
	}{
		"retention.ms":          {change: settings{"retention.ms": "1000"}, ends: true},
		"retention.bytes":       {change: settings{"retention.bytes": "1000"}, ends: true},
		"cleanup.policy":        {change: settings{"cleanup.policy": "delete"}, ends: true},
		"a removed policy":      {change: settings{"cleanup.policy": ""}, ends: true},
		"a replaced retention":  {change: settings{"cleanup.policy": "compact", "retention.ms": "1"}, replaces: true, ends: true},
		"the same policy":       {change: settings{"cleanup.policy": "compact"}},
		"the defaults":          {change: settings{"retention.ms": "604800000", "retention.bytes": "-1"}},
		"a longer retention":    {change: settings{"retention.ms": "2592000000"}},
		"no retention":          {change: settings{"retention.ms": "-1"}},
		"no policy":             {change: settings{"cleanup.policy": " "}},
		"another key":           {change: settings{"flush.ms": "1"}},
		"a policy that is left": {change: settings{"flush.ms": "1"}, replaces: true},
	} {
		t.Run(name, func(t *testing.T) {
			d, _, _ := oldCopy(t)
			s := teststore.Open(t, "/logs", logstore.Options{Disk: d})
			alter := s.AlterTopicConfig
			if c.replaces {
				alter = s.AlterTopic
			}
			noErrors(t, alter("keyed", c.change))
			want := allWaiting
			if c.ends {
				want = "__consumer_offsets old"
			}
			checkWaiting(t, s, want)
			checkWaiting(t, teststore.Open(t, "/logs", logstore.Options{Disk: d.Kill()}), want)
		})
	}
}

// The end of a wait survives a kill, but not another copy over the directory, whichever release has made it.
func TestCopyOverOpenedCopy(t *testing.T) {
	d, marker, raw := oldCopy(t)
	for _, next := range [][]byte{marker, raw, nil} {
		s := teststore.Open(t, "/logs", logstore.Options{Disk: d})
		checkWaiting(t, s, allWaiting)
		_, err := s.CompactTopics(t.Context(), func(topic string) bool { return topic == "keyed" })
		noErrors(t, err)
		d = d.Kill()
		s = teststore.Open(t, "/logs", logstore.Options{Disk: d})
		checkWaiting(t, s, "__consumer_offsets old")
		noErrors(t, s.Close(), layout.ReplaceFile(d, "/logs/"+layout.MarkerFile, next))
	}
}

// Whichever write fails first when a copy is opened, its topics wait: then, after a kill, and after a power failure.
func TestCopyWaitsAfterEveryFailure(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EROFS} {
		for step, reached := 0, true; reached; step++ {
			d, _, _ := oldCopy(t)
			left := step
			d.Fail(func(memdisk.Op) error {
				left--
				if left < 0 {
					return cause
				}
				return nil
			})
			s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: d, ByHand: true})
			if err == nil {
				checkWaiting(t, s, allWaiting)
				_ = s.Close() // the disk may fail
			}
			reached = left < 0
			for _, after := range []*memdisk.Disk{d.Crash(rand.New(rand.NewPCG(uint64(step), 0))), d.Kill()} {
				checkWaiting(t, teststore.Open(t, "/logs", logstore.Options{Disk: after}), allWaiting)
			}
		}
	}
}

// Compact must not let retention erase the topics that aren't compacted.
func TestCompactLeavesOtherTopicsWaiting(t *testing.T) {
	d, _, _ := oldCopy(t)
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d})
	_, err := s.CompactTopics(t.Context(), teststore.AllTopics)
	noErrors(t, err)
	checkWaiting(t, s, "old")
}
