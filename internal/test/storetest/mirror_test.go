package storetest

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// TestMirrorOfFixtures appends the logs of a real broker to a mirror, also those in old message formats. The files
// must be the broker's.
func TestMirrorOfFixtures(t *testing.T) {
	source, dir := fixture.Unpack(t, "logs"), t.TempDir()
	m, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: "c"})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	segments, _ := filepath.Glob(filepath.Join(source, "[a-z]*-0", "*.log"))
	id := layout.NewUUID()
	for _, name := range segments {
		topic := strings.TrimSuffix(filepath.Base(filepath.Dir(name)), "-0")
		logs, err := m.AddTopic(topic, id, 1, map[string]string{"segment.ms": "9000000000000000", "index.interval.bytes": "1024"})
		if err == nil {
			err = fetchSegment(logs[0], name)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	if err := m.Close(); err != nil || len(segments) < 20 {
		t.Fatalf("%d segments, %v", len(segments), err)
	}
	patterns := []string{"[a-z]*-0/*.log", "codec-*-0/*index", "txn-0/*.txnindex"}
	for _, pattern := range patterns {
		if got, want := joinFiles(t, dir, pattern), joinFiles(t, source, pattern); len(want) == 0 || !bytes.Equal(got, want) {
			t.Errorf("%s: the %d bytes differ from the broker's %d", pattern, len(got), len(want))
		}
	}
	if sum, err := check.Run(t.Context(), []string{dir}, check.Options{}); err != nil || sum.Damage > 0 {
		t.Errorf("check: %+v, %v", sum, err)
	}
}

// fetchSegment appends a segment in pieces that end within batches.
func fetchSegment(log *partition.Log, name string) error {
	data, err := os.ReadFile(name)
	if base, _, _ := layout.ParseSegmentFile(filepath.Base(name)); log.Bytes() == 0 {
		err = errors.Join(err, log.StartAt(base))
	}
	var f partition.Fetched
	for err = errors.Join(err, log.Roll()); err == nil && len(data) > 0; data = data[len(f.Data):] {
		if err = f.Parse(data[:min(len(data), int(batch.StatedSize(data))+5000)]); err == nil {
			err = log.AppendFetched(&f)
		}
	}
	return err
}

func joinFiles(t *testing.T, dir, pattern string) (all []byte) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(dir, pattern))
	for _, name := range names {
		file, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, file...)
	}
	return all
}
