package promises

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// targetSource is like storeSource, for the store that stands in for the cluster of a restore.
const targetSource = "-c log.retention.ms=-1 -c log.cleaner.enable=false target"

// restoreCommand returns the command of the restore in an archive.
func restoreCommand(target *server) string {
	return "klogfs restore --state-dir state --rename orders=restored backup kafka://" + target.address
}

// restoredNames has the name in the target for each partition of the backup.
var restoredNames = map[string]string{"orders-0": "restored-0", "orders-1": "restored-1", "state-0": "state-0"}

// TestRestoresGoOn finishes the restores and catch-ups into a running cluster that earlier commits have begun.
func TestRestoresGoOn(t *testing.T) {
	if *writer != "" {
		writeRestores(t, program(*writer))
	}
	restoreFormat.forEach(t, func(t *testing.T, dir string) {
		moveJournal(t, dir, archivePath, realPath(t, dir))
		s := current.serve(t, dir, targetSource)
		if len(finishedJournals(t, dir)) == 0 {
			current.run(t, dir, restoreCommand(s))
		}
		current.run(t, dir, restoreCommand(s)+" --catch-up")
		s.stop()
		current.run(t, dir, "klogfs check target")

		backup := wanted(t, dir, committed)
		table := readOffsetTable(t, dir)
		m := current.mount(t, dir, "--read-only "+targetSource)
		for old, name := range restoredNames {
			want, oldOffsets := splitOffsets(t, backup[old+"/records.jsonl"])
			got, _ := splitOffsets(t, m.read(name+"/records.jsonl"))
			checkEqual(t, "the records of "+name, got, want)
			checkEqual(t, "the old offsets of "+name+" in offsets.csv", table[name], oldOffsets)
			checkEqual(t, "the groups of "+name, groupOffsets(t, m.contents(), name), translate(groupOffsets(t, backup, old), oldOffsets))
		}
		// Only the journal knows that compaction was turned off for the restore.
		if config := string(m.read("topics/state/config")); !slices.Contains(strings.Fields(config), "cleanup.policy=compact") {
			t.Errorf("the topic state isn't compacted:\n%s", config)
		}
		m.stop()
	})
}

// splitOffsets returns the parts of some records that a restore keeps, and their offsets.
func splitOffsets(t *testing.T, jsonl []byte) (records []object, offsets []int) {
	t.Helper()
	for _, document := range documents(t, jsonl) {
		r := document.(object)
		records = append(records, object{"timestamp": r["timestamp"], "key": r["key"], "value": r["value"], "headers": r["headers"]})
		offsets = append(offsets, number(t, r["offset"].(json.Number).String()))
	}
	return records, offsets
}

// groupOffsets returns the offset of each group in a partition.
func groupOffsets(t *testing.T, c contents, partition string) map[string]int {
	t.Helper()
	offsets := map[string]int{}
	for name, content := range c {
		if group, ok := strings.CutSuffix(name, "/"+partition+"/offset"); ok {
			offsets[path.Base(group)] = number(t, string(content))
		}
	}
	if len(offsets) == 0 {
		t.Errorf("no group has an offset in %s", partition)
	}
	return offsets
}

// translate returns the new offsets of some groups: the number of restored records that each has read.
func translate(groups map[string]int, oldOffsets []int) map[string]int {
	translated := map[string]int{}
	for group, offset := range groups {
		translated[group], _ = slices.BinarySearch(oldOffsets, offset)
	}
	return translated
}

// readOffsetTable returns the old offsets in offsets.csv for each partition of the target. Their indexes are the new offsets.
func readOffsetTable(t *testing.T, dir string) map[string][]int {
	t.Helper()
	rows, err := csv.NewReader(strings.NewReader(string(readFile(t, find(t, dir, "state/*/offsets.csv")[0])))).ReadAll()
	check(t, err)
	table := map[string][]int{}
	for _, row := range rows[1:] { // old_topic,new_topic,partition,old_offset,new_offset,records
		name := row[1] + "-" + row[2]
		checkEqual(t, fmt.Sprint("the new offset of the row ", row), number(t, row[4]), len(table[name]))
		for i := range number(t, row[5]) {
			table[name] = append(table[name], number(t, row[3])+i)
		}
	}
	return table
}

func number(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(text))
	check(t, err)
	return n
}
