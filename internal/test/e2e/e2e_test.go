// Package e2e tests the klogfs command. The tests mount log directories and use the mounts with
// ordinary programs.
//
// Tests are parallel, unless they:
//
//   - measure memory or the page cache;
//   - write a program, or write to a mount from this process: a command that is starting has a copy of each descriptor;
//   - mount a disk, or create a mount namespace, which has a copy of each mount.
package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"klogfs/fs"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/cli"
	"klogfs/internal/source/tree"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/foldfs"
	"klogfs/internal/test/powercut"
)

func TestMain(m *testing.M) {
	testscript.Main(usualUmask{m}, map[string]func(){
		"powercut-device": powercut.Serve,
		"foldfs":          foldfs.Serve,
		"klogfs":          runKlogfs, "mount.klogfs": runKlogfs, "mount.fuse.klogfs": runKlogfs, "umount.fuse.klogfs": runKlogfs,
	})
}

func runKlogfs() {
	execPortable()
	actAsOtherRelease()
	var stderr bugDetector
	code := cli.Run(os.Args, os.Stdout, &stderr)
	if stderr.seen.Load() {
		code = exitBug
	}
	os.Exit(code)
}

// actAsOtherRelease gives a mount the version in OTHER_VERSION, which may be "none".
func actAsOtherRelease() {
	switch version := os.Getenv("OTHER_VERSION"); version {
	case "":
	case "none":
		tree.VersionLink = ".elsewhere"
	default:
		tree.Version = version
	}
}

// usualUmask runs the tests with the umask 022, because some of them compare file modes.
type usualUmask struct{ *testing.M }

// Run runs the tests.
func (m usualUmask) Run() int {
	syscall.Umask(0o022)
	return m.M.Run()
}

// exitBug is the exit code of klogfs in these tests if it has logged a bug. Otherwise, tests wouldn't
// notice the bug, because the mount continues to work.
const exitBug = 70

// bugDetector writes to standard error and remembers whether a bug was logged.
type bugDetector struct{ seen atomic.Bool }

// Write writes a message to standard error.
func (f *bugDetector) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("bug in klogfs")) {
		f.seen.Store(true)
	}
	return os.Stderr.Write(b)
}

// Fd lets klogfs find out whether standard error is a terminal.
func (*bugDetector) Fd() uintptr { return uintptr(syscall.Stderr) }

// scriptParams has the commands and the environment of all scripts.
func scriptParams(t *testing.T) testscript.Params {
	return testscript.Params{
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"require":  requireInScript,
			"mounted":  mounted,
			"ended":    ended,
			"bash":     bash,
			"daemon":   daemon,
			"examples": examples,
		},
		Condition: func(name string) (bool, error) {
			info, ok := debug.ReadBuildInfo()
			if name != "race" || !ok {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}), nil
		},
		Setup: func(env *testscript.Env) error {
			work := env.WorkDir
			env.Setenv("HOME", work)
			env.Setenv(timelimit.Variable, os.Getenv(timelimit.Variable))
			env.Setenv("KLOGFS_SEED", fmt.Sprint(fixture.Seed()))
			env.Setenv("ROOT", fixture.Root(t))
			env.Values[scriptTest{}] = env.T()
			env.Defer(func() { detachAll(t, work) })
			return nil
		},
	}
}

// require is short for fixture.Require.
func require(tb testing.TB, needs ...string) {
	tb.Helper()
	fixture.Require(tb, needs...)
}

// scriptTest is the key of the testing.TB in the values of a script.
type scriptTest struct{}

// requireInScript is the script command "require NEED…". It is like require.
func requireInScript(ts *testscript.TestScript, _ bool, args []string) {
	fixture.Require(ts.Value(scriptTest{}).(testing.TB), args...)
}

