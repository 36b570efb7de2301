package e2e

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/powercut"
)

// TestKillWithClients kills the daemon under idempotent and transactional producers and consumers of KIP-848, sometimes also
// during recovery. They must get no error. Each acknowledged record must be there once, and each transaction whole, with its
// offset, or not at all.
func TestKillWithClients(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	rng := fixture.Rand(4)
	const killsPerStore = 50
	for left := crashes(t, 20, 500); left > 0 && !t.Failed(); left -= killsPerStore {
		killUnderClients(t, rng, min(left, killsPerStore))
	}
}

func killUnderClients(t *testing.T, rng *rand.Rand, kills int) {
	t.Helper()
	c, store, point := newClients(t), t.TempDir(), t.TempDir()
	daemon := mountForWork(t, store, point, c.mountFlags()...)
	c.createTopics(point)
	ctx, stop := context.WithCancel(t.Context())
	wait := c.work(ctx, rng, math.MaxInt)
	for range kills {
		c.awaitTransaction()
		time.Sleep(time.Duration(rng.Int64N(50e6)))
		_ = daemon.Process.Kill()
		cleanUpKilled(t, daemon, point)
		for rng.IntN(3) == 0 {
			recovering := exec.Command("klogfs", append(workMountArgs(store, point), c.mountFlags()[2*rng.IntN(2):]...)...) // also without --listen
			if err := recovering.Start(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Duration(rng.Int64N(60e6)))
			_ = recovering.Process.Kill()
			cleanUpKilled(t, recovering, point)
		}
		daemon = mountForWork(t, store, point, c.mountFlags()...)
	}
	stop()
	wait()
	unmount(t, daemon, point)
	flushed, whole := c.verify(store, math.MaxInt64-1)
	if t.Logf("%d records and %d transactions through %d kills", len(flushed), len(whole), kills); t.Failed() {
		t.Fatalf("a copy of the store is in %s", saveCopy(t, store))
	}
	mustRun(t, store, "klogfs check .")
}

// awaitTransaction waits until a producer has ended a transaction, and begun another.
func (c *clients) awaitTransaction() {
	count := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.transactions)
	}
	before := count()
	fixture.Eventually(c.t, func() bool { return count() > before+len(transactionalIDs) || c.t.Failed() })
}

// TestPowerCutWithClients is like TestPowerCut, for the producers of TestKillWithClients. No topic has settings for syncs:
// acks=all must suffice. After each power failure, the transactional ones try to commit what they had open.
func TestPowerCutWithClients(t *testing.T) {
	fixture.Long(t)
	require(t, append(powercut.Needs, "bash")...)
	const cutsPerRecording, recordingsPerDisk = 10, 5
	rng := fixture.Rand(5)
	var c *clients
	var content *os.File
	var recording *powercut.Recording
	for i := range crashes(t, 20, 500) {
		if i%(cutsPerRecording*recordingsPerDisk) == 0 {
			c, content = newClients(t), powercut.Format(t)
		}
		if i%cutsPerRecording == 0 {
			recording = c.record(rng, content)
		}
		n := rng.IntN(recording.Len() + 1)
		moment, left, err := recording.Cut(rng, n)
		if err != nil {
			t.Fatal(err)
		}
		flushed, whole := c.startAfterCut(moment, left)
		if t.Failed() {
			image := saveCopy(t, fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), left.Fd()))
			t.Fatalf("power failure %d, after %d of %d writes and flushes, at moment %d; a copy of the disk is in %s", i, n, recording.Len(), moment, image)
		}
		if (i+1)%cutsPerRecording == 0 {
			c.acked, c.transactions, content = flushed, whole, left
		} else if err := left.Close(); err != nil {
			t.Error(err)
		}
	}
}

// record mounts the store on a disk, and lets the clients work. It returns the recorded writes to the disk.
func (c *clients) record(rng *rand.Rand, content *os.File) *powercut.Recording {
	t := c.t
	t.Helper()
	disk, point := powercut.Start(t, "powercut-device", content), t.TempDir()
	c.now = disk.Now
	daemon := mountForWork(t, filepath.Join(disk.Dir, "store"), point, c.mountFlags()...)
	c.createTopics(point)
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	pause := rand.New(rand.NewPCG(rng.Uint64(), 0))
	writing.Go(func() { writeBack(ctx, t, disk.Dir, pause) })
	c.work(ctx, rng, 15)()
	cancel()
	writing.Wait()
	unmount(t, daemon, point)
	recording, err := disk.Stop()
	if err != nil {
		t.Fatal(err)
	}
	return recording
}

// startAfterCut is like the function with that name, and returns the result of verify.
func (c *clients) startAfterCut(moment int64, content *os.File) (map[string]ackedRecord, map[int]*transaction) {
	t := c.t
	t.Helper()
	disk, point := powercut.Start(t, "powercut-device", content), t.TempDir()
	store := filepath.Join(disk.Dir, "store")
	daemon := mountForWork(t, store, point, c.mountFlags()...)
	c.tryToCommit()
	unmount(t, daemon, point)
	flushed, whole := c.verify(store, moment)
	if out, err := exec.Command("klogfs", "check", store).CombinedOutput(); err != nil {
		t.Errorf("check: %v\n%s", err, out)
	}
	if _, err := disk.Stop(); err != nil {
		t.Error(err)
	}
	return flushed, whole
}

// TestRestoreUnderClients restores a store while its producers work, and after its daemon was killed. Each result must
// have what was acknowledged before, and only whole transactions with their offsets.
func TestRestoreUnderClients(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	rng, c, store, point := fixture.Rand(6), newClients(t), t.TempDir(), t.TempDir()
	flags := append(c.mountFlags(), "-c", "log.cleaner.enable=false") // it could remove the commits of the moment, which gets a warning
	daemon := mountForWork(t, store, point, flags...)
	c.createTopics(point)
	ctx, stop := context.WithCancel(t.Context())
	wait, moments := c.work(ctx, rng, math.MaxInt), map[string]int64{}
	restore := func() {
		target := filepath.Join(t.TempDir(), "restored")
		moments[target] = c.now()
		if out, err := exec.Command("klogfs", "restore", store, target).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	}
	for round := range crashes(t, 8, 50) {
		if c.awaitTransaction(); round%4 == 0 {
			restore()
		}
		time.Sleep(time.Duration(rng.Int64N(10e6)))
		_ = daemon.Process.Kill()
		cleanUpKilled(t, daemon, point)
		restore()
		daemon = mountForWork(t, store, point, flags...)
	}
	stop()
	wait()
	unmount(t, daemon, point)
	for target, moment := range moments {
		c.verify(target, moment)
	}
}
