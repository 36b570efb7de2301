package sourcetest_test

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"klogfs/internal/cli"
	"klogfs/internal/daemon"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/sourcetest"
)

// asProgram is an environment variable that makes the test binary run as the klogfs command.
const asProgram = "KLOGFS_TEST_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		os.Exit(cli.Run(os.Args, os.Stdout, os.Stderr))
	}
	fixture.Main(m)
}

func TestLogDirs(t *testing.T) { sourcetest.Run(t, t.TempDir()+","+t.TempDir(), "t") }

func TestMount(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	point := t.TempDir()
	var log fixture.Buffer
	cmd := exec.Command("/proc/self/exe", "mount", "--allow-delete", t.TempDir(), point)
	cmd.Env, cmd.Stderr, cmd.SysProcAttr = append(os.Environ(), asProgram+"=1"), &log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil || t.Failed() {
			t.Errorf("the mount has ended with %v:\n%s", err, &log)
		}
	}()
	fixture.Eventually(t, func() bool { return log.Count(daemon.MountedPrefix) > 0 })
	sourcetest.Run(t, point, "t")
}
