package promises

import (
	"os"
	"path/filepath"
	"testing"
)

// writePolicy lets a program write a store whose topic is compacted by a server property, and a copy of it. The topic has two old
// records with the same key, and one with another key, each in its own segment.
func writePolicy(t *testing.T, old program) {
	t.Helper()
	for ending, signal := range endings {
		dir := t.TempDir()
		m := old.create(t, dir, "-c log.cleanup.policy=compact -c log.index.size.max.bytes=4096 data")
		m.createTopic("table", 1, "segment.bytes=100")
		for _, r := range [][2]string{{"anna", "Bern"}, {"anna", "Berlin"}, {"ben", "Bonn"}} {
			m.write("table-0/write.jsonl", jsonLine(t, object{"timestamp": longAgo.UnixMilli(), "key": r[0], "value": r[1]}))
		}
		check(t, os.CopyFS(filepath.Join(dir, "copy"), os.DirFS(m.path("raw"))))
		m.end(signal)
		policyFormat.pack(t, ending, dir, "data", "copy")
	}
}

// TestSavedCompactionStays checks that a compaction that an earlier commit has remembered stays with the topics that had it,
// without retention, and that new topics don't get it.
func TestSavedCompactionStays(t *testing.T) {
	if *writer != "" {
		writePolicy(t, program(*writer))
	}
	policyFormat.forEach(t, func(t *testing.T, dir string) {
		for _, store := range []string{"data", "copy"} {
			current.run(t, dir, "klogfs check "+store)
			m := current.mount(t, dir, store)
			m.createTopic("events", 1, "segment.bytes=100")
			for _, value := range []string{"paid", "shipped", "returned"} {
				m.write("events-0/write.tsv", "anna\t"+value+"\n")
			}
			m.stop()
			current.run(t, dir, "klogfs clean "+store)
			current.run(t, dir, "klogfs compact "+store)
			checkEqual(t, "the table of "+store, current.run(t, dir, "klogfs cat "+store+" table"), "Berlin\nBonn\n")
			checkEqual(t, "the events of "+store, current.run(t, dir, "klogfs cat "+store+" events"), "paid\nshipped\nreturned\n")
		}
	})
}
