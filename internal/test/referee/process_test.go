package referee

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// klogfs is the program that is judged.
var klogfs string

var endsWithTest = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}

func findKlogfs(t *testing.T) string {
	t.Helper()
	if name := os.Getenv("REFEREE_BINARY"); name != "" {
		return name
	}
	name := filepath.Join(t.TempDir(), "klogfs")
	execute(t, "go", "build", "-ldflags=-s -w", "-o", name, "klogfs")
	return name
}

func execute(t *testing.T, program string, args ...string) {
	t.Helper()
	check(t, attempt(program, args...))
}

// attempt runs a program. An error has its output.
func attempt(program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = endsWithTest
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

// A process runs until its test ends.
type process struct {
	*exec.Cmd
	log    fixture.Buffer
	exited chan struct{}
}

func start(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{Cmd: cmd, exited: make(chan struct{})}
	p.Stderr = &p.log
	p.SysProcAttr = endsWithTest
	check(t, p.Start())
	go func() {
		p.Wait()
		close(p.exited)
	}()
	t.Cleanup(func() { p.end(syscall.SIGTERM) })
	return p
}

func (p *process) end(signal syscall.Signal) {
	p.Process.Signal(signal)
	<-p.exited
}

// kill fails if the process has ended in another way before.
func (p *process) kill(t *testing.T) {
	t.Helper()
	p.end(syscall.SIGKILL)
	if p.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("%s has ended before it was killed: %v", p, p.ProcessState)
	}
}

func (p *process) endOfLog() string {
	log := p.log.String()
	return log[max(0, len(log)-3000):]
}

// launchKlogfs starts a command, and checks its log when the test ends.
func launchKlogfs(t *testing.T, args ...string) *process {
	t.Helper()
	p := start(t, exec.Command(klogfs, args...))
	t.Cleanup(func() {
		// A client may retry such an error in silence.
		for line := range strings.Lines(p.log.String()) {
			if strings.Contains(line, "bug in klogfs") || strings.Contains(line, "corrupt") || strings.Contains(line, "damage") {
				t.Errorf("%s has logged: %s", p, line)
			}
		}
		if t.Failed() {
			t.Logf("end of the log of %s:\n%s", p, p.endOfLog())
		}
	})
	return p
}

// startKlogfs starts a command, and waits until it prints that it is ready.
func startKlogfs(t *testing.T, ready string, args ...string) *process {
	t.Helper()
	p := launchKlogfs(t, args...)
	fixture.Eventually(t, func() bool {
		select {
		case <-p.exited:
			t.Fatalf("%s has exited: %v", p, p.ProcessState)
		default:
		}
		return p.log.Count(ready) > 0
	})
	return p
}

// startServe returns the process of klogfs serve, and its address.
func startServe(t *testing.T, args ...string) (*process, string) {
	t.Helper()
	addr := kafkatest.ReserveAddr(t)
	return startKlogfs(t, "serving on", slices.Concat([]string{"serve", "--listen", addr, "-c", "group.initial.rebalance.delay.ms=0"}, args)...), addr
}
