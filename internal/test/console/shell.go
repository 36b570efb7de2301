package console

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// hangTimeout is how long a command may take before it counts as hanging.
const hangTimeout = 5 * time.Minute

// Shell is a bash that runs examples one after the other. After an error, it can't run any more.
type Shell struct {
	bash    *exec.Cmd
	input   io.Writer
	replies *bufio.Scanner
	replace *strings.Replacer
	// files is the directory with the text and the output of each command.
	files string
	count int
}

// NewShell starts a shell in a directory. oldnew has pairs of texts to replace in the examples, as for
// strings.NewReplacer. Jobs that still run at the end of the test are killed, but mounts of daemons stay.
func NewShell(tb testing.TB, dir string, env []string, oldnew ...string) *Shell {
	tb.Helper()
	// Tests that run in the background of a script ignore SIGINT. The commands would inherit that, but not a handler.
	if signal.Ignored(syscall.SIGINT) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGINT)
	}
	s := &Shell{bash: exec.Command("bash", "-eu"), replace: strings.NewReplacer(oldnew...), files: tb.TempDir()}
	s.bash.Dir, s.bash.Env = dir, env
	s.bash.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	input, err1 := s.bash.StdinPipe()
	output, err2 := s.bash.StdoutPipe()
	if err := errors.Join(err1, err2, s.bash.Start()); err != nil {
		tb.Fatal(err)
	}
	s.input, s.replies = input, bufio.NewScanner(output)
	tb.Cleanup(func() {
		s.kill()
		_ = s.bash.Wait() // it was killed
	})
	// A failed command ends the shell. Its jobs must end, too, because they may keep the replies open.
	if _, err := s.send(`trap 'kill -KILL 0' EXIT`); err != nil {
		tb.Fatal(err)
	}
	return s
}

// MustRun runs examples, and ends the test at the first one that fails.
func (s *Shell) MustRun(tb testing.TB, examples ...Example) {
	tb.Helper()
	for _, e := range examples {
		if err := s.Run(e); err != nil {
			tb.Fatal(err)
		}
	}
}

// background matches a command that ends with an ampersand, and perhaps a comment.
var background = regexp.MustCompile(`[^&]&(\s+#.*)?$`)

// Run runs an example. It returns an error if the command fails or prints something else than expected.
func (s *Shell) Run(e Example) error {
	e.Command, e.Want = s.replace.Replace(e.Command), s.replace.Replace(e.Want)
	s.count++
	c := call{e, filepath.Join(s.files, strconv.Itoa(s.count))}
	if err := os.WriteFile(c.file, []byte(e.Command+"\n"), 0o600); err != nil {
		return err
	}
	run := s.runInForeground
	if e.Interrupt {
		run = s.runUntilInterrupt
	} else if background.MatchString(e.Command) {
		run = s.runInBackground
	}
	if err := run(c); err != nil {
		return fmt.Errorf("$ %s\n%w\nstandard output:\n%.2000s\nstandard error:\n%.2000s", e.Command, err, c.read(".out"), c.read(".err"))
	}
	return nil
}

func (s *Shell) runInForeground(c call) error {
	if _, err := s.send(c.line()); err != nil {
		return err
	}
	return c.check()
}

func (s *Shell) runInBackground(c call) error {
	job, err := s.send(c.line())
	if err != nil {
		return err
	}
	return c.await(job)
}

func (s *Shell) runUntilInterrupt(c call) error {
	if c.matches("") {
		return errors.New("the page must show some output before ^C")
	}
	// With job control, the job has its own process group and doesn't ignore SIGINT, as in a terminal. The subshell
	// keeps it from changing $!, and sends a reply before that of the whole line.
	job, err := s.send("(set -m; " + c.line() + " & echo $!; wait $! || [ $? = 130 ])")
	if err != nil {
		return err
	}
	defer func() { _ = syscall.Kill(-job, syscall.SIGKILL) }() // usually it has ended
	if err := c.await(job); err != nil {
		return err
	}
	if err := syscall.Kill(-job, syscall.SIGINT); err != nil {
		return fmt.Errorf("the command has ended before ^C: %w", err)
	}
	_, err = s.receive()
	return err
}

// send runs a line in the shell, and returns the process ID of the newest job.
func (s *Shell) send(line string) (int, error) {
	if _, err := fmt.Fprintf(s.input, "%s\necho ${!:-0}\n", line); err != nil {
		return 0, fmt.Errorf("the shell has ended: %w", err)
	}
	return s.receive()
}

// receive waits for the next reply of the shell, which is a process ID.
func (s *Shell) receive() (int, error) {
	timer := time.AfterFunc(hangTimeout, s.kill)
	replied := s.replies.Scan()
	if !timer.Stop() {
		return 0, fmt.Errorf("the command has not ended after %v", hangTimeout)
	}
	if !replied {
		return 0, errors.New("the command has failed")
	}
	return strconv.Atoi(s.replies.Text())
}

// kill ends the shell and its jobs.
func (s *Shell) kill() {
	_ = syscall.Kill(-s.bash.Process.Pid, syscall.SIGKILL) // they may have ended
}

// call is an example that is being run. Its command is in file, and its output beside that.
type call struct {
	Example
	file string
}

// line returns the line that makes the shell run the command.
func (c call) line() string {
	return fmt.Sprintf(". '%[1]s' < /dev/null > '%[1]s.out' 2> '%[1]s.err'", c.file)
}

func (c call) read(extension string) string {
	output, _ := os.ReadFile(c.file + extension) // missing until the command has started
	return string(output)
}

func (c call) check() error { return c.Check(c.read(".out"), c.read(".err")) }

// await waits until a job has printed the expected output, or has ended.
func (c call) await(job int) error {
	err := fixture.Wait(func() error {
		if isRunning(job) {
			return c.check()
		}
		return nil
	})
	if err != nil || isRunning(job) {
		return err
	}
	return c.check()
}

func isRunning(pid int) bool { return syscall.Kill(pid, 0) == nil }
