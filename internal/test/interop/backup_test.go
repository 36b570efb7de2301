package interop

import (
	"bytes"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestBrokerStartsFromBackup replaces the log directory of a broker with a copy of raw/. The
// broker must start with all topics and records, and accept new records.
func TestBrokerStartsFromBackup(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "rsync")
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	b.CreateTopic("r", 1, map[string]string{"segment.bytes": "1048576"})
	b.CreateTopic("idle", 3, nil)
	random := rand.New(rand.NewPCG(8, 80))
	want := lines(0, 30_000, random)
	if err := kcatProduce(b, "none", want); err != nil {
		t.Fatal(err)
	}
	b.Stop()

	copied := filepath.Join(t.TempDir(), "copy")
	m := newMount(t, b.LogDir())
	if out, err := exec.Command("rsync", "-a", m.point+"/raw/", copied).CombinedOutput(); err != nil {
		t.Fatalf("rsync: %v\n%s", err, out)
	}
	m.umount()
	compareMetadata(t, b.LogDir(), copied)

	if err := os.RemoveAll(b.LogDir()); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(copied, b.LogDir()); err != nil {
		t.Fatal(err)
	}
	b.Start()
	more := lines(30_000, 1000, random)
	if err := kcatProduce(b, "zstd", more); err != nil {
		t.Fatal(err)
	}
	got := b.Kcat("-C", "-t", "r", "-p", "0", "-o", "beginning", "-e", "-q", "-D", `\n`)
	checkEqual(t, "records in the broker", got, append(bytes.Clone(want), more...))
	checkEqual(t, "topics", bytes.TrimSpace(k.Run(t, "org.apache.kafka.tools.TopicCommand", "--bootstrap-server", b.Addr(), "--list")), []byte("idle\nr"))
}

// compareMetadata compares a copy of a log directory with the original. It compares the files
// that belong to no topic: those in the root directory and in __cluster_metadata-0, except the
// lock and the indexes.
func compareMetadata(t *testing.T, logDir, copied string) {
	t.Helper()
	compared := map[string]bool{}
	for _, dir := range []string{".", "__cluster_metadata-0"} {
		entries, err := os.ReadDir(filepath.Join(logDir, dir))
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if e.IsDir() || e.Name() == ".lock" || strings.HasSuffix(e.Name(), "index") {
				continue
			}
			name := filepath.Join(dir, e.Name())
			checkEqual(t, name, readFile(t, filepath.Join(copied, name)), readFile(t, filepath.Join(logDir, name)))
			compared[name] = true
		}
	}
	for _, name := range []string{"meta.properties", ".kafka_cleanshutdown", "__cluster_metadata-0/quorum-state"} {
		if !compared[name] {
			t.Errorf("the broker has no %s", name)
		}
	}
}
