package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/fs"
	"klogfs/internal/test/fixture"
)

// terminal is a tmux server with one window of 80 by 24 characters.
type terminal struct {
	t   *testing.T
	dir string
}

// startTop runs klogfs top in a terminal. env has assignments for the shell. After top, the shell prints its exit
// code, and whether the terminal has its former settings.
func startTop(t *testing.T, env, args string) *terminal {
	t.Helper()
	require(t, "stty")
	return startTerminal(t, fmt.Sprintf(`before=$(stty -g); %s bash -c 'echo $$ > pid; exec klogfs top --interval 100ms %s'
		code=$?; test "$before" = "$(stty -g)" && echo "exit $code, restored"`, env, args))
}

// startTerminal runs a bash script in a terminal, which stays open after it.
func startTerminal(t *testing.T, script string) *terminal {
	t.Helper()
	require(t, "tmux", "bash")
	term := &terminal{t, t.TempDir()}
	term.tmux("-f", "/dev/null", "new-session", "-d", "-x", "80", "-y", "24", "bash", "-c", script+"; read")
	t.Cleanup(func() { term.tmux("kill-server") })
	return term
}

func (term *terminal) tmux(args ...string) string {
	term.t.Helper()
	cmd := exec.Command("tmux", append([]string{"-u", "-S", "socket"}, args...)...) // a whole path may be too long for a socket
	cmd.Dir = term.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		term.t.Fatalf("tmux %v: %v\n%s", args, err, out)
	}
	return string(out)
}

func (term *terminal) press(keys ...string) {
	term.t.Helper()
	term.tmux(append([]string{"send-keys"}, keys...)...)
}

// await waits until the screen matches a pattern, in which ^ and $ match at each line.
func (term *terminal) await(pattern string) {
	term.t.Helper()
	term.awaitWith(func() {}, pattern)
}

// awaitWith is like await, and calls work before each look.
func (term *terminal) awaitWith(work func(), pattern string) {
	term.t.Helper()
	want := regexp.MustCompile("(?m)" + pattern)
	fixture.Until(term.t, func() error {
		work()
		if screen := term.tmux("capture-pane", "-p"); !want.MatchString(screen) {
			return fmt.Errorf("the screen doesn't match %s:\n%s", pattern, screen)
		}
		return nil
	})
}

func (term *terminal) pid() int {
	term.t.Helper()
	file, err := os.ReadFile(filepath.Join(term.dir, "pid"))
	pid, bad := strconv.Atoi(strings.TrimSpace(string(file)))
	if err := errors.Join(err, bad); err != nil {
		term.t.Fatal(err)
	}
	return pid
}

// stopProcess stops a process, and waits for all its threads. It continues when resume is called, or the test ends.
func stopProcess(t *testing.T, pid int) (resume func()) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	resume = func() { _ = syscall.Kill(pid, syscall.SIGCONT) } // it may have ended
	t.Cleanup(resume)
	fixture.Eventually(t, func() bool {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
		for _, name := range threads {
			if status, _ := os.ReadFile(name); !strings.Contains(string(status), "\nState:\tT") {
				return false
			}
		}
		return true
	})
	return resume
}

// TestTopInTerminal uses klogfs top on a mount that gets records, is killed, comes back, and hangs.
func TestTopInTerminal(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "tmux")
	store, point := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "mnt")
	daemon := startMount(t, store, point)
	defer func() {
		_ = daemon.Process.Kill()
		_ = daemon.Wait()
	}()
	mustRun(t, point, `mkdir orders-0 orders-1 evil-0; printf 'a\033]2;owned\007\033[2Jb\377 é\n' > evil-0/write`)
	term := startTop(t, "LC_ALL=C.UTF-8 NO_COLOR=", point)
	traffic := func() { mustRun(t, point, "seq 100 > orders-1/write; tail -n 5 orders-1/values") }
	term.awaitWith(traffic, `^▸ orders +[1-9]\S* +[1-9]\S* [ ▁-▇]*[▁-▇] +[1-9]\S* +[1-9]`)
	if !strings.Contains(term.tmux("capture-pane", "-p", "-e"), "\x1b[38;5;") {
		t.Error("the screen has no colors")
	}
	term.press("/", "o", "r", "Enter", "Right")
	term.await(`^▾ orders.*\n +partition \d.*\n +partition \d.*\n\n`)
	term.press("/", "C-u", "e", "v", "Enter", "Enter")
	term.await(regexp.QuoteMeta(`null  a\x1b]2;owned\a\x1b[2Jb\xff é`))
	term.press("Enter")
	term.tmux("resize-window", "-x", "2", "-y", "1")
	term.tmux("resize-window", "-x", "140", "-y", "40")
	term.await(`COMMITS.*\n▸ evil +0 +0 `)

	if err := daemon.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = daemon.Wait() // it was killed
	term.await(`has ended; still trying\n(?s:.*)^▸ evil +- +- `)
	if err := fs.Detach(point); err != nil {
		t.Fatal(err)
	}
	daemon = startMount(t, store, point)
	term.await(`^2 topics · 3 partitions(?s:.*)^▸ evil +0 +0 `)

	// The kernel lets no process exit while a stopped mount has begun to work on its request.
	resume := stopProcess(t, term.pid())
	stopProcess(t, daemon.Process.Pid)
	resume()
	term.await(`no answer for \d+s; still waiting`)
	term.press("?")
	term.await(`^SIZE +bytes`)
	term.press("q")
	term.await(`\Aexit 0, restored$`)
}

// TestTopOfBrokerDisk shows the directories of a stopped and of a killed broker, without colors and UTF-8.
func TestTopOfBrokerDisk(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	for archive, test := range map[string]struct{ filter, row, details string }{
		"logs":   {"codec-none-0", `codec-none-0 +0 +0 +0 +- +\d+K +[1-9]\d* +ok$`, `^billing +[1-9](?s:.*)^PART +OFFSET.*\n +0 +\d+ `},
		"killed": {"killed", `killed-0 +0 +0 +0 +- +[1-9]\S* +- +ok$`, `^no consumer group(?s:.*)^PART +OFFSET.*\n +0 +\d+ `},
	} {
		t.Run(archive, func(t *testing.T) {
			dir := fixture.Unpack(t, archive)
			before := fixture.States(t, dir)
			term := startTop(t, "LC_ALL=C NO_COLOR=1", "--partitions --filter "+test.filter+" "+dir)
			term.await(test.row)
			term.press("Enter")
			term.await(test.details)
			if screen := term.tmux("capture-pane", "-p", "-e"); regexp.MustCompile(`[^[:ascii:]]|\x1b\[(\d+;)*(3[0-8]|9\d)[;m]`).MatchString(screen) {
				t.Errorf("the screen has colors or more than ASCII:\n%q", screen)
			}
			if err := syscall.Kill(term.pid(), syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			term.await(`\Aexit 0, restored$`)
			if diff := cmp.Diff(before, fixture.States(t, dir)); diff != "" {
				t.Errorf("the directory has changed:\n%s", diff)
			}
		})
	}
}
