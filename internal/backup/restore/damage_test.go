package restore_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

// batchSize is that of each batch of source.count.
const batchSize = 70

func segmentOf(dir string, base int64, suffix string) string {
	return filepath.Join(dir, "a-0", layout.SegmentFile(base, suffix))
}

func TestDamage(t *testing.T) {
	edit := func(base int64, change func([]byte) []byte) func(string) {
		return func(dir string) { fixture.EditFile(t, segmentOf(dir, base, layout.SuffixLog), change) }
	}
	overwrite := func(b []byte) []byte {
		copy(b[batchSize+6:], "1BSd")
		return b
	}
	remove := func(pattern string) func(string) {
		return func(dir string) {
			names, _ := filepath.Glob(filepath.Join(dir, pattern))
			for _, name := range names {
				os.RemoveAll(name)
			}
		}
	}
	for name, test := range map[string]struct {
		damage      func(dir string)
		named, left string
	}{
		"a value":                      {edit(3, fixture.Flip(2*batchSize-2)), "00000000000000000003.log", "1 2 3 4 6 7 8 9"},
		"a timestamp":                  {edit(0, fixture.Flip(36)), "00000000000000000000.log", "2 3 4 5 6 7 8 9"},
		"a length":                     {edit(3, fixture.Flip(10)), "wrong length", "1 2 3 4 5 6 7 8 9"},
		"an offset":                    {edit(3, fixture.Flip(batchSize+5)), "00000000000000000003.log", "1 2 3 4 6 7 8 9"},
		"an offset and a length":       {edit(6, overwrite), "70 bytes of a damaged record batch", "1 2 3 4 5 6 7 9"},
		"the last offset":              {edit(6, fixture.Flip(2*batchSize+5)), "instead of 8", "1 2 3 4 5 6 7 8"},
		"the last offset of a segment": {edit(3, fixture.Flip(2*batchSize+7)), "base offset 21 instead of 5", "1 2 3 4 5 7 8 9"},
		"the last batch":               {edit(6, fixture.Flip(3*batchSize-2)), "00000000000000000006.log", "1 2 3 4 5 6 7 8"},
		"a short segment":              {edit(3, func(b []byte) []byte { return b[:batchSize+9] }), "00000000000000000003.log", "1 2 3 4 7 8 9"},
		"a short log":                  {edit(6, func(b []byte) []byte { return b[:batchSize] }), "the log ends at 7", "1 2 3 4 5 6 7"},
		"a missing segment":            {remove("a-0/*03.*"), "a segment between them is missing", "1 2 3 7 8 9"},
		"the first segment":            {remove("a-0/*00.*"), "first segment begins at offset 3", "4 5 6 7 8 9"},
		"all segments":                 {remove("a-0/0*"), "the records between are lost", ""},
		"a missing partition":          {remove("a-0"), "a-0: the partition's directory is missing", ""},
		"another topic": {func(dir string) {
			fixture.WriteFile(t, dir+"/a-0/partition.metadata", layout.EncodePartitionMetadata(layout.NewUUID()))
		}, "from another topic", "1 2 3 4 5 6 7 8 9"},
		"cluster.json": {func(dir string) { os.Remove(asMirror(t, dir, "") + "/cluster.json") }, "ACLs, quotas", "1 2 3 4 5 6 7 8 9"},
		"klogfs.json":  {func(dir string) { os.Remove(asMirror(t, dir, "") + "/klogfs.json") }, "such as retention", "1 2 3 4 5 6 7 8 9"},
		"an ACL":       {func(dir string) { asMirror(t, dir, `,"acls":[{"operation":"FLY"}]`) }, "can't restore the ACL", "1 2 3 4 5 6 7 8 9"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(t, "a-0")
			s.count("a-0", 9)
			test.damage(s.closed())
			// The cut is after all records, but a damaged timestamp is after the cut.
			for _, until := range []*int64{nil, new(int64(100))} {
				r := try(t, s.dir, restore.Options{Until: until})
				if _, err := os.Stat(r.dir); !errors.Is(r.err, restore.ErrDamaged) || err == nil {
					t.Fatalf("the error is %v, and that of the target %v", r.err, err)
				}
				r.says("damage: ", test.named)
				r = run(t, s.dir, restore.Options{Until: until, SkipDamage: true})
				r.says("damage: ", test.named)
				restored := r.open()
				if got, end := values(t, restored, "a-0"), teststore.Partition(t, restored, "a-0").EndOffset(); got != test.left || end != 9 || r.Damage == 0 {
					t.Errorf("got %q up to offset %d with damage in %d places, want %q up to 9", got, end, r.Damage, test.left)
				}
			}
		})
	}
}

