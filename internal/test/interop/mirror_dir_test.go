package interop

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/fixture"
)

// testMirrorFullDisk checks that a mirror reports a full disk, waits, and continues when there is
// space again. First another file fills the disk. Without that file, the disk is still too small.
func testMirrorFullDisk(t *testing.T, c *testCluster) {
	fixture.Require(t, "root")
	const topic = "bulky"
	disk := t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=4M"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Unmount(disk, syscall.MNT_DETACH) })
	c.createTopic(topic, 2, 3, nil)
	c.produce(randomRecords(topic, 2, 10, 30))
	m := c.newMirrorAt(filepath.Join(disk, "mirror"), "--topic", topic)
	m.follow()

	filler := filepath.Join(disk, "filler")
	if err := os.WriteFile(filler, make([]byte, 4<<20), 0o644); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("fill the disk: got %v, want ENOSPC", err)
	}
	c.produce(randomRecords(topic, 2, 500, 10_000))
	fixture.Eventually(t, func() bool {
		m.checkRunning()
		return m.stderr.Count("the disk is full") > 0
	})
	runKlogfs(t, "check", m.dir)

	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	m.waitForStatus(func(s mirrorState) bool {
		return strings.Contains(s.Partitions[topic+"-0"].Error, syscall.ENOSPC.Error())
	})
	runKlogfs(t, "check", m.dir)

	if err := syscall.Mount("tmpfs", disk, "tmpfs", syscall.MS_REMOUNT, "size=1G"); err != nil {
		t.Fatal(err)
	}
	c.waitForCopy(m, topic)
	m.waitForStatus(func(s mirrorState) bool {
		a, b := s.Partitions[topic+"-0"], s.Partitions[topic+"-1"]
		return a.LogEndOffset == 510 && b.LogEndOffset == 510 && a.Error == "" && b.Error == ""
	})
	m.stop()
}

// testMirrorWrongDirectory checks that a mirror refuses directories that belong to something else,
// with one line, and doesn't change them.
func testMirrorWrongDirectory(t *testing.T, c *testCluster) {
	const topic, otherID = "refused", "AnotherClusterAAAAAAAA"
	c.createTopic(topic, 1, 3, nil)
	c.produce(randomRecords(topic, 1, 10, 30))

	other := c.newMirror("--topic", topic)
	other.once()
	fixture.EditFile(t, filepath.Join(other.dir, "mirror.json"), func(b []byte) []byte {
		return bytes.ReplaceAll(b, []byte(c.ID()), []byte(otherID))
	})
	store, broker, files := t.TempDir(), t.TempDir(), t.TempDir()
	newMount(t, store, "--create").umount()
	// The directory of a running broker would change by itself.
	for _, name := range []string{"meta.properties", topic + "-0/00000000000000000000.log"} {
		fixture.MkdirAll(t, filepath.Dir(filepath.Join(broker, name)))
		fixture.WriteFile(t, filepath.Join(broker, name), readFile(t, filepath.Join(c.Node(c.leaderOf(topic)).LogDir(), name)))
	}
	fixture.WriteFile(t, filepath.Join(files, "notes.txt"), []byte("important\n"))

	for dir, want := range map[string]string{other.dir: otherID, store: store, broker: broker, files: files} {
		before := fileStates(t, dir)
		m := c.newMirrorAt(dir, "--topic", topic)
		m.start("--once")
		m.wait(1)
		if m.stderr.Count("\n") != 1 || m.stderr.Count("give a new or empty directory") != 1 || !strings.Contains(m.stderr.String(), want) {
			t.Errorf("got the message %q, want one line with %q and advice", &m.stderr, want)
		}
		if diff := cmp.Diff(before, fileStates(t, dir)); diff != "" {
			t.Errorf("the directory has changed (-before +after):\n%s", diff)
		}
	}
}
