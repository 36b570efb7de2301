package restore_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// setUpToDate writes the status of a mirror. state has its fields running and finished.
func (s *source) setUpToDate(state string, at time.Time) {
	s.must(layout.ReplaceFile(disk.OS{}, filepath.Join(s.dir, layout.MirrorStatusFile),
		fmt.Appendf(nil, `{%s,"selection":{},"updated":%q,"upToDate":%[2]q,"partitions":{"a-0":{}}}`, state, at.Format(time.RFC3339Nano))))
}

// doubtsOf returns all that speaks against a move.
func doubtsOf(t *testing.T, m *restore.MoveReport) string {
	t.Helper()
	doubts, err := m.Confirm(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(append(doubts, m.Doubts...), "; ")
}

// What a running mirror gets after the round shows that the applications haven't stopped.
func TestFinalWatchesMirror(t *testing.T) {
	t.Parallel()
	const running = `"running":true`
	for want, change := range map[string]func(*source){
		"":                                     func(b *source) { b.commit(1, noProducer, "g", "other-0", 1) },
		"the backup still gets records in a-0": func(b *source) { b.add("4") },
		"the backup still gets records in b-0": func(b *source) { teststore.NewTopic(t, b.Store, "b", nil) },
		"these groups still commit in the old cluster: g":                   func(b *source) { b.commit(1, noProducer, "g", "a-0", 2) },
		"these groups still commit in the old cluster: t":                   func(b *source) { b.commit(1, 7, "t", "a-0", 2) },
		"the mirror has stopped, or is behind its cluster: let it catch up": func(b *source) { b.closed() },
	} {
		b, s := moved(t, nil)
		asMirror(t, b.dir, "")
		b.setUpToDate(running, time.Now().Add(30*time.Second)) // so that no wait takes time
		move := s.restore(b.dir, catchingUp).Move
		b.setUpToDate(running, time.Now().Add(30*time.Second))
		change(b)
		if got := doubtsOf(t, move); strings.TrimSuffix(got, ": stop the producers, or add --exclude") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A mirror that doesn't run must have finished, and must have seen a quiet time.
func TestFinalAfterSingleRun(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	recent := time.Now()
	b.value("a-0", recent.UnixMilli(), noProducer, "4")
	asMirror(t, b.closed(), "")
	for _, test := range []struct {
		state string
		after time.Duration
		want  string
	}{
		{`"finished":true`, 4 * time.Second, "less than 5s before its end"},
		{`"running":false`, 6 * time.Second, "was stopped or killed"},
		{`"running":true`, 6 * time.Second, "was stopped or killed"},
		{`"finished":true`, 6 * time.Second, ""},
	} {
		b.setUpToDate(test.state, recent.Add(test.after))
		got := doubtsOf(t, s.restore(b.dir, catchingUp).Move)
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestFinalSeesMembers(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	member := func(group byte, value []byte) {
		b.record("__consumer_offsets-0", 1, noProducer, []byte{0, 5, 0, 1, group, 0, 1, 'm'}, value)
	}
	member('g', []byte{0, 0})
	member('o', []byte{0, 0}) // it has no offset for a restored topic
	for _, want := range []string{"[g]", "[g]"} {
		if got := s.restore(b.dir, catchingUp).Move.Active; fmt.Sprint(got) != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	if got := s.restore(b.closed(), catchingUp).Move.Active; len(got) > 0 {
		t.Errorf("got %v from a store that has stopped", got)
	}
	b.Store = teststore.Open(t, b.dir, logstore.Options{})
	member('g', nil)
	if got := s.restore(b.dir, catchingUp).Move.Active; len(got) > 0 {
		t.Errorf("got %v after the member has left", got)
	}
}

// A group whose offset is at a marker just before the first restored record skips nothing.
func TestSinceNamesGroupsThatSkip(t *testing.T) {
	t.Parallel()
	b := counted(t, 3, nil)
	b.value("a-0", 4, 7, "4")
	b.marker("a-0", 4, 7, batch.ControlCommit)
	b.add("5")
	b.commit(1, noProducer, "current", "a-0", 4)
	s := newServer(t)
	for _, dryRun := range []bool{true, false} {
		a := attempt{running: restore.RunningOptions{Since: new(int64(10))}}
		a.running.DryRun = dryRun
		s.restore(b.dir, a).counts("groupSkips", "g:3")
	}
}

// Settings that change in the quiet time are no longer called the same, but don't fail the move.
func TestFinalSeesChangedSettings(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		retention, cluster string
		age                time.Duration // of the mirror's settings
		want               string
	}{
		{"-1", "", -time.Minute, "same the settings of 1 topic"},
		{"-1", "", time.Minute, "hasn't read them"},
		{"99999999", "", -time.Minute, "have just changed"},
		{"-1", `,"acls":[{"principal":"User:u"}]`, -time.Minute, "have just changed"},
	} {
		b, s := moved(t, map[string]string{"retention.ms": "-1"})
		asMirror(t, b.dir, "")
		b.setUpToDate(`"running":true`, time.Now().Add(30*time.Second)) // so that no wait takes time
		o := s.restore(b.dir, catchingUp)
		b.must(b.AlterTopic("a", map[string]string{"retention.ms": test.retention}))
		asMirror(t, b.dir, test.cluster)
		read := time.Now().Add(-test.age).Format(time.RFC3339)
		b.setUpToDate(`"running":true,"settingsRead":"`+read+`"`, time.Now().Add(30*time.Second))
		if got := doubtsOf(t, o.Move); got != "" {
			t.Errorf("got %q", got)
		}
		o.hasItems("settings", test.want)
	}
}
