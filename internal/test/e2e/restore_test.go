package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk"
)

func TestRestoreWithoutRoom(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "root", "bash")
	dir := t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	mustRun(t, dir, `klogfs mount --create --daemon --log-file log data mnt && mkdir mnt/topics/t && seq 200000 > mnt/t-0/write && klogfs umount mnt`)
	t.Cleanup(func() { _, _ = run(t, dir, "umount -l disk") })
	// The first disk has room for one replica, but not for two. That the second lacks inodes shows only later.
	for options, want := range map[string]string{"size=4M": "has 4.0 MiB free, but needs", "size=1G,nr_inodes=9": "restore t-0: "} {
		mustRun(t, dir, "mkdir -p disk && mount -t tmpfs -o "+options+" tmpfs disk")
		out, err := run(t, dir, "klogfs restore data disk/a disk/b")
		if err == nil || !strings.Contains(out, want) || !strings.Contains(out, "no space left on device: nothing was restored; make room") {
			t.Errorf("with %s: %q, %v", options, out, err)
		}
		mustRun(t, dir, `test -z "$(ls -A disk)" && umount disk`)
	}
}

// TestRestoreWithReflinks restores three replicas of a backup that takes most of its disk.
func TestRestoreWithReflinks(t *testing.T) {
	fixture.Long(t) // it writes 1 GB
	require(t, "/dev/fuse", "root", "bash", "mkfs.xfs")
	dir := t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	out, err := run(t, dir, "truncate -s 2G image && mkfs.xfs -q image && mkdir disk && mount -o loop image disk")
	if strings.Contains(out, "unknown filesystem type") || strings.Contains(out, "loop device") {
		fixture.Missing(t, "xfs", "the kernel can't mount it from a file")
	} else if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _, _ = run(t, dir, "umount -l disk") })
	mustRun(t, dir, `klogfs mount --create --daemon --log-file log -c log.segment.bytes=100000000 disk/data mnt && mkdir mnt/topics/t &&
		head -c 1100M /dev/zero | tr '\0' x | fold -w 10000 > mnt/t-0/write && klogfs umount mnt`)
	before, free := fixture.States(t, filepath.Join(dir, "disk/data")), disk.OS{}.Free(dir+"/disk")
	out = mustRun(t, dir, "klogfs restore --quick disk/data disk/a disk/b disk/c")
	if used := free - (disk.OS{}).Free(dir+"/disk"); used > 50<<20 || !strings.Contains(out, "as reflinks") || !strings.Contains(out, "only the ends of the segments were checked") {
		t.Errorf("the restore has used %d bytes, and says:\n%s", used, out)
	}
	mustRun(t, dir, `klogfs check disk/c && for f in disk/data/t-0/*.{log,index}; do cmp $f disk/c/t-0/${f##*/} || exit; done`)

	// What a broker does to its files doesn't reach the backup.
	mustRun(t, dir, `for f in disk/a/t-0/*.log; do echo overwritten | dd of=$f conv=notrunc && echo appended >> $f || exit; done; klogfs check disk/data`)
	for name, state := range fixture.States(t, filepath.Join(dir, "disk/data")) {
		if before[name] != state {
			t.Errorf("%s has changed", name)
		}
	}

	// A restore finds all damage. With --quick, it still finds a segment that is too short.
	segments, _ := filepath.Glob(dir + "/disk/data/t-0/*.log")
	mustRun(t, dir, "echo y | dd of="+segments[2]+" bs=1 seek=50000000 conv=notrunc")
	if out, err := run(t, dir, "klogfs restore disk/data disk/d"); err == nil || !strings.Contains(out, "damage: "+segments[2]) {
		t.Errorf("with a changed byte: %q, %v", out, err)
	}
	if err := os.Truncate(segments[1], 90_000_000); err != nil {
		t.Fatal(err)
	}
	if out, err := run(t, dir, "klogfs restore --quick disk/data disk/d"); err == nil || !strings.Contains(out, "damage: "+segments[1]) {
		t.Errorf("with a short segment: %q, %v", out, err)
	}
}
