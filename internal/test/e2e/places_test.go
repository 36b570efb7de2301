package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// readSegments is a script that reads segments many times, also concurrently. It checks that the
// daemon doesn't keep their file descriptors open. At the end, it prints whether the kernel can
// read the segments directly.
const readSegments = `set -e
mkdir topics/r; seq 200000 > r-0/write
for i in {1..100}; do cat raw/r-0/*.log | cmp -s - <(cat "$1"/r-0/*.log) || echo differs & done | grep . && exit 1
pid=$(jq .pid status.json); before=$(ls /proc/$pid/fd | wc -l)
for i in {1..300}; do read -rn1 x < raw/r-0/00000000000000000000.log || true; done
[ $(ls /proc/$pid/fd | wc -l) -le $((before + 10)) ]
jq -c .passthrough r-0/status.json`

func checkSegmentReads(t *testing.T, point, store, passthrough string) {
	t.Helper()
	cmd := exec.Command("bash", "-c", readSegments, "bash", store)
	cmd.Dir = point
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != passthrough+"\n" {
		t.Errorf("%v: %s", err, out)
	}
}

// TestStackedLogDir reads segments on overlayfs, where the kernel can't read them directly. The
// content must be the same.
func TestStackedLogDir(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "root", "bash", "jq")
	dir := t.TempDir()
	overlay := "mkdir lower upper work disk && mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay disk"
	if out, err := run(t, dir, overlay); err != nil {
		fixture.Missing(t, "overlay", "no overlay file system: "+out)
	}
	t.Cleanup(func() { _, _ = run(t, dir, "umount -l disk") })
	store, point := filepath.Join(dir, "disk/store"), filepath.Join(dir, "mnt")
	daemon := startMount(t, store, point)
	checkSegmentReads(t, point, store, "false")
	unmount(t, daemon, point)
}

// asNobody is a script that runs another one as the user nobody. In its mount namespace, all users
// can open /dev/fuse, as on most machines.
const asNobody = `set -e
mknod fuse c 10 229; chmod 666 fuse; mount --bind fuse /dev/fuse
exec setpriv --reuid nobody --regid nogroup --clear-groups bash -c "$1" bash "$2"`

// nobody is a user ID with a name, which fusermount needs.
const nobody = 65534

// dirOfNobody returns a directory for asNobody, with a copy of klogfs.
func dirOfNobody(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // so that the other user can reach dir
		t.Fatal(err)
	}
	if err := os.Chown(dir, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	mustRun(t, dir, "cp $(command -v klogfs) klogfs && chmod 755 klogfs") // so that the other user can run it
	return dir
}

// TestNotRoot mounts as a user who isn't root. klogfs then uses fusermount, and the kernel can't
// read segments directly. The content must be the same.
func TestNotRoot(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "root", "bash", "jq", "fusermount3", "unshare", "setpriv")
	dir := dirOfNobody(t)
	const script = `set -e
./klogfs mount --create --daemon --log-file log -c log.segment.bytes=200000 store mnt
trap './klogfs umount --force mnt 2> /dev/null || true' EXIT
(cd mnt; bash -c "$1" bash ../store); ./klogfs umount mnt; ./klogfs check store`
	cmd := exec.Command("unshare", "-m", "bash", "-c", asNobody, "bash", script, readSegments)
	cmd.Dir = dir
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if out, err := cmd.Output(); err != nil || string(out) != "false\n" {
		t.Errorf("%v: %s\n%s", err, out, stderr.String())
	}
}
