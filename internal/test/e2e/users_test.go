package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
)

// The IDs of three users and of a group. The owner and the member are in this group, the stranger
// isn't.
const owner, member, stranger, group = 4001, 4002, 4003, 4100

// TestOtherUsers checks which files can be used by users other than the one who has mounted. The
// kernel decides this by owner and mode.
func TestOtherUsers(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "root", "bash")
	dir := t.TempDir()
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // so that other users can reach dir
		t.Fatal(err)
	}
	store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
	for _, c := range []struct {
		flags string
		user  int
		line  string
		fails string // part of the error, or "" if the line must succeed
	}{
		{"", owner, "ls .", "Permission denied"}, // no --allow-other
		{"--allow-other", owner, "echo a > u-0/write && cat u-0/values", ""},
		{"--allow-other", member, "cat u-0/values raw/u-0/*.log", ""},
		{"--allow-other", member, "echo a > u-0/write", "Permission denied"},
		{"--allow-other", stranger, "mkdir topics/v", "Permission denied"},
		{"--allow-other", stranger, "cat groups/g/u-0/unread groups/g/status.json", ""},
		{"--allow-other", stranger, "echo 1 > groups/g/u-0/offset", "Permission denied"},
		{"--allow-other", owner, "echo 1 > groups/g/u-0/offset && cat groups/g/u-0/offset", ""},
		{"--allow-other", stranger, "echo retention.ms=1 > topics/u/config", "Permission denied"},
		{"--allow-other --umask 027", member, "cat u-0/values", ""},
		{"--allow-other --umask 027", stranger, "cat u-0/values", "Permission denied"},
		{"--allow-other --umask 002", member, "echo b > u-0/write", ""},
		{"--allow-other --umask 002", stranger, "echo b > u-0/write", "Permission denied"},
		{"--allow-other --umask 002", member, "echo 1 > groups/h/u-0/offset && cat groups/h/u-0/offset && echo flush.ms=1 > topics/u/config", ""},
		{"--allow-other --umask 0", stranger, "echo c > u-0/write", ""},
		{"--allow-other --umask 0", stranger, "mkdir topics/w && echo cleanup.policy=compact > topics/w/config && echo v > topics/w/keys/k && rm topics/w/keys/k", ""},
		// A copy can set times, which the kernel lets only an owner do. The user gets no other right with that.
		{"--allow-other --umask 002", member, "cp -p /etc/passwd u-0/write && cp -p /etc/passwd topics/u/write.blob && [ $(stat -c %u u-0/write) = 4001 ]", ""},
		{"--allow-other --umask 002", stranger, "cp -p /etc/passwd u-0/write", "Permission denied"},
		{"--allow-other --umask 0", stranger, "cp -p /etc/passwd topics/w/keys/k && cp -p /etc/group topics/w/keys/k && cmp /etc/group topics/w/keys/k", ""},
		{"--allow-other --umask 004", stranger, "cp -p /etc/passwd topics/w/keys/k && cat topics/w/keys/k", "Permission denied"},
		{"--allow-other --umask 0", stranger, "echo 1 > groups/i/u-0/offset && rm -r groups/i && echo 1 > u-0/log-start-offset && echo clean > control", ""},
	} {
		daemon := startCommand(t, exec.Command("bash", "-c", "exec klogfs mount --create --allow-delete --uid 4001 --gid 4100 "+c.flags+` "$@"`, "bash", store, point), point)
		mustRun(t, point, "[ -e u-0 ] || mkdir topics/u")
		cmd := exec.Command("bash", "-c", "cd "+point+" && "+c.line)
		cmd.Dir = "/"
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(c.user), Gid: uint32(groupOf(c.user))}}
		out, err := cmd.CombinedOutput()
		if (err != nil) != (c.fails != "") || !strings.Contains(string(out), c.fails) {
			t.Errorf("%q, user %d, %s: %v\n%s", c.flags, c.user, c.line, err, out)
		}
		unmount(t, daemon, point)
	}
}

func groupOf(user int) int {
	if user == stranger {
		return stranger
	}
	return group
}

