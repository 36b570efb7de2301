package interop

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/serve"
	"klogfs/internal/test/fixture"
)

// process is a program that runs beside a test.
type process struct {
	*exec.Cmd
	stdout, stderr fixture.Buffer
	exited         chan struct{}
}

// startProcess starts a program, and kills it when the test ends. If the test has failed, it prints the last messages.
func startProcess(t *testing.T, program string, args ...string) *process {
	t.Helper()
	return startCommand(t, exec.Command(program, args...))
}

func startCommand(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{Cmd: cmd, exited: make(chan struct{})}
	p.Stdout, p.Stderr, p.SysProcAttr = &p.stdout, &p.stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.Wait()
		close(p.exited)
	}()
	t.Cleanup(func() {
		p.end(syscall.SIGKILL)
		if log := p.stderr.String(); t.Failed() {
			t.Logf("end of the log of %s:\n%s", p, log[max(0, len(log)-4000):])
		}
	})
	return p
}

// end sends a signal, and waits until the program has exited.
func (p *process) end(signal syscall.Signal) {
	p.Process.Signal(signal)
	<-p.exited
}

// await waits for a condition. The test ends if the program exits before.
func (p *process) await(t *testing.T, ok func() bool) {
	t.Helper()
	fixture.Eventually(t, func() bool {
		select {
		case <-p.exited:
			t.Fatalf("%s has exited: %v", p, p.ProcessState)
		default:
		}
		return ok()
	})
}

// endpoint is a running klogfs serve, and a client for it.
type endpoint struct {
	*kafkaClient
	process        *process
	addr, stateDir string
	killed         bool
}

var servingOn = regexp.MustCompile(`serving on (\S+)`)

// newEndpoint runs klogfs serve on a free port, with a new state directory.
func newEndpoint(t *testing.T, args ...string) *endpoint {
	t.Helper()
	return newEndpointAt(t, "127.0.0.1:0", t.TempDir(), args...)
}

func newEndpointAt(t *testing.T, addr, stateDir string, args ...string) *endpoint {
	t.Helper()
	e := &endpoint{stateDir: stateDir}
	e.process = startProcess(t, klogfsBinary(t), slices.Concat([]string{"serve", "--listen", addr, "--state-dir", stateDir}, args)...)
	e.process.await(t, func() bool { return servingOn.MatchString(e.process.stderr.String()) })
	e.addr = servingOn.FindStringSubmatch(e.process.stderr.String())[1]
	t.Cleanup(e.stop)
	e.kafkaClient = newKafkaClient(t, e.addr)
	return e
}

// stop ends the server with SIGTERM, and checks how it has ended.
func (e *endpoint) stop() {
	if e.process.end(syscall.SIGTERM); !e.killed && !e.process.ProcessState.Success() || strings.Contains(e.process.stderr.String(), "bug in klogfs") {
		e.t.Errorf("klogfs serve has failed: %v", e.process.ProcessState)
	}
}

func (e *endpoint) kill() {
	e.killed = true
	e.process.end(syscall.SIGKILL)
}

// awaitStatus waits until status.json meets a condition.
func (e *endpoint) awaitStatus(ok func(serve.Status) bool) {
	e.t.Helper()
	e.process.await(e.t, func() bool {
		var st serve.Status
		if err := json.Unmarshal(readFile(e.t, filepath.Join(e.stateDir, serve.StatusFile)), &st); err != nil {
			e.t.Fatal(err)
		}
		return ok(st)
	})
}