// TestJumpAmongReplicas: a last batch whose base offset nothing confirms doesn't beat an intact replica.
func TestJumpAmongReplicas(t *testing.T) {
	jump := append(testbatch.Log(t, 0, 2, "v"), testbatch.Values(t, 2+1<<16, 1, "v2")...)
	for name, test := range map[string]struct {
		other []byte
		want  string
		end   int64
	}{
		"longer":       {testbatch.Log(t, 0, 4, "v"), "v0 v1 v2 v3", 4},
		"up to it":     {testbatch.Log(t, 0, 2, "v"), "v0 v1", 2},
		"shorter":      {testbatch.Log(t, 0, 1, "v"), "v0 v1 v2", 3 + 1<<16},
		"the same gap": {jump, "v0 v1 v2", 3 + 1<<16},
	} {
		t.Run(name, func(t *testing.T) {
			first := testbatch.Broker(t, map[int64][]byte{0: jump})
			second := testbatch.Broker(t, map[int64][]byte{0: test.other})
			r := run(t, first, restore.Options{Backup: []string{second}})
			r.says("may be damaged")
			restored := r.open()
			if got, end := values(t, restored, "p-0"), teststore.Partition(t, restored, "p-0").EndOffset(); got != test.want || end != test.end {
				t.Errorf("got %q up to offset %d, want %q up to %d", got, end, test.want, test.end)
			}
		})
	}
}

// TestHarmlessDamage: the restore names it, but needs nothing that is damaged.
func TestHarmlessDamage(t *testing.T) {
	s := newSource(t, "a-0", "b-0")
	s.count("a-0", 9)
	s.count("b-0", 2)
	fixture.EditFile(t, segmentOf(s.closed(), 0, layout.SuffixOffset), fixture.Flip(7))
	fixture.EditFile(t, segmentOf(s.dir, 6, layout.SuffixLog), fixture.Flip(3*batchSize-2))
	fixture.EditFile(t, filepath.Join(s.dir, "b-0", layout.SegmentFile(0, layout.SuffixLog)), fixture.Flip(batchSize-2))
	opts := restore.Options{Until: new(int64(7))}
	opts.Topics.Include = []string{"a"}
	r := run(t, s.dir, opts)
	r.says("rebuilding damaged indexes: "+segmentOf(s.dir, 0, layout.SuffixOffset), "damage after the cut")
	if got := values(t, r.open(), "a-0"); got != "1 2 3 4 5 6 7" || r.Damage != 0 {
		t.Errorf("got %q with damage in %d places", got, r.Damage)
	}
}

// TestDamagedTransactions: aborted records stay hidden.
func TestDamagedTransactions(t *testing.T) {
	for name, damage := range map[string]func(dir string){
		"marker": func(dir string) { fixture.EditFile(t, segmentOf(dir, 1, layout.SuffixLog), fixture.Flip(66)) },
		"segment": func(dir string) {
			for _, suffix := range []string{layout.SuffixLog, layout.SuffixTxn} {
				os.Remove(segmentOf(dir, 1, suffix))
			}
		},
		"index": func(dir string) { os.Remove(segmentOf(dir, 1, layout.SuffixTxn)) },
	} {
		s := newSource(t, "a-0")
		s.value("a-0", 1, 7, "x")
		teststore.Roll(t, s.part("a-0"))
		s.marker("a-0", 2, 7, batch.ControlAbort)
		teststore.Roll(t, s.part("a-0"))
		s.value("a-0", 3, 7, "y")
		s.marker("a-0", 4, 7, batch.ControlCommit)
		damage(s.closed())
		if got := values(t, run(t, s.dir, restore.Options{SkipDamage: true}).open(), "a-0"); got != "y" {
			t.Errorf("with a damaged %s: got %q, want y", name, got)
		}
	}
}

// TestLossBeforeCut: the lost segment may have had records from before the cut.
func TestLossBeforeCut(t *testing.T) {
	s := newSource(t, "a-0")
	s.count("a-0", 9)
	s.closed()
	for _, suffix := range []string{layout.SuffixLog, layout.SuffixOffset, layout.SuffixTime} {
		s.must(os.Remove(segmentOf(s.dir, 3, suffix)))
	}
	if r := try(t, s.dir, restore.Options{Until: new(int64(6))}); !errors.Is(r.err, restore.ErrDamaged) {
		t.Errorf("the error is %v", r.err)
	}
}