// mounted is the script command "mounted DIR". It waits until a mount has opened all logs. "! mounted DIR"
// waits until DIR is no longer mounted.
func mounted(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 1 {
		ts.Fatalf("usage: [!] mounted DIR")
	}
	path := ts.MkAbs(args[0])
	ts.Check(fixture.Wait(func() error {
		if isMounted(path) == neg {
			return fmt.Errorf("%s: mounted is still %v", path, neg)
		}
		if neg {
			return nil
		}
		return checkOpen(path)
	}))
}

// ended is the script command "ended PID|FILE". It waits until a process has exited, even if it is
// still a zombie. FILE contains the process ID.
func ended(ts *testscript.TestScript, _ bool, args []string) {
	if len(args) != 1 {
		ts.Fatalf("usage: ended PID|FILE")
	}
	id := args[0]
	if _, err := strconv.Atoi(id); err != nil {
		id = strings.TrimSpace(ts.ReadFile(id))
	}
	ts.Check(fixture.Wait(func() error {
		status, _ := os.ReadFile(filepath.Join("/proc", id, "status")) // missing after the process has ended
		if len(status) == 0 || bytes.Contains(status, []byte("\nState:\tZ")) {
			return nil
		}
		return fmt.Errorf("process %s has not ended:\n%s", id, status)
	}))
}

// bash is the script command "bash LINE…". It runs the lines as a bash script in the work
// directory. The script ends when a command fails, but not after "! COMMAND": write "! COMMAND || exit 1".
func bash(ts *testscript.TestScript, neg bool, args []string) {
	err := ts.Exec("bash", "-euo", "pipefail", "-c", strings.Join(args, "\n"))
	if neg == (err == nil) {
		ts.Fatalf("bash: unexpected result: %v", err)
	}
}

// daemon is the script command "daemon VARIABLE MOUNTPOINT". It sets the variable to the ID of the
// process that this script has started for the mount point.
func daemon(ts *testscript.TestScript, _ bool, args []string) {
	if len(args) != 2 {
		ts.Fatalf("usage: daemon VARIABLE MOUNTPOINT")
	}
	dirs, err := filepath.Glob("/proc/[0-9]*")
	ts.Check(err)
	for _, dir := range dirs {
		cwd, _ := os.Readlink(filepath.Join(dir, "cwd"))
		line, _ := os.ReadFile(filepath.Join(dir, "cmdline"))
		words := strings.Split(strings.Trim(string(line), "\x00"), "\x00")
		if cwd == ts.MkAbs(".") && len(words) > 3 && words[1] == "mount" && words[len(words)-1] == args[1] {
			ts.Setenv(args[0], filepath.Base(dir))
			return
		}
	}
	ts.Fatalf("no klogfs process serves %s", args[1])
}

func isMounted(path string) bool {
	for _, m := range mountsUnder(path) {
		if m == path {
			_, err := os.Stat(filepath.Join(path, "README"))
			return err == nil
		}
	}
	return false
}

// mountsUnder lists the klogfs mounts at or below a directory.
func mountsUnder(dir string) []string {
	f, err := os.Open("/proc/self/mounts")
	if err != nil {
		return nil
	}
	defer f.Close()
	var found []string
	for s := bufio.NewScanner(f); s.Scan(); {
		fields := strings.Fields(s.Text())
		if len(fields) > 2 && fields[2] == "fuse.klogfs" && (fields[1] == dir || strings.HasPrefix(fields[1], dir+"/")) {
			found = append(found, fields[1])
		}
	}
	return found
}

// detachAll unmounts all klogfs mounts below a directory, and reports them as errors: a script must
// unmount what it has mounted.
func detachAll(t *testing.T, dir string) {
	for _, m := range mountsUnder(dir) {
		if err := fs.Detach(m); err != nil {
			t.Errorf("detach %s: %v", m, err)
		}
		fmt.Fprintf(os.Stderr, "left mounted: %s\n", m)
		t.Errorf("the script left %s mounted", m)
	}
}
