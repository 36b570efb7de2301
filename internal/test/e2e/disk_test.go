package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// run runs a shell command in a directory, and returns its output.
func run(t *testing.T, dir, line string) (string, error) {
	t.Helper()
	cmd := exec.Command("bash", "-c", line)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func mustRun(t *testing.T, dir, line string) string {
	t.Helper()
	out, err := run(t, dir, line)
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out
}

// TestFailingDisk simulates the failure of a disk with one of two log directories. ext4 then becomes read-only. Only the
// partitions on this disk may fail. They must be writable again after the disk was repaired and klogfs restarted. After EIO or
// EROFS from a disk, all partitions of its log directory are offline in status.json and metrics until a write succeeds again.
// After a failed sync, closing the store returns an error, and doesn't count as a clean stop.
func TestFailingDisk(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "root", "mkfs.ext4", "bash", "jq")
	if out, err := run(t, ".", "losetup -f"); err != nil {
		fixture.Missing(t, "loop device", out)
	}
	dir := t.TempDir()
	attach := "mount -o loop,errors=remount-ro image disk"
	mustRun(t, dir, "truncate -s 32M image && mkfs.ext4 -q image && mkdir disk && "+attach)
	t.Cleanup(func() { _, _ = run(t, dir, "mountpoint -q disk && umount -l disk") })
	dirs, point := filepath.Join(dir, "disk/a")+","+filepath.Join(dir, "other"), filepath.Join(dir, "mnt")
	daemon := startMount(t, dirs, point)
	mustRun(t, point, "mkdir topics/t t-1 && echo one > t-0/write && echo one > t-1/write && sync t-0/write")
	if _, err := os.Stat(filepath.Join(dir, "disk/a/t-0")); err != nil {
		t.Fatal(err)
	}
	mustRun(t, dir, "mount -o remount,abort disk")
	if out, err := run(t, point, "echo two > t-0/write"); err == nil || !strings.Contains(out, "Read-only file system") {
		t.Errorf("a write to the failed disk: %q, %v", out, err)
	}
	mustRun(t, point, "echo two > t-1/write && sync t-1/write")
	if got := mustRun(t, point, "jq -c .offline status.json; jq .writable t-0/status.json t-1/status.json; grep -c 'offline.} 1$' metrics"); got != "[\"t-0\"]\nfalse\ntrue\n1" {
		t.Errorf("the status is %s", got)
	}
	mustRun(t, point, "jq -e '.offline | test(\"disk/a has failed: read-only file system\")' t-0/status.json")
	if got := mustRun(t, point, "cat t-0/values t-1/values"); got != "one\none\ntwo" {
		t.Errorf("readers get %q", got)
	}
	if out, err := run(t, dir, "klogfs umount mnt"); err == nil || !strings.Contains(out, "disk/a was not closed cleanly") {
		t.Errorf("umount: %q, %v", out, err)
	}
	if err := daemon.Wait(); err == nil {
		t.Error("the daemon exited without an error, although it could not sync all data")
	}
	mustRun(t, dir, "umount disk && "+attach)
	daemon = startMount(t, dirs, point)
	mustRun(t, point, "echo three > t-0/write && echo three > t-1/write")
	if got := mustRun(t, point, "cat t-0/values t-1/values"); got != "one\nthree\none\ntwo\nthree" {
		t.Errorf("after the repair, readers get %q", got)
	}
	if out, err := exec.Command("klogfs", "umount", point).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	if err := daemon.Wait(); err != nil {
		t.Error(err)
	}
	mustRun(t, dir, "klogfs check disk/a other && umount disk")
}