// userErrors runs commands without the necessary permissions. Each must print the reason in one
// line, and change nothing. $1 is a directory that belongs to root.
const userErrors = `set -u
wrong() { # usage: wrong MESSAGE ARGUMENT...
	local want=$1 got; shift
	got=$(./klogfs "$@" 2>&1) && { echo "no error: $*"; return; }
	grep -q "$want" <<< "$got" && [ $(wc -l <<< "$got") = 1 ] || echo "$*: $got, want $want"
}
wrong '^klogfs: --allow-other needs the line user_allow_other in /etc/fuse.conf' mount --allow-other new mnt
wrong '^klogfs: --allow-other needs the line user_allow_other in /etc/fuse.conf' mount -o allow_other new mnt
wrong "no write access to $1: permission denied" mount new $1
wrong "as root, create it for this user: install -d -o nobody $1/new" mount --create $1/new mnt
wrong 'permission denied: run as root, or let this user read it' mount --read-only $1/closed mnt
wrong 'permission denied: run as root, or let this user read it' check $1/closed
wrong 'permission denied: run as root, or mount with --read-only' mount $1/open mnt
wrong 'only the user who mounted .* can access it' topic list --mount $1/mnt
wrong 'was mounted by the user with ID 0: only that user and root can unmount it' umount $1/mnt
wrong "is already a klogfs mount of $1/closed" mount --create new $1/mnt
[ ! -e new ] || echo "a store was created"
# Like fusermount3, klogfs ignores spaces and comments in this line.
echo ' user_allow_other # klogfs' > /etc/fuse.conf
./klogfs mount --create --daemon --allow-other --log-file log store mnt 2> started || echo "--allow-other: $(cat started)"
./klogfs umount mnt
./klogfs mount --create --daemon --log-file log store mnt 2> started
exec 3< mnt/README
KLOGFS_MIN_TIME_LIMIT=0 wrong 'files in it are open' umount mnt
exec 3<&-
# SIGTERM ends the daemon even if fusermount3 is not in its PATH.
./klogfs umount mnt
PATH=/nowhere ./klogfs mount store mnt 2> log &
until [ -e mnt/README ] || ! kill -0 $!; do sleep 0.02; done
kill $!
wait $! || echo "exit code $?: $(cat log)"
if grep "$PWD/mnt" /proc/self/mounts; then ./klogfs umount mnt; fi`

// TestUserErrors checks the error messages for a user who isn't root.
func TestUserErrors(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "root", "bash", "fusermount3", "unshare", "setpriv")
	dir, roots := t.TempDir(), t.TempDir()
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // so that the other user can reach dir
		t.Fatal(err)
	}
	mustRun(t, roots, `mkdir mnt && klogfs mount --create --daemon closed mnt && klogfs umount mnt && cp -r closed open && chmod -R a+rX open && klogfs mount --daemon closed mnt`)
	t.Cleanup(func() { mustRun(t, roots, "klogfs umount mnt") })
	mustRun(t, dir, "cp $(command -v klogfs) klogfs && chmod 755 klogfs && echo '#user_allow_other' > fuse.conf && chown 65534 . fuse.conf")
	cmd := exec.Command("unshare", "-m", "bash", "-c", "mount --bind fuse.conf /etc/fuse.conf; "+asNobody, "bash", userErrors, roots)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestRemovalsOfAnotherUser checks that rm -r of a topic deletes nothing if a member of the mount's group runs it.
func TestRemovalsOfAnotherUser(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "root", "bash", "setpriv")
	dir := t.TempDir()
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // so that the other user can reach dir
		t.Fatal(err)
	}
	mustRun(t, dir, "klogfs mount --create --daemon --log-file log --allow-other --gid nogroup --umask 007 data mnt")
	t.Cleanup(func() { mustRun(t, dir, "klogfs umount mnt") })
	mustRun(t, dir, `set -ex
member() { setpriv --reuid nobody --regid nogroup --clear-groups "$@"; }
mkdir mnt/topics/users
echo cleanup.policy=compact >> mnt/topics/users/config
echo 1 > mnt/topics/users/keys/anna
echo 1 > mnt/groups/billing/users-0/offset
for walk in mnt/topics/users "mnt/users-0 mnt/groups" mnt; do
	! member rm -rf $walk || exit 1
done
[ "$(cat mnt/topics/users/keys/anna mnt/groups/billing/users-0/offset | xargs)" = "1 1" ]
grep -e --allow-delete mnt/errors
[ "$(stat -c %a mnt/raw mnt/raw/users-0 | xargs)" = "750 750" ]`)
}
