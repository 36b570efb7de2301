package interop

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// fileState is the state of a sealed segment's file, which must not change.
type fileState struct {
	size  int64
	mtime time.Time
	mode  os.FileMode
	sum   [sha256.Size]byte
}

// TestMountOfRunningBroker mounts the log directory of a running broker that receives records. The mount must show the
// records that a consumer receives, and new topics. It must not change the directory. A directory is a broker's if it has
// meta.properties or partitions, but no klogfs.json. klogfs mounts it read-only, and takes no lock.
func TestMountOfRunningBroker(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse")
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	b.CreateTopic("r", 1, map[string]string{"segment.bytes": "1048576"})
	random := rand.New(rand.NewPCG(9, 90))
	want := lines(0, 30_000, random)
	if err := kcatProduce(b, "none", want); err != nil {
		t.Fatal(err)
	}

	before := sealedFiles(t, b.LogDir(), "r-0")
	if len(before) < 3 {
		t.Fatalf("found %d files of sealed segments, want at least 3", len(before))
	}
	m := newMount(t, b.LogDir())
	checkEqual(t, "values", m.read("r-0", "values"), want)
	t.Run("read-only", func(t *testing.T) { checkReadOnly(t, m.in(t)) })
	t.Run("produce", func(t *testing.T) { readWhileProducing(t, b.In(t), m.in(t), want, random) })
	t.Run("sealed", func(t *testing.T) { compareRaw(t, m.in(t), before) })
	t.Run("new topic", func(t *testing.T) { checkNewTopic(t, b.In(t), m.in(t)) })
	m.umount()
	checkUnchanged(t, b.LogDir(), before)
	checkBrokerFiles(t, b.LogDir())
}

// kcatProduce produces lines to partition 0 of topic r, compressed with a codec. It can be
// called by any goroutine.
func kcatProduce(b *kafkatest.Broker, codec string, text []byte) error {
	cmd := exec.Command("kcat", "-b", b.Addr(), "-P", "-t", "r", "-p", "0", "-z", codec, "-X", "batch.size=20000")
	cmd.Stdin = bytes.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("kcat -P: %w\n%s", err, out)
	}
	return nil
}

// checkReadOnly checks that nothing can be changed through the mount.
func checkReadOnly(t *testing.T, m *mount) {
	var status struct{ Writable bool }
	if err := json.Unmarshal(m.read("status.json"), &status); err != nil || status.Writable {
		t.Errorf("status.json: writable %v, %v", status.Writable, err)
	}
	if f, err := os.OpenFile(m.path("r-0", "write"), os.O_WRONLY, 0); err == nil {
		f.Close()
		t.Error("write can be opened for writing")
	} else if !errors.Is(err, syscall.EROFS) {
		t.Errorf("open of write: %v, want %v", err, syscall.EROFS)
	}
	if err := os.Mkdir(m.path("topics", "x"), 0o755); !errors.Is(err, syscall.EROFS) {
		t.Errorf("mkdir: %v, want %v", err, syscall.EROFS)
	}
	if err := os.Remove(m.path("raw", "r-0")); err == nil {
		t.Error("a partition can be removed")
	}
}

// readWhileProducing repeatedly reads all values while a producer adds more, with a different
// codec in each round. It also reads them through one file that stays open all the time.
func readWhileProducing(t *testing.T, b *kafkatest.Broker, m *mount, want []byte, random *rand.Rand) {
	follow, err := os.Open(m.path("r-0", "values"))
	if err != nil {
		t.Fatal(err)
	}
	defer follow.Close()
	var followed bytes.Buffer
	partial := 0
	for i, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		text := lines(100_000*(i+1), 40_000, random)
		all := append(bytes.Clone(want), text...)
		produced := make(chan error, 1)
		go func() { produced <- kcatProduce(b, codec, text) }()
		for running := true; running; {
			select {
			case err := <-produced:
				if err != nil {
					t.Fatal(err)
				}
				running = false
			default:
			}
			got := m.read("r-0", "values")
			if len(got) < len(want) || len(got) > len(all) {
				t.Fatalf("values has %d bytes, want %d to %d", len(got), len(want), len(all))
			}
			checkEqual(t, "values while "+codec+" is produced", got, all[:len(got)])
			if len(got) > len(want) && len(got) < len(all) {
				partial++
			}
			if _, err := io.Copy(&followed, follow); err != nil {
				t.Fatal(err)
			}
		}
		want = all
		checkEqual(t, "values after "+codec, m.read("r-0", "values"), want)
	}
	t.Logf("%d reads returned some, but not all of the new values", partial)
	checkEqual(t, "values in one open file", followed.Bytes(), want)
	consumed := b.Kcat("-C", "-t", "r", "-p", "0", "-o", "beginning", "-e", "-q", "-D", `\n`)
	checkEqual(t, "values received by kcat, compared with the mount", consumed, m.read("r-0", "values"))
	compareRecords(t, b, m)
}

