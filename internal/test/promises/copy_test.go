package promises

import (
	"os"
	"path/filepath"
	"testing"
)

// writeCopies lets a program write a store whose topics have an old record each, and two copies. It appends to one of them.
func writeCopies(t *testing.T, old program) {
	t.Helper()
	const flags = "-c log.retention.hours=-1 -c log.index.size.max.bytes=4096 "
	record := jsonLine(t, object{"timestamp": longAgo.UnixMilli(), "value": "old"})
	for ending, signal := range endings {
		dir := t.TempDir()
		m := old.create(t, dir, flags+"data")
		m.createTopic("audit", 1)
		m.createTopic("idle", 1, "retention.ms=1000")
		m.createTopic("used", 1, "retention.ms=1000")
		for _, topic := range []string{"audit", "idle", "used"} {
			m.write(topic+"-0/write.jsonl", record)
		}
		for _, name := range []string{"new", "opened"} {
			check(t, os.CopyFS(filepath.Join(dir, name), os.DirFS(m.path("raw"))))
		}
		m.end(signal)
		m = old.mount(t, dir, flags+"opened")
		m.write("used-0/write.jsonl", record)
		m.end(signal)
		copyFormat.pack(t, ending, dir, "data", "new", "opened")
	}
}

// TestCopiesKeepRecords checks that the remembered properties and the waits of earlier commits still hold back retention.
func TestCopiesKeepRecords(t *testing.T) {
	if *writer != "" {
		writeCopies(t, program(*writer))
	}
	copyFormat.forEach(t, func(t *testing.T, dir string) {
		for store, want := range map[string][]string{"data": nil, "new": {"audit", "idle", "used"}, "opened": {"audit", "idle"}} {
			current.run(t, dir, "klogfs check "+store)
			m := current.mount(t, dir, store)
			var status struct{ CleanupWaits struct{ Topics []string } }
			check(t, readJSON(m.path("status.json"), &status))
			checkEqual(t, "the waiting topics of "+store, status.CleanupWaits.Topics, want)
			m.stop()
			current.run(t, dir, "klogfs clean "+store)
			checkEqual(t, "the records of "+store, current.run(t, dir, "klogfs cat --count "+store+" audit idle used"), "1\n")
		}
	})
}
