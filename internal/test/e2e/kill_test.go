package e2e

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/fs"
	"klogfs/internal/test/fixture"
)

// TestKill kills the daemon during mixed work, and sometimes also during recovery. Afterwards, the
// store must have each acknowledged record once, at its offset, and no deleted ones.
func TestKill(t *testing.T) {
	require(t, "/dev/fuse")
	rng := fixture.Rand(1)
	// Each kill is followed by a check of the whole store, which keeps growing.
	const killsPerStore = 50
	for left := crashes(t, 8, 1000); left > 0; left -= killsPerStore {
		killDuringWork(t, rng, min(left, killsPerStore))
	}
}

// killDuringWork creates a store, and kills its daemon a number of times.
func killDuringWork(t *testing.T, rng *rand.Rand, kills int) {
	t.Helper()
	dir := t.TempDir()
	store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
	m := newModel(clock(), false)
	for round := range kills {
		daemon := mountForWork(t, store, point)
		if round == 0 {
			if err := createTopics(m, point); err != nil {
				t.Fatal(err)
			}
		}
		found := m.verify(t, point, m.now())
		if t.Failed() {
			t.Fatalf("round %d: a copy of the store is in %s", round, saveCopy(t, store))
		}
		m.resetTo(found)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Duration(rng.Int64N(250e6)), func() {
			cancel()
			_ = daemon.Process.Kill()
		})
		if err := work(ctx, m, point, rng, math.MaxInt); err != nil {
			t.Errorf("round %d: %v", round, err)
		}
		cleanUpKilled(t, daemon, point)
		for rng.IntN(2) == 0 {
			recovering := exec.Command("klogfs", workMountArgs(store, point)...)
			if err := recovering.Start(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Duration(rng.Int64N(100e6)))
			_ = recovering.Process.Kill()
			cleanUpKilled(t, recovering, point)
		}
	}
	daemon := mountForWork(t, store, point)
	m.verify(t, point, m.now())
	unmount(t, daemon, point)
	mustRun(t, store, "klogfs check .")
}

// cleanUpKilled waits until a killed daemon has exited, and detaches its mount.
func cleanUpKilled(t *testing.T, daemon *exec.Cmd, point string) {
	t.Helper()
	stuck := time.AfterFunc(20*time.Second, func() {
		t.Error("the killed daemon doesn't exit")
		_ = unix.Unmount(point, unix.MNT_FORCE) // aborts the requests that it waits for
	})
	_ = daemon.Wait() // it was killed
	stuck.Stop()
	if len(mountsUnder(point)) == 0 {
		return // it was killed before it mounted
	}
	if err := fs.Detach(point); err != nil {
		t.Fatal(err)
	}
}

// TestKillAtStart kills the daemon as soon as it has mounted. If the daemon accessed its own mount
// at that moment, it would wait for itself and never exit.
func TestKillAtStart(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse")
	dir := t.TempDir()
	store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
	for range 15 {
		daemon := exec.Command("klogfs", "mount", "--create", store, point)
		if err := daemon.Start(); err != nil {
			t.Fatal(err)
		}
		for deadline := time.Now().Add(20 * time.Second); len(mountsUnder(point)) == 0 && time.Now().Before(deadline); {
			runtime.Gosched()
		}
		time.Sleep(fixture.RandomDuration(time.Millisecond))
		if err := daemon.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		cleanUpKilled(t, daemon, point)
	}
}

// TestKillDuringDeletions kills the daemon while directories are created and deleted. The daemon
// must not wait in the kernel for the lock of a directory, because the process that has the lock
// may be waiting for the daemon.
func TestKillDuringDeletions(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "bash")
	dir := t.TempDir()
	store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
	for range crashes(t, 15, 100) {
		daemon := startCommand(t, exec.Command("klogfs", "mount", "--create", "--allow-delete", "-c", "num.partitions=3", store, point), point)
		var workers []*exec.Cmd
		for _, topic := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
			worker := exec.Command("bash", "-c", `while mkdir "$0"; rmdir "$0"; do :; done`, filepath.Join(point, "topics", topic))
			if err := worker.Start(); err != nil {
				t.Fatal(err)
			}
			workers = append(workers, worker)
		}
		time.Sleep(100*time.Millisecond + fixture.RandomDuration(200*time.Millisecond))
		if err := daemon.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		cleanUpKilled(t, daemon, point)
		for _, worker := range workers {
			_ = worker.Wait() // it fails when the mount ends
		}
	}
}

// TestTerm stops the daemon with SIGTERM during mixed work. It must stop cleanly, and the store
// must have all acknowledged records.
func TestTerm(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse")
	dir := t.TempDir()
	store, point := filepath.Join(dir, "store"), filepath.Join(dir, "mnt")
	m := newModel(clock(), false)
	daemon := mountForWork(t, store, point)
	if err := createTopics(m, point); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(300*time.Millisecond, func() {
		cancel()
		if err := daemon.Process.Signal(unix.SIGTERM); err != nil {
			t.Error(err)
		}
	})
	if err := work(ctx, m, point, fixture.Rand(2), math.MaxInt); err != nil {
		t.Error(err)
	}
	if err := daemon.Wait(); err != nil {
		t.Error(err)
	}
	mustRun(t, store, "[ -e .kafka_cleanshutdown ] && klogfs check .")
	daemon = mountForWork(t, store, point)
	m.verify(t, point, m.now())
	unmount(t, daemon, point)
}

func startMount(t testing.TB, store, point string) *exec.Cmd {
	t.Helper()
	return startCommand(t, exec.Command("klogfs", "mount", "--create", "--allow-delete", "-c", "log.segment.bytes=200000", store, point), point)
}

// startLimited is like startMount, but the daemon can only have 256 file descriptors.
func startLimited(t testing.TB, store, point string, flags ...string) *exec.Cmd {
	t.Helper()
	const line = `ulimit -n 256; exec klogfs mount --create -c log.segment.bytes=200000 "$@"`
	return startCommand(t, exec.Command("bash", slices.Concat([]string{"-c", line, "bash"}, flags, []string{store, point})...), point)
}

// startCommand starts a command that mounts a store, and waits until the mount responds.
func startCommand(t testing.TB, cmd *exec.Cmd, point string) *exec.Cmd {
	t.Helper()
	var log fixture.Buffer
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = fs.Detach(point) }) // if the test failed before it unmounted
	fixture.Until(t, func() error {
		if !isMounted(point) {
			return fmt.Errorf("not mounted:\n%s", log.String())
		}
		return nil
	})
	return cmd
}
