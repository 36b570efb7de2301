package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// looks are commands that don't need the size of a view.
var looks = []string{
	"ls -l values; find . -name values -size +1; du values; [ -s values ]",
	"head -n 10 values",
	"tail -n 10 values",
	"tail -c 4096 < values",
	"dd bs=4096 count=1 skip=10 if=values",
	"grep -m 1 . values; sed 1q values; read -r line < values",
	"cmp -n 100 /dev/zero <(cat values) || true",
}

// checkReads checks that a look at the start or the end of a large log reads little more than it shows. Each
// command gets its own mount, because klogfs remembers what it has measured.
func checkReads(t *testing.T, logs string) {
	const (
		// most is for the samples, and for batches that are read in part. A fast machine takes all samples, which
		// are 6.5 MB of few-0.
		most = 10_000_000
		// The text that tail -n shows is measured, searched backwards, and read. The steps of the first two passes
		// double, so each of them can read twice as much as it needs.
		mostPerByte = 2 + 2 + 1
	)
	for name := range largeLogs() {
		for _, line := range looks {
			withMount(t, logs, func(daemon *exec.Cmd, point string) {
				before := bytesRead(t, daemon.Process.Pid)
				shown, err := outputOf(os.Environ(), filepath.Join(point, name), line)
				if err != nil {
					t.Errorf("%s: %s: %v", name, line, err)
				}
				if n := bytesRead(t, daemon.Process.Pid) - before; n > most+mostPerByte*shown.size {
					t.Errorf("%s: %s reads %d bytes", name, line, n)
				}
			})
		}
	}
}

// bytesRead returns how many bytes a process has read with system calls, also from the page cache.
func bytesRead(t *testing.T, pid int) int {
	t.Helper()
	file, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		t.Fatal(err)
	}
	var n int
	if _, err := fmt.Sscanf(string(file), "rchar: %d", &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// follower is a running tail -f.
type follower struct {
	line string
	out  fixture.Buffer
	want string
}

// checkFollowers runs several tail -f while a broker appends to the log. Each must print all new records
// once and in order.
func checkFollowers(t *testing.T, log, dir, text string) {
	env := textEnv(t, "", text)
	var all []*follower
	for _, line := range []string{
		"tail -s 0.1 -f -n 5 values",
		"tail -s 0.1 -F -n 5 values",
		"tail -s 0.1 -f -c 1000 values",
		"tail -s 0.1 -f -c +$((SIZE-1000)) values",
		"busybox tail -f -n 5 values",
		"busybox tail -F -c 1000 values",
		"busybox tail -f -c +$((SIZE-1000)) values",
	} {
		all = append(all, startFollower(t, env, dir, text, line))
	}
	next := int64(plainRecords)
	for range 4 {
		waitForFollowers(t, all)
		s := newLargeSegment(next)
		lines := fmt.Sprintf("new %d\nnew %d\n", next, next+1)
		if err := errors.Join(s.append(batch.CodecNone, []byte(lines)), appendToLog(log, s.log)); err != nil {
			t.Fatal(err)
		}
		for _, f := range all {
			f.want += lines
		}
		next = s.next
	}
	waitForFollowers(t, all)
}

// startFollower starts a command with -f or -F in a directory until the test ends. Without this flag,
// the command prints the lines that are expected first.
func startFollower(t *testing.T, env []string, dir, text, line string) *follower {
	t.Helper()
	first := exec.Command("bash", "-c", strings.NewReplacer(" -f", "", " -F", "").Replace(line))
	first.Env, first.Dir = env, text
	want, err := first.Output()
	if err != nil {
		t.Fatal(err)
	}
	f := &follower{line: line, want: string(want)}
	cmd := exec.Command("bash", "-c", "exec "+line)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = env, dir, &f.out, &f.out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it never ends
		_ = cmd.Wait()         // it was killed
	})
	return f
}

func waitForFollowers(t *testing.T, all []*follower) {
	t.Helper()
	fixture.Until(t, func() error {
		for _, f := range all {
			if got := f.out.String(); got != f.want {
				return fmt.Errorf("%s prints\n%.3000q, want\n%.3000q", f.line, got, f.want)
			}
		}
		return nil
	})
}

// appendToLog appends batches to the active segment, as a broker does.
func appendToLog(dir string, batches []byte) error {
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return err
	}
	f, err := os.OpenFile(logs[len(logs)-1], os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(batches)
	return errors.Join(err, f.Close())
}
