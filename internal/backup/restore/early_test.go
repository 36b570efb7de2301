package restore_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/mirror"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

// purged is a cluster with the topic a, and its mirror.
type purged struct {
	*server
	source *source
	root   string
}

func newPurged(t *testing.T) *purged {
	s := newServer(t)
	teststore.NewTopic(t, s.store, "a", nil)
	return &purged{server: s, source: &source{Store: s.store, t: t, sequences: map[string]int32{}}, root: t.TempDir()}
}

// batch appends one batch.
func (p *purged) batch(values ...string) {
	_, err := p.source.part("a-0").AppendBatch(testbatch.New(p.t, batch.BuilderOptions{}, testbatch.Keyed(time.Now().UnixMilli(), values...)))
	p.must(err)
}

func (p *purged) mirror() {
	p.t.Helper()
	store, err := logstore.OpenMirror(p.root, logstore.MirrorOptions{ClusterID: p.ID()})
	p.must(err)
	opts := mirror.Options{Once: true, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)}
	p.must(mirror.New(p.Client, store, opts).Run(p.t.Context()))
	p.must(store.Close())
}

// purge deletes the records below an offset, runs the mirror, and returns the directory that it has set aside.
func (p *purged) purge(offset int64) string {
	p.t.Helper()
	_, err := p.source.part("a-0").DeleteRecords(offset)
	p.must(err)
	p.mirror()
	dirs, _ := filepath.Glob(filepath.Join(p.root, "*-stray"))
	if len(dirs) != 1 {
		p.t.Fatalf("the mirror has set aside %v", dirs)
	}
	return dirs[0]
}

func TestEarlyDeletionsAreRestoredOnce(t *testing.T) {
	t.Parallel()
	appending := attempt{}
	appending.running.Append = true
	t.Run("into their own topic", func(t *testing.T) {
		p := newPurged(t)
		p.batch("1", "2", "3", "4")
		p.mirror()
		p.restore(p.purge(1), appending)
		p.has("a-0", "2 3 4 1")
		p.restore(p.purge(3), appending).says("leaving out the records that were restored before")
		p.has("a-0", "4 1 2 3")
		p.mirror()
		dir := p.purge(7)
		for range 2 {
			p.restore(dir, appending)
			p.has("a-0", "4 1 2 3")
		}
	})
	t.Run("again, if they were deleted before the mirror had them", func(t *testing.T) {
		p := newPurged(t)
		p.batch("1", "2")
		p.mirror()
		p.restore(p.purge(2), appending)
		p.restore(p.purge(4), appending)
		p.has("a-0", "1 2")
	})
	t.Run("after the directory was moved", func(t *testing.T) {
		p := newPurged(t)
		p.batch("1", "2", "3")
		p.mirror()
		p.restore(p.purge(1), appending)
		dir := p.purge(2)
		kept := filepath.Join(t.TempDir(), filepath.Base(dir))
		p.must(os.Rename(dir, kept))
		fromKept := appending
		fromKept.command = kept
		for range 2 {
			p.restore(kept, fromKept).says("leaving out the records that were restored before")
			p.has("a-0", "3 1 2")
		}
	})
	t.Run("with transactions", func(t *testing.T) {
		p := newPurged(t)
		target := newServer(t)
		now := time.Now().UnixMilli()
		p.source.value("a-0", now, 1, "late")
		p.source.value("a-0", now, 2, "first")
		p.source.value("a-0", now, 3, "aborted")
		p.batch("x", "y")
		p.source.value("a-0", now, 2, "second")
		p.source.marker("a-0", now, 2, batch.ControlCommit)
		p.source.marker("a-0", now, 3, batch.ControlAbort)
		p.mirror()
		target.restore(p.purge(4), acceptingOpen).says("whose end the mirror lacks")
		target.has("a-0", "first x")
		p.source.marker("a-0", now, 1, batch.ControlCommit)
		dir := p.purge(6)
		target.restore(dir, attempt{})
		target.has("a-0", "first x late y second")
		target.deleteTopic("a")
		target.restore(dir, attempt{})
		target.has("a-0", "late first x y second")
	})
	t.Run("after an interruption", func(t *testing.T) {
		p := newPurged(t)
		target := newServer(t)
		p.batch("1", "2", "3")
		p.mirror()
		target.interrupt(p.purge(1))
		dir := p.purge(2)
		for _, want := range []string{"1", "1 2"} {
			target.restore(dir, attempt{})
			target.has("a-0", want)
		}
	})
}

// TestShortenedRetentionIsNotRestored: the script must not delete the records for the same reason again.
func TestShortenedRetentionIsNotRestored(t *testing.T) {
	t.Parallel()
	p := newPurged(t)
	p.alter("retention.ms", "-1")
	p.source.count("a-0", 2)
	p.mirror()
	p.alter("retention.ms", "1000")
	dir := p.purge(2)

	elsewhere := newServer(t)
	fileHas(t, elsewhere.restore(dir, attempt{}).RunningReport.RetentionFile, "--topic=a --delete-config retention.bytes ||")

	p.restore(dir, attempt{}).says("the cluster has a shorter retention.ms for a than the backup, which would delete restored records")
}

func TestSetAsideWithoutFirstSegment(t *testing.T) {
	t.Parallel()
	deletions := map[string]func(*purged){
		"records": func(p *purged) { p.purge(6) },
		"topic":   func(p *purged) { p.deleteTopic("a") },
	}
	for name, remove := range deletions {
		t.Run(name, func(t *testing.T) {
			p := newPurged(t)
			p.alter("segment.bytes", "1500000")
			for range 6 {
				p.batch(strings.Repeat("x", 300_000))
			}
			p.mirror()
			remove(p)
			p.mirror()
			segments, _ := filepath.Glob(filepath.Join(p.root, "*-stray/a-0/*.log"))
			if len(segments) < 2 {
				t.Fatalf("the mirror has set aside %v", segments)
			}
			p.must(os.Remove(segments[0]))
			dir := filepath.Dir(filepath.Dir(segments[0]))
			newServer(t).refuses(dir, attempt{}, "damage")
		})
	}
}