func TestDamagedMetadataLog(t *testing.T) {
	hostile, err := coordinator.EncodeMetadata(&coordinator.TopicRecord{Name: "../x$(id)", TopicID: layout.NewUUID()})
	if err != nil {
		t.Fatal(err)
	}
	for base, want := range map[int64]string{0: "holds a character other than", 5: "no snapshot of the records below offset 5"} {
		dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "v")})
		fixture.MkdirAll(t, dir+"/__cluster_metadata-0")
		fixture.WriteFile(t, dir+"/__cluster_metadata-0/"+layout.SegmentFile(base, layout.SuffixLog), testbatch.Values(t, base, 1, string(hostile)))
		r := run(t, dir, restore.Options{SkipDamage: true})
		if r.says(want); r.Damage == 0 || r.Topics != 1 {
			t.Errorf("restored %d topics, with damage in %d places", r.Topics, r.Damage)
		}
	}
}

// TestSeveralDirectories: a second directory has a partition of another topic with the same name.
func TestSeveralDirectories(t *testing.T) {
	first, second := newSource(t, "a-0"), newSource(t, "a-0", "a-1")
	second.count("a-1", 2)
	second.closed()
	second.must(errors.Join(os.RemoveAll(second.dir+"/a-0"), os.Remove(second.dir+"/"+layout.MarkerFile)))
	r := try(t, first.closed(), restore.Options{Backup: []string{second.dir}})
	if r.says("a-1/partition.metadata", "from another topic"); !errors.Is(r.err, restore.ErrDamaged) {
		t.Errorf("the error is %v", r.err)
	}
}

func TestStrayDirectory(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "v")})
	if err := os.CopyFS(dir+"/old-2147483647", os.DirFS(dir+"/p-0")); err != nil {
		t.Fatal(err)
	}
	if r := try(t, dir, restore.Options{}); r.err == nil || !strings.Contains(r.err.Error(), "topic old would have 2147483647 partitions") {
		t.Errorf("the error is %v", r.err)
	}
}

func TestLostOffsetsAreNamed(t *testing.T) {
	s := newSource(t, "a-0")
	s.count("a-0", 9)
	fixture.EditFile(t, segmentOf(s.closed(), 0, layout.SuffixLog), fixture.Flip(2*batchSize-2))
	s.must(os.Remove(segmentOf(s.dir, 3, layout.SuffixLog)))
	fixture.WriteFile(t, filepath.Join(s.dir, layout.RecoveryPointFile), []byte("junk"))
	run(t, s.dir, restore.Options{SkipDamage: true}).says("these offsets are lost: 1 to 1 of a-0, 3 to 5 of a-0\n", "can't tell whether the logs are complete")

	fixture.WriteFile(t, filepath.Join(s.dir, layout.MarkerFile), []byte("junk"))
	r := try(t, s.dir, restore.Options{SkipDamage: true})
	if r.says("first move this file away"); !errors.Is(r.err, restore.ErrDamaged) {
		t.Errorf("the error is %v", r.err)
	}
}

// TestLostSegment: in each case, the segment with offset 2 is lost with its indexes.
func TestLostSegment(t *testing.T) {
	write := func(lost func(*source), remove ...string) string {
		s := newSource(t, "a-0")
		s.value("a-0", 1, 7, "aborted")
		s.value("a-0", 9, 8, "committed")
		teststore.Roll(t, s.part("a-0"))
		s.marker("a-0", 2, 7, batch.ControlAbort)
		lost(s)
		teststore.Roll(t, s.part("a-0"))
		s.marker("a-0", 3, 7, batch.ControlCommit)
		s.marker("a-0", 9, 8, batch.ControlCommit)
		names, _ := filepath.Glob(segmentOf(s.closed(), 2, ".*"))
		for _, name := range remove {
			names = append(names, filepath.Join(s.dir, "a-0", name))
		}
		for _, name := range names {
			s.must(os.Remove(name))
		}
		return s.dir
	}
	// After the cut, the producer's next marker is that of another transaction.
	r := run(t, write(func(s *source) { s.value("a-0", 2, 7, "next") }), restore.Options{Until: new(int64(5)), AcceptLoss: true})
	r.says(openAtEnd)
	if got := values(t, r.open(), "a-0"); got != "" {
		t.Errorf("with a cut before it: got %q", got)
	}
	// Without the next snapshot, one lost offset could be the marker of either producer.
	r = try(t, write(func(*source) {}, layout.SegmentFile(3, layout.SuffixProducers)), restore.Options{SkipDamage: true})
	if r.err == nil || !strings.Contains(r.err.Error(), "can't tell which transactions have ended in the lost offsets 2 to 2") {
		t.Errorf("without the snapshot: %v", r.err)
	}
	// The cleaner explains only the gaps below its checkpoint.
	dir := write(func(*source) {})
	fixture.WriteFile(t, filepath.Join(dir, layout.CleanerFile), []byte("0\n1\na 0 2\n"))
	run(t, dir, restore.Options{}).says("can't tell whether the logs are complete", "a segment between them is missing")
}
