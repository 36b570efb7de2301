package check

import (
	"encoding/binary"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// Each missing file is one finding. It is damage only if there is no harmless reason.
func TestCheckNotesWhatIsGone(t *testing.T) {
	logs := fixture.Unpack(t, "logs")
	usual, _ := checked(t, logs)
	for _, c := range []struct {
		remove string // files, as a pattern
		at     string // the path of the finding
		want   string
	}{
		{"meta.properties", "meta.properties", "the file is missing"},
		{"codec-none-0/partition.metadata", "codec-none-0/partition.metadata", "the file is missing"},
		{"codec-none-0/leader-epoch-checkpoint", "codec-none-0/leader-epoch-checkpoint", "the file is missing"},
		{"codec-none-0/00000000000000000741.snapshot", "codec-none-0/00000000000000000741.snapshot", "the file is missing"},
		{"__cluster_metadata-0/quorum-state", "__cluster_metadata-0/quorum-state", "the file is missing"},
		{"codec-none-0/00000000000000000000.*", "codec-none-0", "its first segment begins at offset 371, its leader epochs at 0"},
		{"trimmed-0/00000000000000000391.*", "trimmed-0", "its first segment begins at offset 781, its log start at 777"},
		{"edge-0", "recovery-point-offset-checkpoint", "it has offset 100, but the partition has no directory"},
	} {
		t.Run(c.remove, func(t *testing.T) {
			dir := fixture.Copy(t, logs)
			names, err := filepath.Glob(filepath.Join(dir, c.remove))
			if err != nil || len(names) == 0 {
				t.Fatalf("%d files, %v", len(names), err)
			}
			for _, name := range names {
				if err := os.RemoveAll(name); err != nil {
					t.Fatal(err)
				}
			}
			found := moreThan(t, dir, usual)
			damage := c.at == "codec-none-0"
			if len(found) != 1 || found[0].Damage != damage || found[0].Path() != filepath.Join(dir, c.at) || !strings.Contains(found[0].Problem, c.want) {
				t.Errorf("found %+v", found)
			}
		})
	}
}

// If a store has another log directory, that is a note.
func TestCheckNotesMissingDirectory(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 5, "value")})
	fixture.WriteFile(t, filepath.Join(dir, layout.MetaPropertiesFile), []byte("version=1\ndirectory.id=one\n"))
	for dirs, want := range map[string]string{
		`"one"`:               "",
		`"one", "two", "two"`: "p-1 is in another log directory of the store, which is not checked (directory.id two)",
		`"former", "one"`:     "", // the partition was copied here
	} {
		fixture.WriteFile(t, filepath.Join(dir, layout.MarkerFile), []byte(`{"version": 1, "topics": {"p": {"id": "x", "partitions": 3, "dirs": [`+dirs+`]}}}`))
		found, _ := checked(t, dir)
		found = slices.DeleteFunc(found, func(f Finding) bool { return f.File != layout.MarkerFile })
		if want == "" && len(found) == 0 {
			continue
		}
		if len(found) != 1 || found[0].Problem != want || found[0].Damage {
			t.Errorf("%s: found %+v", dirs, found)
		}
	}
}

// A store lists its partitions, so a missing one is damage, even if no checkpoint has it.
func TestCheckFindsMissingPartitions(t *testing.T) {
	for _, c := range []struct {
		name, topic, want string
	}{
		{"missing", `"partitions": 2, "dirs": ["one", "one"]`, "p-1"},
		{"two missing", `"partitions": 3, "dirs": ["one", "one", "one"]`, "p-1 p-2"},
		{"in another directory", `"partitions": 2, "dirs": ["one", "two"]`, ""},
		{"the last one is being deleted", `"partitions": 1, "removing": 1, "dirs": ["one", "one"]`, ""},
		{"the topic is being deleted", `"partitions": 2, "deleting": true, "dirs": ["one", "one"]`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 5, "value")})
			fixture.WriteFile(t, filepath.Join(dir, layout.MetaPropertiesFile), []byte("version=1\ndirectory.id=one\n"))
			fixture.WriteFile(t, filepath.Join(dir, layout.MarkerFile), []byte(`{"version": 1, "topics": {"p": {"id": "x", `+c.topic+`}}}`))
			for _, offsets := range []string{"0\n0\n", "0\n2\np 1 7\np 2 0\n"} {
				fixture.WriteFile(t, filepath.Join(dir, layout.RecoveryPointFile), []byte(offsets))
				found, _ := checked(t, dir)
				var missing []string
				for _, f := range found {
					if f.Damage {
						missing = append(missing, f.TopicPartition)
					}
				}
				if got := strings.Join(missing, " "); got != c.want {
					t.Errorf("with recovery points %q, found %+v", offsets, found)
				}
			}
		})
	}
}

