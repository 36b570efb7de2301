// Package sourcetest holds all sources to what package source says. Only the tests with a cluster need Java.
package sourcetest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"klogfs/internal/cli"
	"klogfs/internal/daemon"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// asProgram is an environment variable that makes the test binary run as the klogfs command.
const asProgram = "KLOGFS_TEST_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		os.Exit(cli.Run(os.Args, os.Stdout, os.Stderr))
	}
	fixture.Main(m)
}

func TestLogDirs(t *testing.T) { run(t, t.TempDir()+","+t.TempDir()) }

func TestMountOfLogDirs(t *testing.T) { runMounted(t, "--create", t.TempDir()) }

func TestCluster(t *testing.T) { run(t, startBroker(t)) }

func TestMountOfCluster(t *testing.T) { runMounted(t, startBroker(t)) }

func startBroker(t *testing.T) (address string) {
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	return "kafka://" + b.Addr()
}

func runMounted(t *testing.T, arguments ...string) {
	fixture.Require(t, "/dev/fuse")
	point := t.TempDir()
	startKlogfs(t, daemon.MountedPrefix, slices.Concat([]string{"mount", "--allow-delete"}, arguments, []string{point})...)
	run(t, point)
}

// startKlogfs runs a command until the test ends, and waits until it has printed a text.
func startKlogfs(t *testing.T, ready string, arguments ...string) {
	var log fixture.Buffer
	cmd := exec.Command("/proc/self/exe", arguments...)
	cmd.Env = append(os.Environ(), asProgram+"=1")
	cmd.Stderr = &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil || t.Failed() {
			t.Errorf("klogfs %s has ended with %v:\n%s", arguments[0], err, &log)
		}
	})
	fixture.Eventually(t, func() bool { return log.Count(ready) > 0 })
}
