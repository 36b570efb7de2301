package promises

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"klogfs/batch"
)

// writeRestores lets a program restore one store into another that it serves, and begin to catch up. For each ending of
// the catch-up, it packs both stores and the state directory.
func writeRestores(t *testing.T, old program) {
	t.Helper()
	const flags = "-c log.index.size.max.bytes=4096 -c offsets.topic.num.partitions=2 "
	for ending, signal := range endings {
		dir := realPath(t, t.TempDir())
		m := old.create(t, dir, flags+"--allow-delete -c log.retention.ms=-1 --isolation "+committed+" backup")
		m.createTopic("orders", 2)
		m.createTopic("state", 1, "cleanup.policy=compact")
		fillBackup(t, m, 0)
		m.write("orders-1/log-start-offset", "5\n")
		s := old.serve(t, dir, flags+"--create "+targetSource)
		old.run(t, dir, restoreCommand(s))
		fillBackup(t, m, 1)
		m.contents().save(t, filepath.Join(dir, "want", committed))
		m.stop()

		interrupt(t, dir, s, old.start(t, dir, restoreCommand(s)+" --catch-up --rate 3000"), signal)
		s.stop()
		moveJournal(t, dir, dir, archivePath)
		restoreFormat.pack(t, ending, dir, "backup", "target", "state", "want")
	}
}

// fillBackup writes records whose offsets change in a restore, and groups all over them. part is 0 or 1.
func fillBackup(t *testing.T, m *mount, part int32) {
	t.Helper()
	for i := 60 * part; i < 60*(part+1); i++ {
		m.write("orders-0/write.batch", transactional(t, 7, 2*i, "committed")+transactional(t, 8, 2*i, "aborted")+
			marker(t, 7, batch.ControlCommit)+marker(t, 8, batch.ControlAbort))
		m.write("orders-0/write.jsonl", variedRecord(t, int(i)))
		m.write("orders-1/write.jsonl", variedRecord(t, int(i)))
	}
	m.write("groups/billing/orders-1/offset", "30\n")
	// Each round above takes 7 offsets, so the groups are at all kinds of records. The last one is at the end.
	for offset := 0; offset <= 420; offset += 30 {
		m.write(fmt.Sprintf("groups/at-%d/orders-0/offset", offset), fmt.Sprintln(offset*int(part+1)))
	}

	for i := range 60 {
		m.write("state-0/write.jsonl", jsonLine(t, object{
			"timestamp": longAgo.UnixMilli(), "key": fmt.Sprint("k", i%8), "value": fmt.Sprint(strings.Repeat("long ", 20), i),
		}))
	}
	m.write("groups/billing/state-0/offset", "50\n")
}

// interrupt ends a restore in its middle. After SIGKILL, the target has records that the journal lacks.
func interrupt(t *testing.T, dir string, target *server, restore *process, signal syscall.Signal) {
	t.Helper()
	before := target.records()
	restore.until(func() error {
		if noted, _ := journaled(t, dir); noted <= before || target.records() <= noted {
			return errors.New("the journal has no new records, or all that the target has")
		}
		return nil
	})
	check(t, restore.cmd.Process.Signal(signal))
	<-restore.ended

	noted, total := journaled(t, dir)
	stored := target.records()
	t.Logf("%v: of %d records, the target has %d, and the journal %d", signal, total, stored, noted)
	if stored == total || signal == syscall.SIGKILL && stored == noted {
		t.Fatal("the signal came too late: write the archives again")
	}
}

// journaled returns how many records the journal has noted as stored, and how many the restore has in all.
func journaled(t *testing.T, dir string) (noted, total int64) {
	t.Helper()
	names, err := fs.Glob(os.DirFS(dir), journalPattern)
	check(t, err)
	if len(names) == 0 {
		return 0, 0
	}
	var journal struct {
		State struct {
			Topics map[string]struct {
				Partitions []struct {
					Earlier, Records int64
					Mark             struct{ Records int64 }
				}
			}
		}
	}
	check(t, readJSON(filepath.Join(dir, names[0]), &journal))
	for _, topic := range journal.State.Topics {
		for _, p := range topic.Partitions {
			noted += p.Earlier + p.Mark.Records
			total += p.Earlier + p.Records
		}
	}
	return noted, total
}

// records returns the number of records in all topics but the internal ones.
func (s *server) records() (sum int64) {
	s.t.Helper()
	ends, err := s.admin.ListEndOffsets(s.t.Context())
	check(s.t, err)
	check(s.t, ends.Error())
	for _, end := range ends.Offsets().Sorted() {
		sum += end.At
	}
	return sum
}
