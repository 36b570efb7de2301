package interop

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
)

// shellJob is a script that runs in the background. If a method fails, the test ends.
type shellJob struct {
	t              *testing.T
	script         string
	cmd            *exec.Cmd
	stdin          io.Writer
	stdout, stderr fixture.Buffer
	exited         chan struct{}
}

// prepareJob starts bash in the root of the mount and waits until it has run setup. The shell runs
// script after a call of release. It is killed when the test ends.
func (m *mount) prepareJob(setup, script string, args ...string) *shellJob {
	m.t.Helper()
	j := &shellJob{t: m.t, script: setup + "; " + script, exited: make(chan struct{})}
	text := fmt.Sprintf("cd \"$0\"\n%s\necho prepared >&2\nread -r\necho released >&2\n%s", setup, script)
	j.cmd = exec.Command("bash", append([]string{"-ec", text, m.point}, args...)...)
	j.cmd.Stdout, j.cmd.Stderr = &j.stdout, &j.stderr
	j.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	var err error
	if j.stdin, err = j.cmd.StdinPipe(); err == nil {
		err = j.cmd.Start()
	}
	if err != nil {
		m.t.Fatal(err)
	}
	go func() {
		j.cmd.Wait()
		close(j.exited)
	}()
	m.t.Cleanup(func() {
		if j.running() { // don't wait for it: if it hangs, only the end of the mount helps
			syscall.Kill(-j.cmd.Process.Pid, syscall.SIGKILL)
		}
	})
	j.waitForMessage("prepared")
	return j
}

// startJob is like prepareJob, but also starts the script.
func (m *mount) startJob(setup, script string, args ...string) *shellJob {
	m.t.Helper()
	j := m.prepareJob(setup, script, args...)
	j.release()
	return j
}

func (j *shellJob) release() {
	j.t.Helper()
	fmt.Fprintln(j.stdin)
	j.waitForMessage("released")
}

func (j *shellJob) running() bool {
	select {
	case <-j.exited:
		return false
	default:
		return true
	}
}

func (j *shellJob) checkEnded() error {
	if j.running() {
		return errors.New("it is still running")
	}
	return nil
}

func (j *shellJob) String() string {
	return fmt.Sprintf("%.200q with the messages %q", j.script, &j.stderr)
}

// waitUntil waits for a condition that can only become true while the job runs.
func (j *shellJob) waitUntil(condition func() error) {
	j.t.Helper()
	fixture.Until(j.t, func() error {
		running := j.running()
		err := condition()
		if err == nil {
			return nil
		}
		if !running {
			j.t.Fatalf("%s has ended (%v): %v", j, j.cmd.ProcessState, err)
		}
		return fmt.Errorf("%s: %w", j, err)
	})
}

func (j *shellJob) waitForMessage(message string) {
	j.t.Helper()
	j.waitUntil(func() error {
		if j.stderr.Count(message) == 0 {
			return fmt.Errorf("no message %q", message)
		}
		return nil
	})
}

// checkOutput waits until the job has printed enough, and compares that.
func (j *shellJob) checkOutput(want []byte) {
	j.t.Helper()
	j.waitUntil(func() error {
		if got := j.stdout.String(); len(got) < len(want) && strings.HasPrefix(string(want), got) {
			return fmt.Errorf("got %d bytes, want %d", len(got), len(want))
		}
		return nil
	})
	checkEqual(j.t, "output of "+j.String(), []byte(j.stdout.String()), want)
}

// wait waits until the job has ended, and checks how, such as "exit status 0" or "signal: killed".
func (j *shellJob) wait(want string) {
	j.t.Helper()
	j.waitUntil(j.checkEnded)
	if got := j.cmd.ProcessState.String(); got != want {
		j.t.Fatalf("%s: got %s, want %s", j, got, want)
	}
}

// sleepState matches the status of a sleeping process, and how often it has begun to sleep.
var sleepState = regexp.MustCompile(`(?s)State:\s+[SD].*\nvoluntary_ctxt_switches:\s+(\d+)`)

// waitUntilBlocked waits until the job's process has slept from one look to the next.
func (j *shellJob) waitUntilBlocked() {
	j.t.Helper()
	var previous string
	retry(j.t, func(context.Context) error {
		if !j.running() {
			j.t.Fatalf("%s has ended (%v), want it to wait", j, j.cmd.ProcessState)
		}
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", j.cmd.Process.Pid))
		if match := sleepState.FindSubmatch(status); match != nil {
			if string(match[1]) == previous {
				return nil
			}
			previous = string(match[1])
		}
		return errors.Join(fmt.Errorf("%s doesn't wait", j), err)
	})
}
