package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// writeReplica gives p-0 on a broker's disk a record for each leader epoch in a list. Its value is the epoch.
func writeReplica(t *testing.T, dir string, epochs ...int32) {
	var log []byte
	var starts []layout.Epoch
	for offset, epoch := range epochs {
		b := testbatch.Values(t, int64(offset), 1, fmt.Sprint(epoch))
		batch.SetPartitionLeaderEpoch(b, epoch)
		log = append(log, b...)
		if offset == 0 || epoch != epochs[offset-1] {
			starts = append(starts, layout.Epoch{Epoch: epoch, StartOffset: int64(offset)})
		}
	}
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog)), log)
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.EpochFile), layout.AppendEpochs(nil, starts))
}

func newReplica(t *testing.T, epochs ...int32) string {
	dir := testbatch.Broker(t, map[int64][]byte{0: nil})
	writeReplica(t, dir, epochs...)
	return dir
}

func TestBestReplicaIsRestored(t *testing.T) {
	t.Parallel()
	best := newReplica(t, 1, 2, 2)
	for _, other := range []string{newReplica(t, 1, 2), newReplica(t, 1, 1, 1, 1)} {
		for first, second := range map[string]string{best: other, other: best} {
			opts := restore.Options{Backup: []string{second}}
			if got := values(t, run(t, first, opts).open(), "p-0"); got != "1 2 2" {
				t.Errorf("got %s", got)
			}
			s := newServer(t)
			s.restore(first, attempt{Options: opts})
			s.has("p-0", "1 2 2")
		}
	}
}

// TestDiskOfBrokerThatWasDown: it has neither metadata nor commits, and an earlier topic txn with more partitions and elections.
func TestDiskOfBrokerThatWasDown(t *testing.T) {
	t.Parallel()
	current := fixture.Unpack(t, "logs")
	stale := t.TempDir()
	for _, name := range []string{"__cluster_metadata-0", "__consumer_offsets-0", "__consumer_offsets-1", "txn-0", "txn-9"} {
		dir := newReplica(t)
		if name[0] != '_' {
			writeReplica(t, dir, 99)
			fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.PartitionMetadataFile), []byte("version: 0\ntopic_id: gQDZSQtkRCyRGddKBbXKxw"))
		}
		if err := os.Rename(filepath.Join(dir, "p-0"), filepath.Join(stale, name)); err != nil {
			t.Fatal(err)
		}
	}
	summary := func(r *result) string {
		store := r.open()
		groups, err := store.GroupOffsets()
		return fmt.Sprint(r.Copies, groups, err, values(t, store, "txn-0"))
	}
	want := summary(run(t, current, restore.Options{}))
	if got := summary(run(t, stale, restore.Options{Backup: []string{current}})); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestBestReplicaChanges: a later run goes on in another replica only if that has the same history.
func TestBestReplicaChanges(t *testing.T) {
	t.Parallel()
	first, second := newReplica(t, 1, 1), newReplica(t, 1)
	a := attempt{Options: restore.Options{Backup: []string{second}}}
	s := newServer(t)
	s.restore(first, a)
	interrupted := newServer(t)
	interrupted.interrupt(first)
	a.running.CatchUp = true
	writeReplica(t, second, 1, 1, 2)
	s.restore(first, a)
	for _, epochs := range [][]int32{{1, 1, 3, 3}, {1, 3}} {
		writeReplica(t, first, epochs...)
		s.refuses(first, a, "has other records than before")
	}
	s.has("p-0", "1 1 2")
	writeReplica(t, first, 4)
	interrupted.refuses(first, attempt{}, "that this restore has begun with")
}

func TestDisksOfSeveralClusters(t *testing.T) {
	t.Parallel()
	other := newReplica(t, 2)
	fixture.WriteFile(t, filepath.Join(other, layout.MetaPropertiesFile), []byte("version=1\ncluster.id=y\nnode.id=2\n"))
	run(t, newReplica(t, 1), restore.Options{Backup: []string{other}}).says("several clusters: x")
}

func TestBestReplicaIntoExisting(t *testing.T) {
	t.Parallel()
	opts := stoppedBroker(t, "retention.ms=-1", "retention.bytes=-1")
	for _, dir := range []string{newReplica(t, 1, 1, 1), newReplica(t, 1, 2)} {
		fixture.MkdirAll(t, filepath.Join(dir, "p-1"))
		fixture.WriteFile(t, filepath.Join(dir, "p-1", layout.SegmentFile(0, layout.SuffixLog)), nil)
		opts.Backup = append(opts.Backup, dir)
	}
	opts.Rename = map[string]string{"p": "a"}
	opts.Topics.Include = nil
	if got := values(t, run(t, newReplica(t, 1), opts).open(), "a-0"); got != "1 2" {
		t.Errorf("got %s", got)
	}
}
