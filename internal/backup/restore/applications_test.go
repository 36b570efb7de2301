package restore_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/teststore"
)

// named returns the names in the warnings about a subject.
func (o outcome) named(subject string) string {
	var names []string
	for _, item := range o.Checklist.Warnings() {
		if item.Subject == subject {
			names = append(names, item.Names...)
		}
	}
	return strings.Join(names, " ")
}

func (o outcome) names(subject, want string) {
	o.t.Helper()
	if got := o.named(subject); got != want {
		o.t.Errorf("%s: got %q, want %q, in %+v", subject, got, want, o.Checklist)
	}
}

// counts checks the groups in the warnings about a subject, each as NAME:COUNT.
func (o outcome) counts(subject, want string) {
	o.t.Helper()
	var got []string
	for _, item := range o.Checklist {
		if item.Subject == subject {
			got = append(got, fmt.Sprintf("%s:%d", item.Names[0], item.Count))
		}
	}
	if strings.Join(got, " ") != want {
		o.t.Errorf("%s: got %q, want %q", subject, got, want)
	}
}

func (s *source) commitMetadata(group, topic, metadata string) {
	c := coordinator.OffsetCommit{Group: group, Topic: topic, Metadata: metadata}
	s.record("__consumer_offsets-0", 1, noProducer, c.Key(), c.Value())
}

// transact appends a record and its marker.
func (s *source) transact(partition string) {
	s.value(partition, 10, 7, "t")
	s.marker(partition, 10, 7, batch.ControlCommit)
}

func TestChecklistNamesApplications(t *testing.T) {
	t.Parallel()
	const streams1, streams2 = "AQAAAYv+YeAA", "AgAAAYv+YeAA"
	b := newSource(t, "__consumer_offsets-0", "plain-0", "kept-s-changelog-0", "kept-s-repartition-0", "marked-0",
		"my-app-my-store-changelog-0", "idle-s-changelog-0", "expired-s-changelog-0")
	b.count("plain-0", 3)
	b.count("kept-s-changelog-0", 3)
	for _, topic := range []string{"kept-s-repartition", "marked", "my-app-my-store-changelog", "idle-s-changelog", "expired-s-changelog"} {
		b.transact(topic + "-0")
	}
	b.commitMetadata("kept", "kept-s-repartition", streams2)
	b.commitMetadata("my-app", "plain", streams2)
	b.commitMetadata("idle", "plain", "")
	b.commitMetadata("table", "marked", streams1)
	b.commitMetadata("parallel", "marked", "bAAB")
	b.commitMetadata("unharmed", "plain", "bAAB")
	b.commitMetadata("simple", "marked", "")
	s := newServer(t)
	for _, a := range []attempt{dryVia(s), {}, catchingUp} {
		o := s.restore(b.dir, a)
		o.names("offsets", "expired-s-changelog idle-s-changelog marked my-app-my-store-changelog")
		o.names("streamsState", "idle my-app table")
		o.names("changelogs", "expired-s-changelog")
		o.names("commitMetadata", "parallel")
	}
}

func TestChecklistSeesChangedOffsets(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*source, *server){
		"retention": func(b *source, _ *server) { b.deleteBefore(1) },
		"marker":    func(b *source, _ *server) { b.transact("a-0") },
		"append":    func(_ *source, s *server) { teststore.Produce(t, teststore.NewTopic(t, s.store, "a", nil), "x") },
		"append and marker": func(b *source, s *server) { // both logs end at the same offset
			b.transact("a-0")
			teststore.Produce(t, teststore.NewTopic(t, s.store, "a", nil), "x")
		},
	} {
		b := counted(t, 3, nil)
		s := newServer(t)
		change(b, s)
		var a attempt
		a.running.Append = true
		if got := s.restore(b.dir, a).named("offsets"); got != "a" {
			t.Errorf("%s: got %q", name, got)
		}
	}
	b, s := moved(t, nil)
	b.add("4")
	s.restore(b.dir, catchingUp).names("offsets", "")
	b.transact("a-0")
	s.restore(b.dir, catchingUp).names("offsets", "a")
}

func TestChecklistRemembersLoss(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	b.add("4", "5")
	b.deleteBefore(4)
	s.restore(b.dir, acceptingLoss).names("acceptedLoss", "a")
	s.restore(b.dir, catchingUp).names("acceptedLoss", "a")
	s.deleteTopic("a")
	s.restore(b.dir, catchingUp).names("acceptedLoss", "")
}

func TestGroupsThatSkipOrRepeat(t *testing.T) {
	t.Parallel()
	b := counted(t, 12, nil) // g is at offset 2
	b.commit(1, noProducer, "fine", "a-0", 5)
	b.commit(1, noProducer, "ahead", "a-0", 11)
	b.commit(20, noProducer, "late", "a-0", 12)
	b.deleteBefore(5)
	backup := b.closed()
	opts := restore.Options{Until: new(int64(9))}

	o := newServer(t).restore(backup, attempt{Options: opts})
	o.counts("groupSkips", "g:3 late:4")
	o.counts("groupRepeats", "ahead:2")

	disks := run(t, backup, opts)
	disks.says("group g skips up to 3 records of a-0", "group late may skip up to 4 records", "group ahead is ahead", "repeats up to 2 records")
	again := run(t, disks.dir, restore.Options{Until: new(int64(1 << 60))})
	if strings.Contains(disks.messages, "group fine") || strings.Contains(again.messages, "group g ") {
		t.Errorf("got %s, and then %s", disks.messages, again.messages)
	}
}

// Once the group has its offset, only the journal knows that it had none.
func TestAppendNamesGroupAfterFailure(t *testing.T) {
	t.Parallel()
	b := counted(t, 3, nil)
	b.commit(1, noProducer, "h", "a-0", 1)
	s := newServer(t)
	p := teststore.NewTopic(t, s.store, "a", nil)
	teststore.Produce(t, p, "x", "y", "z")
	_, err := p.DeleteRecords(1)
	s.must(err)
	failures := map[string]error{"h": errors.New("refused")}
	a := via(&flaky{Cluster: s, commit: func(group string) error { return failures[group] }})
	a.running.Append = true
	s.refuses(b.dir, a, "refused")
	clear(failures)
	s.restore(b.dir, a).counts("groupRepeats", "g:2 h:2")
}
