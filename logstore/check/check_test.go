package check

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// checked returns the findings in a directory.
func checked(t *testing.T, dir string) ([]Finding, Summary) {
	t.Helper()
	var all []Finding
	summary, err := Run(t.Context(), []string{dir}, Options{Found: func(f Finding) { all = append(all, f) }})
	if err != nil {
		t.Fatal(err)
	}
	return all, summary
}

// What a broker left, after a clean stop or a kill, has no damage.
func TestCheckFindsNoDamageInFixtures(t *testing.T) {
	for archive, records := range map[string]int64{"logs": 14000, "killed": 30000} {
		found, summary := checked(t, fixture.Unpack(t, archive))
		for _, f := range found {
			if f.Damage {
				t.Errorf("%s: %+v", archive, f)
			}
		}
		if summary.Damage != 0 || summary.Records < records || summary.Findings != len(found) {
			t.Errorf("%s: %+v", archive, summary)
		}
	}
}

// Each kind of file is held against what it should be.
func TestCheckFindsDamage(t *testing.T) {
	logs := fixture.Unpack(t, "logs")
	edit := func(name string, change func([]byte) []byte) { fixture.EditFile(t, filepath.Join(logs, name), change) }
	first, err := os.ReadFile(filepath.Join(logs, "codec-none-0", layout.SegmentFile(0, layout.SuffixLog)))
	if err != nil {
		t.Fatal(err)
	}
	h, err := batch.ParseHeader(first)
	if err != nil {
		t.Fatal(err)
	}
	edit("codec-none-0/00000000000000000000.log", fixture.Flip(h.Size()+70))
	edit("codec-gzip-0/00000000000000000000.index", fixture.Flip(7))
	edit("codec-gzip-1/00000000000000000000.timeindex", fixture.Flip(7))
	edit("codec-lz4-0/00000000000000000000.index", func(b []byte) []byte { return append(b, 0xff) })
	edit("txn-0/00000000000000000016.txnindex", fixture.Flip(25))
	edit("epochs-0/leader-epoch-checkpoint", func(b []byte) []byte { return []byte(strings.Replace(string(b), "2 100", "2 150", 1)) })
	edit("times-0/partition.metadata", func([]byte) []byte { return []byte("rotten") })
	edit("cleaner-offset-checkpoint", func([]byte) []byte { return []byte("0\n7\n") })
	edit("append-time-0/00000000000000000000.log", func(b []byte) []byte { return b[:len(b)-5] })
	found := map[string]Finding{}
	all, _ := checked(t, logs)
	for _, f := range all {
		if f.Damage {
			found[f.TopicPartition+"/"+f.File] = f
		}
	}
	if f := found["txn-0/00000000000000000016.txnindex"]; !f.Derived() || !strings.HasPrefix(f.Recovery, "no repair") {
		t.Errorf("only a restore rebuilds a transaction index after a clean shutdown, but got %+v", f)
	}
	for name, position := range map[string]int64{
		"codec-none-0/00000000000000000000.log": int64(h.Size()), "codec-gzip-0/00000000000000000000.index": 0,
		"codec-gzip-1/00000000000000000000.timeindex": 0, "codec-lz4-0/00000000000000000000.index": -1,
		"txn-0/00000000000000000016.txnindex": 0, "epochs-0/leader-epoch-checkpoint": -1,
		"times-0/partition.metadata": -1, "/cleaner-offset-checkpoint": -1, "append-time-0/00000000000000000000.log": -1,
	} {
		f, ok := found[name]
		if !ok || f.Problem == "" || f.Recovery == "" || position >= 0 && f.Position != position {
			t.Errorf("%s: %+v", name, f)
		}
		delete(found, name)
	}
	// The log that lost its end lacks what its indexes and a checkpoint name.
	for name, f := range found {
		if !strings.HasPrefix(name, "append-time-0/") {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

// A change of any byte of a batch is one finding, unless no checksum covers the byte.
func TestCheckEveryByte(t *testing.T) {
	var log []byte
	var starts []int
	for i := range int64(6) {
		starts = append(starts, len(log))
		log = append(log, testbatch.Log(t, i, i+1, "value")...)
	}
	dir := testbatch.Broker(t, map[int64][]byte{0: log, 6: testbatch.Log(t, 6, 7, "value")})
	if found := damageIn(t, dir); len(found) != 0 {
		t.Fatalf("%+v", found)
	}
	step := 1
	if testing.Short() {
		step = 11
	}
	for at := 0; at < len(log); at += step {
		changed := slices.Clone(log)
		changed[at] ^= 1
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog)), changed)
		i, found := slices.BinarySearch(starts, at)
		if !found {
			i--
		}
		within := at - starts[i]
		covered := within >= 8 && (within < 12 || within >= 16)
		if found, summary := checked(t, dir); summary.Damage != 1 && covered {
			t.Fatalf("byte %d, %d of its batch: %+v", at, within, found)
		}
	}
}
