package restore_test

import (
	"os"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/test/teststore"
)

// choosing returns an attempt with flags that choose topics.
func choosing(a attempt, flags string) attempt {
	a.command = " " + flags
	choice := replay.ParseCommand(a.command)
	a.Topics = choice.Topics
	a.Rename = choice.Rename
	return a
}

func twoTopics(t *testing.T) (*source, *server) {
	b := counted(t, 3, nil)
	teststore.NewTopic(t, b.Store, "b", nil)
	b.count("b-0", 2)
	return b, newServer(t)
}

// An interrupted round finishes with its topics. A topic that is then left out stays in the results, and can be taken again.
func TestLeaveTopicOut(t *testing.T) {
	t.Parallel()
	b, s := twoTopics(t)
	first := s.restore(b.dir, attempt{})
	b.add("4")
	s.interruptCatchUp(b.dir)
	b.add("5")
	b.value("a-0", 10, 7, "6")
	b.commit(1, 7, "g", "a-0", 5)
	b.record("__consumer_offsets-0", 1, noProducer, []byte{0, 5, 0, 1, 'g', 0, 1, 'm'}, []byte{0, 0})
	s.must(os.Remove(first.OffsetsFile))
	for _, flags := range []string{"--exclude 'a*'", "--topic b"} {
		o := s.restore(b.dir, choosing(catchingUp, flags))
		o.hasFindings("leftOutTopics", "differs [a] 0 false")
		if len(o.Checklist.Blocking())+len(o.Move.Active)+len(o.Outdated)+o.Move.Held.Transactions+o.Move.PendingCommits > 0 {
			t.Errorf("the topic is in the way: %+v, %+v", o.Move, o.Checklist)
		}
		s.has("a-0", "1 2 3 4")
		fileHas(t, first.OffsetsFile, "a,a,0,0,0,4\n")
		fileHas(t, o.RunningReport.RetentionFile, "--topic=a --config retention.bytes=-1 --config retention.ms=604800000")
	}
	b.marker("a-0", 10, 7, batch.ControlCommit)
	s.restore(b.dir, catchingUp).hasFindings("leftOutTopics", "")
	s.has("a-0", "1 2 3 4 5 6")
	s.has("b-0", "1 2")

	s.deleteTopic("a")
	teststore.NewTopic(t, s.store, "a", nil)
	s.restore(b.dir, choosing(catchingUp, "--topic b")).hasFindings("leftOutTopics", "differs [a] 0 false")
}

// A catch-up goes on with the one restore from which it only leaves topics out.
func TestWhichRestoreGoesOn(t *testing.T) {
	t.Parallel()
	b, s := twoTopics(t)
	s.restore(b.dir, choosing(attempt{}, "--rename a=c --topic a --topic b"))
	for _, flags := range []string{"--rename a=c --topic a", "--rename a=c --topic b", "--topic b"} {
		s.restore(b.dir, choosing(catchingUp, flags))
	}
	for _, flags := range []string{"--topic a", "--exclude a", "--topic b --topic d", "--topic 'b*'", "--since -1h --topic b"} {
		s.refuses(b.dir, choosing(catchingUp, flags), "restore without --catch-up first")
	}
	s.deleteTopic("b")
	s.restore(b.dir, attempt{})
	_, err := replay.OpenMove(s.stateDir, s.ID(), " --topic b", true)
	if err == nil || !strings.Contains(err.Error(), "could go on with several restores") {
		t.Errorf("got %v", err)
	}
}
