package restore_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/teststore"
)

// appendAside is the command that a mirror prints for early deletions.
func appendAside() attempt {
	a := attempt{command: "set aside"}
	a.running.Append = true
	return a
}

func (o outcome) fearsNoRepeats() {
	o.t.Helper()
	if strings.Contains(o.messages, "these records") {
		o.t.Errorf("got the warnings\n%s", o.messages)
	}
}

// newRestoredMirror returns a mirror of 1 to 4, and a cluster into which it was restored after 1 had been deleted early.
func newRestoredMirror(t *testing.T) (p *purged, target *server, journal string) {
	p = newPurged(t)
	target = newServer(t)
	p.batch("1", "2", "3", "4")
	p.mirror()
	p.purge(1)
	return p, target, target.restore(p.root, attempt{}).journal
}

func TestEarlyDeletionsAfterRestoreOfMirror(t *testing.T) {
	t.Parallel()
	const repeated = "some of these records are already in a-0, from the restore in "
	t.Run("are refused if the cluster has one", func(t *testing.T) {
		p, target, journal := newRestoredMirror(t)
		target.restore(p.purge(1), appendAside())
		dir := p.purge(2)
		target.refuses(dir, appendAside(), repeated+journal)
		limited := appendAside()
		limited.Until = new(time.Now().UnixMilli())
		target.refuses(dir, limited, repeated+journal)
		target.has("a-0", "2 3 4 1")
		renamed := attempt{command: "renamed"}
		renamed.Rename = map[string]string{"a": "b"}
		target.restore(dir, renamed)
		target.has("b-0", "1 2")
	})
	t.Run("are refused after a catch-up", func(t *testing.T) {
		p, target, _ := newRestoredMirror(t)
		p.batch("5")
		p.mirror()
		catchUp := attempt{}
		catchUp.running.CatchUp = true
		target.restore(p.root, catchUp)
		target.refuses(p.purge(2), appendAside(), repeated)
	})
	t.Run("are sent if the cluster has deleted them, too", func(t *testing.T) {
		p, target, _ := newRestoredMirror(t)
		_, err := teststore.Partition(t, target.store, "a-0").DeleteRecords(1)
		target.must(err)
		target.restore(p.purge(2), appendAside())
		target.has("a-0", "3 4 1 2")
	})
	t.Run("are sent to their own topic", func(t *testing.T) {
		p, target, _ := newRestoredMirror(t)
		p.stateDir = target.stateDir
		p.restore(p.purge(2), appendAside()).fearsNoRepeats()
		p.has("a-0", "3 4 1 2")
	})
	t.Run("get a warning if the mirror has them under new offsets", func(t *testing.T) {
		p, _, _ := newRestoredMirror(t)
		dir := p.purge(1)
		p.restore(dir, appendAside())
		p.mirror()
		target := newServer(t)
		target.restore(p.root, attempt{})
		target.restore(dir, appendAside()).says("after they were brought back, it gets them twice")
	})
	t.Run("get a warning without the journal", func(t *testing.T) {
		p, target, journal := newRestoredMirror(t)
		target.must(os.RemoveAll(journal))
		target.restore(p.purge(2), appendAside()).says("it gets them twice")
	})
	t.Run("get a warning if the journal is damaged", func(t *testing.T) {
		p, target, journal := newRestoredMirror(t)
		target.must(os.Truncate(filepath.Join(journal, "offsets.partial"), 1))
		target.restore(p.purge(2), appendAside()).says("can't tell whether the restore in " + journal)
	})
}

func TestLateTransactionIsNoRepeat(t *testing.T) {
	t.Parallel()
	p := newPurged(t)
	target := newServer(t)
	now := time.Now().UnixMilli()
	p.batch("1")
	p.source.value("a-0", now, 1, "late")
	p.batch("2")
	p.mirror()
	accepting := appendAside()
	accepting.AcceptLoss = true
	target.restore(p.purge(3), accepting)
	p.source.marker("a-0", now, 1, batch.ControlCommit)
	target.restore(p.purge(3), appendAside()).fearsNoRepeats()
	target.has("a-0", "1 2 late")
}

func TestAppendWarnsOfAnotherCommand(t *testing.T) {
	t.Parallel()
	p, target, journal := newRestoredMirror(t)
	again := attempt{command: "with --topic"}
	again.running.Append = true
	target.restore(p.root, again).says("already in a-0, from the restore in " + journal + ": --append adds them again")
	target.has("a-0", "2 3 4 2 3 4")
}

func TestAdviceForEarlyDeletionsKeepsNewName(t *testing.T) {
	t.Parallel()
	p, target, _ := newRestoredMirror(t)
	renamed := attempt{command: "renamed"}
	renamed.Rename = map[string]string{"a": "b"}
	target.restore(p.root, renamed).says("kafka://HOST:PORT --rename=a=b --append")
}
