package promises

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/sys/mountinfo"

	klogfs "klogfs/fs"
	"klogfs/internal/test/fixture"
)

// process is a klogfs command that runs until it is stopped.
type process struct {
	t     *testing.T
	cmd   *exec.Cmd
	log   fixture.Buffer
	ended chan struct{}
}

// start starts a command line in dir. The process is killed when the test ends.
func (p program) start(t *testing.T, dir, line string) *process {
	t.Helper()
	r := &process{t: t, cmd: p.command(dir, strings.Fields(line)...), ended: make(chan struct{})}
	r.cmd.Stderr = &r.log
	check(t, r.cmd.Start())
	go func() {
		defer close(r.ended)
		if err := r.cmd.Wait(); err != nil {
			fmt.Fprintln(&r.log, err)
		}
	}()
	t.Cleanup(func() { r.end(syscall.SIGKILL) })
	return r
}

// until waits for a condition, and fails at once if the process ends.
func (r *process) until(condition func() error) {
	r.t.Helper()
	fixture.Until(r.t, func() error {
		select {
		case <-r.ended:
			r.t.Fatalf("%s has ended:\n%s", r.cmd.Args, &r.log)
		default:
		}
		return condition()
	})
}

// end sends a signal and waits for the end of the process.
func (r *process) end(signal syscall.Signal) {
	r.t.Helper()
	if err := r.cmd.Process.Signal(signal); !errors.Is(err, os.ErrProcessDone) {
		check(r.t, err)
	}
	<-r.ended
	if signal != syscall.SIGKILL && !r.cmd.ProcessState.Success() {
		r.t.Errorf("%s after the signal %q:\n%s", r.cmd.Args, signal, &r.log)
	}
}

// stop ends the process, and fails if it has logged an error.
func (r *process) stop() {
	r.t.Helper()
	r.end(syscall.SIGTERM)
	if r.log.Count("level=ERROR") > 0 {
		r.t.Errorf("%s has logged an error:\n%s", r.cmd.Args, &r.log)
	}
}

// mount is a running klogfs mount.
type mount struct {
	*process
	point string
}

// create is like mount, for a new store. Older releases have no flag for that.
func (p program) create(t *testing.T, dir, arguments string) *mount {
	t.Helper()
	if strings.Contains(p.run(t, dir, "klogfs mount --help"), " --create ") {
		arguments = "--create " + arguments
	}
	return p.mount(t, dir, arguments)
}

// mount runs klogfs mount in dir with some flags and a source, and waits until all logs are open.
func (p program) mount(t *testing.T, dir, arguments string) *mount {
	t.Helper()
	fixture.Require(t, "/dev/fuse")
	point := realPath(t, t.TempDir())
	t.Cleanup(func() { // a killed process leaves its mount behind
		left, err := mountinfo.GetMounts(mountinfo.SingleEntryFilter(point))
		check(t, err)
		if len(left) > 0 {
			check(t, klogfs.Detach(point))
		}
	})
	m := &mount{p.start(t, dir, "klogfs mount "+arguments+" "+point), point}
	m.until(func() error {
		var status struct{ Recovering int }
		if err := readJSON(m.path("status.json"), &status); err != nil || status.Recovering == 0 {
			return err
		}
		return fmt.Errorf("%d partitions are recovering", status.Recovering)
	})
	return m
}

func (m *mount) path(name string) string { return filepath.Join(m.point, name) }

func (m *mount) read(name string) []byte {
	m.t.Helper()
	return readFile(m.t, m.path(name))
}

// glob returns the names that match a pattern, in order.
func (m *mount) glob(pattern string) []string {
	m.t.Helper()
	names, err := fs.Glob(os.DirFS(m.point), pattern)
	check(m.t, err)
	return names
}

// write is like the shell's >.
func (m *mount) write(name, content string) {
	m.t.Helper()
	check(m.t, os.WriteFile(m.path(name), []byte(content), 0o644))
}

func readJSON(name string, v any) error {
	file, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	return json.Unmarshal(file, v)
}
