package restore_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

// hasFindings compares the items with a subject with lines of their kinds, names, counts and whether they block.
func (o outcome) hasFindings(subject, want string) {
	o.t.Helper()
	var got []string
	for _, i := range o.Checklist {
		if i.Subject == subject {
			got = append(got, fmt.Sprintf("%s %s %d %t", i.Kind, i.Names, i.Count, i.Blocks))
		}
	}
	if strings.Join(got, "\n") != want {
		o.t.Errorf("got %q for %s, want %q: %+v", got, subject, want, o.Checklist)
	}
}

// A store has three ancient records, one from two days ago, and one from now. After the first round, it deletes all but the last.
func TestWhichDeletionsDiffer(t *testing.T) {
	t.Parallel()
	type config = map[string]string
	const early, oneDay = "differs [a-0] 4 true", "86400000"
	for name, c := range map[string]struct {
		before, after config
		want          string
	}{
		"a request":                 {want: early},
		"retention.ms":              {before: config{"retention.ms": oneDay}},
		"retention.bytes":           {before: config{"retention.bytes": "50"}},
		"less than retention.bytes": {before: config{"retention.bytes": "150"}, want: early},
		"a shorter retention.ms":    {after: config{"retention.ms": oneDay}, want: early},
		"a smaller retention.bytes": {after: config{"retention.bytes": "50"}, want: early},
		"a longer retention.ms":     {config{"retention.ms": oneDay}, config{"retention.ms": "-1"}, "unseen [a-0] 0 false"},
	} {
		t.Run(name, func(t *testing.T) {
			b := counted(t, 3, maps.Clone(c.before))
			b.value("a-0", time.Now().Add(-48*time.Hour).UnixMilli(), noProducer, "4")
			teststore.Roll(t, b.part("a-0"))
			b.value("a-0", time.Now().UnixMilli(), noProducer, "5")
			s := newServer(t)
			s.restore(b.dir, attempt{})
			if c.after != nil {
				b.must(b.AlterTopic("a", c.after))
			}
			b.deleteBefore(4)
			for range 2 {
				s.restore(b.dir, catchingUp).hasFindings(replay.DeletionsSubject, c.want)
			}
		})
	}
}

// The target may delete what the old cluster has deleted, and no more. Aborted records and markers shift the offsets.
func TestTargetFollowsDeletion(t *testing.T) {
	t.Parallel()
	b, s := moved(t, map[string]string{"retention.ms": "-1"})
	b.value("a-0", 4, 7, "aborted")
	b.marker("a-0", 4, 7, batch.ControlAbort)
	b.add("4", "5", "6")
	s.restore(b.dir, catchingUp)
	b.deleteBefore(6)
	s.restore(b.dir, acceptingLoss).hasFindings(replay.DeletionsSubject, "differs [a-0] 4 false")
	target := teststore.Partition(t, s.store, "a-0")
	for offset, want := range []string{"differs [a-0] 1 true", ""} {
		_, err := target.DeleteRecords(int64(3 + offset))
		s.must(err)
		s.restore(b.dir, catchingUp).hasFindings(replay.DeletionsSubject, want)
	}
	_, err := target.DeleteRecords(5)
	s.must(err)
	s.refuses(b.dir, catchingUp, "somebody has deleted restored records of a-0")
	s.restore(b.dir, acceptingLoss)
	s.restore(b.dir, catchingUp).names("acceptedLoss", "a")
}

// A deletion or a new member during the quiet time counts, too.
func TestFinalLooksAgain(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*source){
		"somebody still deletes records in the old cluster": func(b *source) { b.deleteBefore(1) },
		"these groups have got members in the old cluster: g": func(b *source) {
			b.record("__consumer_offsets-0", 1, noProducer, []byte{0, 5, 0, 1, 'g', 0, 1, 'm'}, []byte{0, 0})
		},
	} {
		b, s := moved(t, map[string]string{"retention.ms": "-1", "retention.bytes": "-1"})
		asMirror(t, b.dir, "")
		b.setUpToDate(`"running":true`, time.Now().Add(30*time.Second)) // so that no wait takes time
		move := s.restore(b.dir, catchingUp).Move
		b.setUpToDate(`"running":true`, time.Now().Add(30*time.Second))
		change(b)
		if got := doubtsOf(t, move); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A move says what a mirror doesn't know.
func TestMirrorWithoutKnowledge(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	asMirror(t, b.closed(), "")
	b.setUpToDate(`"pollsGroups":true,"keep":"forever"`, time.Now())
	o := s.restore(b.dir, catchingUp)
	o.hasFindings("members", "unseen [] 0 false")
	o.hasFindings("shareGroups", "unseen [] 0 false")
	o.hasFindings(replay.DeletionsSubject, "unseen [a] 0 false")

	b.setUpToDate(`"readers":{"groups":[{"name":"denied","error":"no"},{"name":"new","hasMembers":true,"topics":["a"]},`+
		`{"name":"other","hasMembers":true,"topics":["b"]},{"name":"queue","isShare":true,"topics":["a"]}]}`, time.Now())
	o = s.restore(b.dir, catchingUp)
	o.hasFindings("members", "unseen [denied] 0 false")
	if got := fmt.Sprint(o.Move.Active, o.Move.ShareGroups); got != "[new] [queue]" {
		t.Errorf("got %s", got)
	}
}

// A broker's disk lacks the retention that a topic inherits, so the deletion of a whole segment may or may not be early.
func TestDeletionWithUnknownRetention(t *testing.T) {
	t.Parallel()
	b := counted(t, 3, nil)
	teststore.Roll(t, b.part("a-0"))
	b.add("4")
	s := newServer(t)
	b.must(os.Remove(filepath.Join(b.closed(), layout.MarkerFile)))
	s.restore(b.dir, attempt{})
	b.must(os.WriteFile(filepath.Join(b.dir, "log-start-offset-checkpoint"), []byte("0\n1\na 0 3\n"), 0o644))
	s.restore(b.dir, catchingUp).hasFindings(replay.DeletionsSubject, "unseen [a-0] 0 false")
}
