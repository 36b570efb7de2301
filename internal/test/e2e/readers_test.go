package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"klogfs/internal/test/fixture"
)

// readerTools are the commands that the tests of readers take from busybox.
const readerTools = "cat tail head"

// TestReaders runs the scripts in testdata/readers on a store, on klogfs serve, and on the disk of another writer.
//
// A script mounts with mount.sh, writes in $IN and reads in mnt. $KIND is store, cluster or disk, and each is also a condition.
// $TOOLS has the directories with the cat and tail of busybox and uutils.
func TestReaders(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "root", "bash", "python3", "kcat", "duckdb", "rg", "rsync")
	tools := toolPath(t, "busybox", readerTools) + toolPath(t, "uutils", "")
	for _, kind := range []string{"store", "cluster", "disk"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			testscript.Run(t, readerParams(t, kind, tools))
		})
	}
}

func readerParams(t *testing.T, kind, tools string) testscript.Params {
	params := writerParams(t, "store")
	if kind == "cluster" {
		params = writerParams(t, kind)
	}
	params.Dir = "testdata/readers"
	params.Condition = func(name string) (bool, error) { return name == kind, nil }
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		err := setup(env)
		env.Setenv("KIND", kind)
		env.Setenv("TOOLS", tools)
		env.Setenv("READERS", env.Getenv("ROOT")+"/internal/test/e2e/testdata/readers")
		env.Setenv("PYTHONDONTWRITEBYTECODE", "1")
		env.Setenv("IN", "mnt")
		if kind == "disk" {
			env.Setenv("IN", "in")
		}
		return err
	}
	return params
}

// TestOtherCoreutils runs the README's example and the scripts of tail, follow and groups with the commands of busybox and uutils.
// TestScripts runs them with GNU's.
func TestOtherCoreutils(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	scripts := map[string][]string{
		"busybox": {"follow", "groups"}, // the scripts of tail always run its tail, too
		"uutils":  {"follow", "groups", "tail", "tail_retention"},
	}
	for kind, names := range scripts {
		t.Run(kind, func(t *testing.T) {
			first := toolPath(t, kind, readerTools)
			params := scriptParams(t)
			for _, name := range names {
				params.Files = append(params.Files, scriptDir+"/"+name+".txtar")
			}
			setup := params.Setup
			params.Setup = func(env *testscript.Env) error {
				env.Setenv("PATH", first+env.Getenv("PATH"))
				return setup(env)
			}
			testscript.Run(t, params)
		})
	}
}

// eventsOfUser checks that a user's writable mount makes events, and that a read-only one says that it doesn't.
const eventsOfUser = `set -e
./klogfs mount --create --daemon --log-file log store in
./klogfs mount --daemon --log-file log --read-only store mnt
trap 'kill $(jobs -p); wait; ./klogfs umount mnt; ./klogfs umount in' EXIT
mkdir in/t-0
echo a > in/t-0/write
"$1/tail" -f in/t-0/values > tailed &
"$1/cat" in/t-0/follow > followed &
until [ -s tailed ] && ls -l /proc/$!/fd | grep -q follow; do sleep 0.02; done
echo b > in/t-0/write
until grep -q b tailed && grep -q b followed; do [ $SECONDS -lt 60 ]; sleep 0.02; done
jq -r '.inotify, .inotifyError' mnt/status.json
grep -o -e '^  tail -f' -e 'use cat orders-0/follow' mnt/README
grep -o "$PWD/mnt fuse.klogfs ro," /proc/mounts | cut -d ' ' -f 3`

func TestEventsWithoutRoot(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "root", "bash", "jq", "fusermount3", "unshare", "setpriv", uutils)
	cmd := exec.Command("unshare", "-m", "bash", "-c", asNobody, "bash", eventsOfUser, uutils)
	cmd.Dir = dirOfNobody(t)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	const want = "false\na read-only mount needs root for events\nuse cat orders-0/follow\nro,\n"
	if out, err := cmd.Output(); err != nil || string(out) != want {
		t.Errorf("%v: %s\n%s", err, out, stderr.String())
	}
}
