package interop

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/index"
)

// replica is the content of a partition's directory, regardless of where its segments end.
type replica struct {
	log     []byte
	batches []batch.Header
	aborted []index.AbortedTxn
	// epochs is the content of leader-epoch-checkpoint, metadata that of partition.metadata.
	epochs, metadata string
}

// readReplica reads a partition's directory, without the batches that end before an offset. It
// may fail if the directory changes meanwhile.
func readReplica(dir string, from int64) (*replica, error) {
	files, err := concatenateByExtension(dir)
	if err != nil {
		return nil, err
	}
	r := &replica{epochs: string(files[""]), metadata: strings.TrimSpace(string(files[".metadata"]))}
	log := files[".log"]
	s := batch.NewScanner(bytes.NewReader(log), 0, int64(len(log)))
	for s.Next() {
		if h := s.Header(); h.NextOffset() > from {
			r.batches = append(r.batches, *h)
			r.log = append(r.log, log[s.Pos():][:h.Size()]...)
		}
	}
	if s.End() != int64(len(log)) {
		return nil, fmt.Errorf("%s: the batches end at %d of %d bytes", dir, s.End(), len(log))
	}
	for entry := range slices.Chunk(files[".txnindex"], index.AbortedTxnSize) {
		aborted, err := index.ParseAbortedTxn(entry)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		// In a broker, this field depends on how many batches it appended at once as a follower.
		aborted.LastStableOffset = 0
		r.aborted = append(r.aborted, aborted)
	}
	return r, nil
}

// concatenateByExtension reads the files of a replica, and joins those with the same extension.
func concatenateByExtension(dir string) (map[string][]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, e := range entries {
		ext := filepath.Ext(e.Name())
		if ext == ".log" || ext == ".txnindex" || ext == ".metadata" || e.Name() == "leader-epoch-checkpoint" {
			content, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				return nil, err
			}
			files[ext] = append(files[ext], content...)
		}
	}
	return files, nil
}

// epochAt returns the leader epoch of an offset according to the checkpoint, or −1.
func (r *replica) epochAt(offset int64) int32 {
	found := int32(-1)
	for line := range strings.Lines(r.epochs) {
		var epoch int32
		var start int64
		if n, _ := fmt.Sscan(line, &epoch, &start); n == 2 && start <= offset {
			found = epoch
		}
	}
	return found
}

// compacted reports whether there are fewer records than offsets.
func (r *replica) compacted() bool {
	var records, end int64
	for _, h := range r.batches {
		records, end = records+int64(h.Count), h.NextOffset()
	}
	return records < end
}

// waitForReplica waits until a partition in a log directory meets a condition.
func waitForReplica(t *testing.T, logDir, partition, want string, ok func(*replica) bool) {
	t.Helper()
	retry(t, func(context.Context) error {
		r, err := readReplica(filepath.Join(logDir, partition), 0)
		if err == nil && !ok(r) {
			err = fmt.Errorf("%s in %s: want %s", partition, logDir, want)
		}
		return err
	})
}

// compareReplicas compares two directories of a partition from an offset on. It writes the input
// for cmp to the directory scratch.
func compareReplicas(mirrored, leader string, from int64, scratch string) error {
	got, err := readReplica(mirrored, from)
	if err != nil {
		return err
	}
	want, err := readReplica(leader, from)
	if err != nil {
		return err
	}
	a, b := filepath.Join(scratch, "mirror"), filepath.Join(scratch, "leader")
	if err := errors.Join(os.WriteFile(a, got.log, 0o644), os.WriteFile(b, want.log, 0o644)); err != nil {
		return err
	}
	if out, err := exec.Command("cmp", a, b).CombinedOutput(); err != nil {
		return fmt.Errorf("%s from offset %d: %w: %s", mirrored, from, err, out)
	}
	if got.metadata != want.metadata {
		return fmt.Errorf("%s: partition.metadata is %q, want %q", mirrored, got.metadata, want.metadata)
	}
	if !slices.Equal(got.aborted, want.aborted) {
		return fmt.Errorf("%s: the aborted transactions are %v, want %v", mirrored, got.aborted, want.aborted)
	}
	// The checkpoints need not be equal: the leader's also has epochs without records.
	for _, h := range want.batches {
		if offset := max(h.BaseOffset, from); got.epochAt(offset) != want.epochAt(offset) {
			return fmt.Errorf("%s: the leader epochs differ at offset %d: got %q, want %q", mirrored, offset, got.epochs, want.epochs)
		}
	}
	return nil
}

// waitForCopy waits until a mirror has the leaders' batches, from the log start offsets to the
// ends, and the same topic IDs, aborted transactions and leader epochs.
func (c *testCluster) waitForCopy(m *mirrorDir, topics ...string) {
	c.t.Helper()
	scratch := c.t.TempDir()
	for _, topic := range topics {
		retry(c.t, func(context.Context) (err error) {
			starts := c.offsets(c.admin.ListStartOffsets, topic)
			for n, p := range c.describe(topic).Partitions {
				name := fmt.Sprintf("%s-%d", topic, n)
				leader := filepath.Join(c.Node(p.Leader).LogDir(), name)
				err = errors.Join(err, compareReplicas(filepath.Join(m.dir, name), leader, starts[n].Offset, scratch))
			}
			return err
		})
	}
}

// leaderOf returns the ID of the node that leads partition 0.
func (c *testCluster) leaderOf(topic string) int32 {
	c.t.Helper()
	return c.describe(topic).Partitions[0].Leader
}

// compareValues returns an error unless a partition has these values, one per line.
func (m *mount) compareValues(partition string, want []byte) error {
	got, err := os.ReadFile(m.path(partition, "values"))
	if err == nil && !bytes.Equal(got, want) {
		err = fmt.Errorf("the values of %s differ: got %d bytes %.30q, want %d bytes %.30q", partition, len(got), got, len(want), want)
	}
	return err
}

func (m *mount) waitForValues(partition string, want []byte) {
	m.t.Helper()
	retry(m.t, func(context.Context) error { return m.compareValues(partition, want) })
}

// checkSetAside checks that a partition has one stray directory, with these values.
func (m *mirrorDir) checkSetAside(partition string, want []byte) {
	m.t.Helper()
	dirs := m.strays(partition)
	if len(dirs) != 1 {
		m.t.Fatalf("stray directories of %s: got %q, want one", partition, dirs)
	}
	runKlogfs(m.t, "check", dirs[0])
	checkEqual(m.t, "values in "+dirs[0], newMount(m.t, dirs[0], "--read-only").read(partition, "values"), want)
}

// checkNewestRecords checks that a mount has the leader's newest record of each key.
func (c *testCluster) checkNewestRecords(m *mount, topic string) {
	c.t.Helper()
	newest := func(records []consumedRecord) map[string]*consumedRecord {
		byKey := map[string]*consumedRecord{}
		for _, r := range records {
			byKey[r.Key.s] = &r
		}
		return byKey
	}
	want := newest(consumeAll(c.t, c.seeds[0], topic, readUncommitted))
	if got := newest(mountedRecords(c.t, m, topic)); len(want) == 0 || !maps.EqualFunc(got, want, (*consumedRecord).equal) {
		c.t.Errorf("%s: the newest records of the mirror's %d keys differ from those of the leader's %d", topic, len(got), len(want))
	}
}