// TestFullDisk checks that writers get an error if the disk is full, and that the next records follow without a gap when there
// is space again. klogfs must also start on a full disk. write.blob and keys/<key> are stored when they are closed,
// but write(2) already fails if there is no space for them, because a shell would not notice an error of close(2).
func TestFullDisk(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "root", "bash", "jq")
	dir := t.TempDir()
	mustRun(t, dir, "mkdir disk && mount -t tmpfs -o size=2M tmpfs disk")
	t.Cleanup(func() { _, _ = run(t, dir, "mountpoint -q disk && umount -l disk") })
	store, point := filepath.Join(dir, "disk/store"), filepath.Join(dir, "mnt")
	daemon := startMount(t, store, point)
	mustRun(t, point, "mkdir t-0 p-0 && echo first > t-0/write && echo cleanup.policy=compact > topics/p/config && echo a > topics/p/keys/old")
	mustRun(t, dir, "dd if=/dev/zero of=disk/fill bs=64K 2> /dev/null; true")
	out, err := run(t, point, "head -c 300000 /dev/zero | tr '\\0' x | fold -w 60000 | cat > t-0/write")
	if err == nil || !strings.Contains(out, "No space left on device") {
		t.Errorf("a write to the full disk: %q, %v", out, err)
	}
	for _, line := range []string{"echo big > topics/p/keys/new", "echo big > t-0/write.blob"} {
		if out, err := run(t, point, line); err == nil || !strings.Contains(out, "No space left on device") {
			t.Errorf("%s on the full disk: %q, %v", line, out, err)
		}
	}
	if got := mustRun(t, point, "ls topics/p/keys"); got != "old" {
		t.Errorf("after the failed writes, the files have %q", got)
	}
	end := mustRun(t, point, "jq .logEndOffset t-0/status.json")
	if err := daemon.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = daemon.Wait() // it was killed
	mustRun(t, dir, "klogfs umount mnt; printf torn >> disk/store/t-0/00000000000000000000.log")
	daemon = startMount(t, store, point)
	if got := mustRun(t, point, "head -n 1 t-0/values"); got != "first" {
		t.Errorf("after a start on the full disk, the first value is %q", got)
	}
	unmount(t, daemon, point) // checkpoints can't be written, but all records are synced
	mustRun(t, dir, "rm disk/fill")
	daemon = startMount(t, store, point)
	if got := mustRun(t, point, "echo next > t-0/write; cat t-0/offset/"+end); got != "next" {
		t.Errorf("offset %s is %q", end, got)
	}
	mustRun(t, dir, "klogfs umount mnt && klogfs check disk/store && umount disk")
	if err := daemon.Wait(); err != nil {
		t.Error(err)
	}
}

// TestRetentionMakesRoom checks that retention deletes segments even if the disk is completely
// full, and that the new log start offset survives a crash.
func TestRetentionMakesRoom(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "root", "bash")
	dir := t.TempDir()
	mustRun(t, dir, "mkdir disk && mount -t tmpfs -o size=4M tmpfs disk")
	t.Cleanup(func() { _, _ = run(t, dir, "mountpoint -q disk && umount -l disk") })
	store, point := filepath.Join(dir, "disk/store"), filepath.Join(dir, "mnt")
	daemon := startMount(t, store, point)
	mustRun(t, dir, "klogfs topic create --mount mnt --topic t --config segment.bytes=100000 --config retention.bytes=500000 --config file.delete.delay.ms=0")
	mustRun(t, dir, "head -c 1500000 /dev/zero | tr '\\0' x | fold -w 1000 > mnt/t-0/write; dd if=/dev/zero of=disk/fill bs=4K 2> /dev/null; true")
	if out, err := run(t, point, "head -c 200000 /dev/zero | tr '\\0' x | fold -w 1000 > t-0/write"); err == nil {
		t.Fatalf("the disk is not full: %s", out)
	}
	mustRun(t, dir, "klogfs clean --mount mnt && echo next > mnt/t-0/write && sync mnt/t-0/write")
	start := mustRun(t, point, "cat t-0/log-start-offset")
	if start == "0" {
		t.Error("nothing was deleted")
	}
	if err := daemon.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = daemon.Wait() // it was killed
	mustRun(t, dir, "klogfs umount mnt")
	daemon = startMount(t, store, point)
	if got := mustRun(t, point, "cat t-0/log-start-offset"); got != start {
		t.Errorf("the log starts at %s, want %s", got, start)
	}
	mustRun(t, dir, "klogfs umount mnt && klogfs check disk/store && umount disk")
	if err := daemon.Wait(); err != nil {
		t.Error(err)
	}
}