// compareRecords compares the offsets and timestamps in records.jsonl with those that kcat
// receives.
func compareRecords(t *testing.T, b *kafkatest.Broker, m *mount) {
	t.Helper()
	var got bytes.Buffer
	for line := range bytes.Lines(m.read("r-0", "records.jsonl")) {
		var record struct{ Offset, Timestamp int64 }
		if err := json.Unmarshal(line, &record); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&got, "%d %d\n", record.Offset, record.Timestamp)
	}
	want := b.Kcat("-C", "-t", "r", "-p", "0", "-o", "beginning", "-e", "-q", "-f", `%o %T\n`)
	checkEqual(t, "offsets and timestamps", got.Bytes(), want)
}

// checkNewTopic checks that the mount shows a new topic and its records.
func checkNewTopic(t *testing.T, b *kafkatest.Broker, m *mount) {
	if _, err := os.Stat(m.path("fresh-1")); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("stat of fresh-1 before the topic was created: %v", err)
	}
	b.CreateTopic("fresh", 2, nil)
	fixture.Until(t, func() error {
		entries, err := os.ReadDir(m.point)
		if err != nil {
			return err
		}
		listed := 0
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), "fresh-") {
				listed++
			}
		}
		if listed != 2 {
			return fmt.Errorf("%d of 2 partitions are listed", listed)
		}
		_, err = os.Stat(m.path("fresh-1", "values"))
		return err
	})
	file := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(file, []byte("first\nsecond\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	b.Kcat("-P", "-t", "fresh", "-p", "1", "-l", file)
	checkEqual(t, "fresh-1/values", m.read("fresh-1", "values"), []byte("first\nsecond\n"))
	checkEqual(t, "fresh-1/offset/1", m.read("fresh-1", "offset", "1"), []byte("second"))
}

// sealedFiles returns the state of the files of a partition's sealed segments. All segments
// except the last one are sealed.
func sealedFiles(t *testing.T, logDir, partition string) map[string]fileState {
	t.Helper()
	dir := filepath.Join(logDir, partition)
	segments := segmentFiles(t, dir, ".log")
	last := strings.TrimSuffix(segments[len(segments)-1], ".log")
	files := map[string]fileState{}
	for _, name := range segmentFiles(t, dir, ".log", ".index", ".timeindex") {
		if strings.HasPrefix(name, last) {
			continue
		}
		rel, err := filepath.Rel(logDir, name)
		if err != nil {
			t.Fatal(err)
		}
		files[rel] = stateOf(t, name)
	}
	return files
}

func stateOf(t *testing.T, name string) fileState {
	t.Helper()
	info, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	return fileState{info.Size(), info.ModTime(), info.Mode(), sha256.Sum256(readFile(t, name))}
}

// compareRaw checks that files in raw/ have the same content, size and modification time as the
// original ones.
func compareRaw(t *testing.T, m *mount, files map[string]fileState) {
	for name, want := range files {
		info, err := os.Stat(m.path("raw", name))
		if err != nil {
			t.Error(err)
			continue
		}
		if info.Size() != want.size || !info.ModTime().Equal(want.mtime) {
			t.Errorf("raw/%s: %d bytes, %v; want %d, %v", name, info.Size(), info.ModTime(), want.size, want.mtime)
		}
		if sha256.Sum256(m.read("raw", name)) != want.sum {
			t.Errorf("raw/%s has different content", name)
		}
	}
}

// checkUnchanged checks that the files of sealed segments have not changed.
func checkUnchanged(t *testing.T, logDir string, before map[string]fileState) {
	t.Helper()
	for name, want := range before {
		if got := stateOf(t, filepath.Join(logDir, name)); got != want {
			t.Errorf("%s has changed: %+v, was %+v", name, got, want)
		}
	}
}

// checkBrokerFiles checks that a log directory contains no files that only klogfs creates.
func checkBrokerFiles(t *testing.T, logDir string) {
	t.Helper()
	suffixes := []string{
		".log", ".index", ".timeindex", ".txnindex", ".snapshot", ".checkpoint", "-checkpoint", ".lock",
		".deleted", ".cleaned", ".swap", "-checkpoint.tmp", ".checkpoint.part", "partition.metadata.tmp",
		"meta.properties", "partition.metadata", "bootstrap.checkpoint", "quorum-state", ".kafka_cleanshutdown",
	}
	err := filepath.WalkDir(logDir, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			if errors.Is(err, os.ErrNotExist) {
				err = nil // the broker has just deleted it
			}
			return err
		}
		if d.IsDir() {
			return nil
		}
		for _, suffix := range suffixes {
			if strings.HasSuffix(path, suffix) {
				return nil
			}
		}
		t.Errorf("%s is not a file that a broker creates", path)
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
