package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/internal/backup/restore"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// newLosing returns a cluster whose partition a-1 has the value kept, and an attempt with --append.
func newLosing(t *testing.T) (*purged, attempt) {
	p := newPurged(t)
	p.must(p.store.AddPartition(teststore.ParsePartition(t, "a-1")))
	p.source.value("a-1", time.Now().UnixMilli(), noProducer, "kept")
	appending := attempt{}
	appending.running.Append = true
	return p, appending
}

// lose appends a value to a-1, lets the cluster lose all but its first record, and returns what the mirror sets aside.
func (p *purged) lose(value string) aside.Entry {
	p.t.Helper()
	p.source.value("a-1", time.Now().UnixMilli(), noProducer, value)
	p.mirror()
	_, err := p.source.part("a-1").TruncateTo(1)
	p.must(err)
	p.mirror()
	return p.lastSetAside()
}

// lastSetAside returns the newest directory, which must have no damage.
func (p *purged) lastSetAside() aside.Entry {
	p.t.Helper()
	entries, err := aside.List(disk.OS{}, p.root)
	p.must(err)
	e := slices.MaxFunc(entries, func(a, b aside.Entry) int { return a.Since.Compare(b.Since) })
	_, err = backup.Medium{}.CheckSetAside(p.t.Context(), p.root, e, check.Options{Found: func(f check.Finding) {
		if f.Damage {
			p.t.Errorf("%s: %s", f.Path(), f.Problem)
		}
	}})
	p.must(err)
	return e
}

func TestLostRecordsAreRestoredOnce(t *testing.T) {
	t.Parallel()
	p, a := newLosing(t)
	first, second := p.lose("first"), p.lose("second")
	for _, name := range []string{aside.FragmentFile, layout.CleanerFile} { // as from an earlier release
		p.must(os.Remove(filepath.Join(second.Dir, name)))
	}
	for _, e := range []aside.Entry{first, p.lastSetAside(), first, second} {
		a.command = e.Dir
		o := p.restore(e.Dir, a)
		for _, subject := range []string{"offsets", "acls", "access"} {
			o.hasItems(subject)
		}
		messages := fmt.Sprint(o.messages, o.Checklist)
		if strings.Contains(messages, "tiered") || !strings.HasSuffix(e.RestoreCommand(""), "--append") {
			t.Errorf("%s: %s", e.RestoreCommand(""), messages)
		}
	}
	a.command = "another"
	p.refuses(first.Dir, a, "already in a-1")
	p.has("a-1", "kept first second")
	if got := values(t, run(t, first.Dir, restore.Options{}).open(), "a-1"); got != "first" {
		t.Errorf("the disk has %s", got)
	}
}

// TestLostRecordsOfCompactedTopic: the mirror sets the whole log aside, but only the lost and committed records come back.
func TestLostRecordsOfCompactedTopic(t *testing.T) {
	t.Parallel()
	p, a := newLosing(t)
	p.alter("cleanup.policy", "compact")
	now := time.Now().UnixMilli()
	for producer, value := range []string{"committed", "aborted", "open"} {
		p.source.value("a-1", now, int64(producer), value)
	}
	p.source.marker("a-1", now, 0, batch.ControlCommit)
	p.source.marker("a-1", now, 1, batch.ControlAbort)
	e := p.lose("plain")
	if command := e.RestoreCommand(""); !strings.Contains(command, "--rename=a=a-1-") {
		t.Errorf("got %s", command)
	}
	a.running.Append = false
	a.Rename = map[string]string{"a": "b"}
	a.AcceptLoss = true
	for range 2 {
		p.restore(e.Dir, a).says("whose end isn't among the lost records")
		p.has("b-1", "committed plain")
	}
	p.must(os.Truncate(filepath.Join(e.Dir, "a-1", layout.SegmentFile(0, layout.SuffixLog)), 0))
	newServer(t).refuses(e.Dir, a, "damaged")
}

// TestLossWhileCompactionWaits: the new copy is of the compacted log, so all of the old one comes back, and stays.
func TestLossWhileCompactionWaits(t *testing.T) {
	t.Parallel()
	p, a := newLosing(t)
	p.mirror()
	p.alter("cleanup.policy", "compact")
	a.Rename = map[string]string{"a": "b"}
	p.restore(p.lose("lost").Dir, a).says("compaction was turned on lately", "may be a whole copy")
	p.has("b-1", "kept lost")
}
