package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// mirrorDir is a directory and the klogfs mirror command that writes it. The command can be
// started many times. If a method doesn't return an error, it ends the test when it fails.
type mirrorDir struct {
	t                *testing.T
	binary, url, dir string
	flags            []string
	// stderr has the messages of all runs.
	stderr fixture.Buffer
	cmd    *exec.Cmd
	exited chan struct{}
}

// newMirror returns a mirror with a new directory, without starting it.
func (c *kafkaClient) newMirror(flags ...string) *mirrorDir {
	c.t.Helper()
	return c.newMirrorAt(filepath.Join(c.t.TempDir(), "mirror"), flags...)
}

// newMirrorAt is like newMirror, but uses dir. When the test ends, the command is killed. If the
// test has failed, its last messages are printed.
func (c *kafkaClient) newMirrorAt(dir string, flags ...string) *mirrorDir {
	c.t.Helper()
	binary, err := buildKlogfs()
	if err != nil {
		c.t.Fatal(err)
	}
	m := &mirrorDir{t: c.t, binary: binary, url: "kafka://" + strings.Join(c.seeds, ","), dir: dir, flags: flags}
	c.t.Cleanup(func() {
		if m.cmd != nil {
			m.kill()
		}
		if log := m.stderr.String(); c.t.Failed() {
			c.t.Logf("end of the log of klogfs mirror %s:\n%s", dir, log[max(0, len(log)-6000):])
		}
	})
	return m
}

func (m *mirrorDir) tryStart(flags ...string) error {
	cmd := exec.Command(m.binary, slices.Concat([]string{"mirror"}, m.flags, flags, []string{m.url, m.dir})...)
	cmd.Stderr = &m.stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	m.cmd, m.exited = cmd, exited
	go func() {
		cmd.Wait()
		close(exited)
	}()
	return nil
}

// start starts the command with additional flags.
func (m *mirrorDir) start(flags ...string) {
	m.t.Helper()
	if err := m.tryStart(flags...); err != nil {
		m.t.Fatal(err)
	}
}

// follow starts the command and waits until it says that it has caught up.
func (m *mirrorDir) follow(flags ...string) {
	m.t.Helper()
	before := m.stderr.Count("caught up")
	m.start(flags...)
	fixture.Eventually(m.t, func() bool {
		m.checkRunning()
		return m.stderr.Count("caught up") > before
	})
}

func (m *mirrorDir) checkRunning() {
	m.t.Helper()
	select {
	case <-m.exited:
		m.t.Fatalf("klogfs mirror has exited: %v", m.cmd.ProcessState)
	default:
	}
}

// awaitExit waits until the command has exited.
func (m *mirrorDir) awaitExit() {
	m.t.Helper()
	select {
	case <-m.exited:
	case <-time.After(hangTimeout):
		m.t.Fatal("klogfs mirror is still running")
	}
}

// wait waits until the command has exited, and checks its exit code.
func (m *mirrorDir) wait(code int) {
	m.t.Helper()
	m.awaitExit()
	if m.cmd.ProcessState.ExitCode() != code {
		m.t.Fatalf("klogfs mirror: %v, want exit code %d", m.cmd.ProcessState, code)
	}
}

// missedRecords begins the error of a single run that the cluster's retention has overtaken.
const missedRecords = "klogfs: the cluster has deleted records of"

// once runs the command with --once, and then klogfs check. The run may have missed records.
func (m *mirrorDir) once() {
	m.t.Helper()
	before := m.stderr.Count(missedRecords)
	m.start("--once")
	m.awaitExit()
	if m.stderr.Count(missedRecords) > before {
		m.wait(4)
	} else {
		m.wait(0)
	}
	runKlogfs(m.t, "check", m.dir)
}

// stop stops the command with SIGTERM, and then looks for damage.
func (m *mirrorDir) stop() {
	m.t.Helper()
	m.checkRunning()
	m.cmd.Process.Signal(syscall.SIGTERM)
	m.wait(0)
	runKlogfs(m.t, "check", "--accept-loss", m.dir)
}

// kill kills the command. It returns an error if the command had already exited.
func (m *mirrorDir) kill() error {
	m.cmd.Process.Kill()
	<-m.exited
	if m.cmd.ProcessState.Exited() {
		return fmt.Errorf("klogfs mirror has exited: %v", m.cmd.ProcessState)
	}
	return nil
}

// check looks for damage. Topics may be incomplete.
func (m *mirrorDir) check(when string) error {
	if out, err := exec.Command(m.binary, "check", "--accept-loss", m.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("klogfs check %s: %w\n%s", when, err, out)
	}
	return nil
}

// strays returns the directories in which records of a partition were set aside.
func (m *mirrorDir) strays(partition string) []string {
	m.t.Helper()
	dirs, err := filepath.Glob(filepath.Join(m.dir, partition+".*-stray"))
	if err != nil {
		m.t.Fatal(err)
	}
	return dirs
}

// mirrorLag is how far a mirror or one of its partitions is behind the cluster.
type mirrorLag struct {
	LagRecords, LagBytes int64
	LagSeconds           float64
}

type missedOffsets struct{ From, To int64 }

// mirrorState is the content of a mirror's status.json.
type mirrorState struct {
	Running bool
	mirrorLag
	Partitions map[string]struct {
		LogEndOffset, HighWatermark int64
		mirrorLag
		Missed []missedOffsets
		Error  string
	}
}

// waitForStatus waits until status.json meets a condition.
func (m *mirrorDir) waitForStatus(ok func(mirrorState) bool) {
	m.t.Helper()
	waitForJSON(m.t, filepath.Join(m.dir, "status.json"), ok)
}

// waitForJSON waits until a JSON file exists and meets a condition.
func waitForJSON[T any](t *testing.T, name string, ok func(T) bool) {
	t.Helper()
	retry(t, func(context.Context) error {
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		var content T
		if err := json.Unmarshal(text, &content); err != nil {
			t.Fatalf("%s: %v\n%.2000s", name, err, text)
		}
		if !ok(content) {
			return fmt.Errorf("%s is still %.2000s", name, text)
		}
		return nil
	})
}