// Without its ID, a directory must still have the partitions that it has a recovery point for.
func TestCheckFindsMissingPartitionWithoutID(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 5, "value")})
	fixture.WriteFile(t, filepath.Join(dir, layout.MarkerFile), []byte(`{"version": 1, "topics": {"p": {"id": "x", "partitions": 3, "dirs": ["one", "one", "two"]}}}`))
	fixture.WriteFile(t, filepath.Join(dir, layout.RecoveryPointFile), []byte("0\n1\np 1 7\n"))
	found, _ := checked(t, dir)
	found = slices.DeleteFunc(found, func(f Finding) bool { return !f.Damage })
	if len(found) != 1 || found[0].TopicPartition != "p-1" {
		t.Errorf("found %+v", found)
	}
}

// An interrupted creation of a topic leaves directories that the next start ignores. Only a partition that the store
// has recorded gets an empty log.
func TestCheckNotesLeftovers(t *testing.T) {
	dir := testbatch.Broker(t, nil)
	fixture.WriteFile(t, filepath.Join(dir, layout.MetaPropertiesFile), []byte("version=1\ndirectory.id=one\n"))
	fixture.WriteFile(t, filepath.Join(dir, layout.MarkerFile), []byte(`{"version": 1, "topics": {"p": {"id": "x", "partitions": 1, "dirs": ["one"]}}}`))
	fixture.MkdirAll(t, filepath.Join(dir, "new-0"))
	found, _ := checked(t, dir)
	got := map[string]string{}
	for _, f := range found {
		got[f.Path()] += f.Recovery
	}
	want := map[string]string{filepath.Join(dir, "p-0"): recoverEmptyLog, filepath.Join(dir, "new-0"): recoverIgnore}
	if !maps.Equal(got, want) {
		t.Errorf("found %+v", found)
	}
}

// The files of deleted segments are one note.
func TestCheckCountsDeletedFiles(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 5, "value")})
	usual, _ := checked(t, dir)
	for i, suffix := range []string{layout.SuffixLog, layout.SuffixOffset, layout.SuffixTime} {
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, suffix)+layout.SuffixDeleted), make([]byte, 10*i))
	}
	found := moreThan(t, dir, usual)
	if len(found) != 1 || found[0].Path() != filepath.Join(dir, "p-0") || found[0].Problem != "files of deleted segments: 3, with 30 bytes in total" {
		t.Errorf("found %+v", found)
	}
}

// Unknown files are no damage.
func TestCheckNotesForeignFiles(t *testing.T) {
	logs := fixture.Unpack(t, "logs")
	usual, _ := checked(t, logs)
	dir := fixture.Copy(t, logs)
	names := []string{"notes.txt", "orders-0", "edge-0/notes.txt"}
	for _, name := range names {
		fixture.WriteFile(t, filepath.Join(dir, name), []byte("x"))
	}
	for _, name := range []string{logdir.LockFile, "recovery-point-offset-checkpoint.tmp"} { // not reported
		fixture.WriteFile(t, filepath.Join(dir, name), nil)
	}
	found := moreThan(t, dir, usual)
	for _, f := range found {
		if name, _ := filepath.Rel(dir, f.Path()); f.Damage || !slices.Contains(names, name) {
			t.Errorf("%+v", f)
		}
	}
	if len(found) != len(names) {
		t.Errorf("%d findings", len(found))
	}
}

// If the .log of the last segment is missing, its index is left.
func TestCheckFindsAMissingLastSegment(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "value")})
	orphan := filepath.Join(dir, "p-0", layout.SegmentFile(3, layout.SuffixOffset))
	fixture.WriteFile(t, orphan, nil)
	if found := damageIn(t, dir); len(found) != 0 {
		t.Errorf("while it is created, found %v", found)
	}
	fixture.WriteFile(t, orphan, []byte{0, 0, 0, 1, 0, 0, 0, 70})
	if found := damageIn(t, dir); len(found) != 1 || !strings.Contains(found[orphan], "00003.log is missing") {
		t.Errorf("found %v", found)
	}
}

// A broker creates checkpoints empty. That is no damage, but a log with records should have an epoch.
func TestCheckOfEmptyCheckpoints(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "value")})
	for _, name := range []string{layout.RecoveryPointFile, layout.LogStartFile, layout.CleanerFile, "replication-offset-checkpoint", "p-0/" + layout.EpochFile} {
		fixture.WriteFile(t, filepath.Join(dir, name), nil)
	}
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.PartitionMetadataFile), []byte("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ\n"))
	found, _ := checked(t, dir)
	epochs := slices.IndexFunc(found, func(f Finding) bool { return f.File == layout.EpochFile && f.Problem == "it has no entries" })
	if slices.ContainsFunc(found, func(f Finding) bool { return f.Damage }) || epochs < 0 {
		t.Errorf("found %+v", found)
	}
}

// The epochs of a log that was upgraded from an old message format begin after its first records.
func TestCheckOfRecordsBeforeEpochs(t *testing.T) {
	for epoch, want := range map[int32]int{-1: 0, 0: 1} {
		first := testbatch.Log(t, 0, 1, "value")
		batch.SetPartitionLeaderEpoch(first, epoch)
		dir := testbatch.Broker(t, map[int64][]byte{0: append(first, testbatch.Log(t, 1, 3, "value")...)})
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.EpochFile), []byte("0\n1\n0 1\n"))
		found, _ := checked(t, dir)
		if found = slices.DeleteFunc(found, func(f Finding) bool { return !strings.Contains(f.Problem, "reappear") }); len(found) != want {
			t.Errorf("with the epoch %d, found %+v", epoch, found)
		}
	}
}

// A broker that runs saves the log start offsets only once a minute.
func TestCheckAfterRecentDeletion(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "value")})
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.EpochFile), []byte("0\n1\n0 2\n"))
	lock, err := disk.OS{}.Lock(filepath.Join(dir, logdir.LockFile))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if found := damageIn(t, dir); len(found) != 0 {
		t.Errorf("found %v", found)
	}
}

// A cleaner removes the records of an aborted transaction before its marker. Until then the index keeps
// the entry.
func TestCheckOfACleanedTransaction(t *testing.T) {
	log := slices.Concat(testbatch.Log(t, 0, 3, "value"), testbatch.Marker(t, 5, 7, batch.ControlAbort), testbatch.Marker(t, 6, 8, batch.ControlCommit), testbatch.Log(t, 7, 9, "value"))
	for _, c := range []struct {
		name           string
		producer, last int64
		damage         int
	}{
		{"the marker", 7, 5, 0},
		{"another producer", 9, 5, 1},
		{"committed", 8, 6, 1},
		{"a record", 7, 7, 1},
		{"no batch", 7, 4, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := testbatch.Broker(t, map[int64][]byte{0: log})
			fixture.WriteFile(t, filepath.Join(dir, layout.CleanShutdownFile), nil) // otherwise a start rebuilds the index
			entry, err := binary.Append([]byte{0, 0}, binary.BigEndian, []int64{c.producer, 3, c.last, c.last + 1})
			if err != nil {
				t.Fatal(err)
			}
			fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixTxn)), entry)
			if found := damageIn(t, dir); len(found) != c.damage {
				t.Errorf("found %v", found)
			}
		})
	}
}

// Partitions without a directory are reported in the order of their names.
func TestCheckSortsMissingPartitions(t *testing.T) {
	dir := testbatch.Broker(t, nil)
	fixture.WriteFile(t, filepath.Join(dir, layout.RecoveryPointFile), []byte("0\n6\nf 0 1\nd 0 1\nb 0 1\na 0 1\nc 0 1\ne 0 1\n"))
	found, _ := checked(t, dir)
	var names []string
	for _, f := range found {
		if f.File == layout.RecoveryPointFile {
			names = append(names, f.TopicPartition)
		}
	}
	if got := strings.Join(names, " "); got != "a-0 b-0 c-0 d-0 e-0 f-0" {
		t.Errorf("found %s", got)
	}
}

// moreThan returns the findings in a directory that are not among the usual ones.
func moreThan(t *testing.T, dir string, usual []Finding) []Finding {
	t.Helper()
	found, _ := checked(t, dir)
	return slices.DeleteFunc(found, func(f Finding) bool {
		return slices.ContainsFunc(usual, func(u Finding) bool {
			f.LogDir = u.LogDir
			return f == u
		})
	})
}
