package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/powercut"
)

// TestPowerCut records what klogfs writes to a disk, and simulates power failures at many moments of the recording. After each
// one, the store must have all records that were synced before, at their offsets, and none that were deleted. The first disk
// is new. Each later recording starts with the disk after a power failure, so that later failures can interrupt the recovery.
// Some failures are followed by a second one, while one log is still being recovered and another has taken writes.
// A write with O_DSYNC or RWF_DSYNC syncs as fsync(2) does.
func TestPowerCut(t *testing.T) {
	fixture.Long(t)
	require(t, powercut.Needs...)
	const cutsPerRecording = 5
	rng := fixture.Rand(3)
	m := newModel(nil, true)
	content := powercut.Format(t)
	var recording *powercut.Recording
	var groupAhead int64
	for i := range crashes(t, 20, 1000) {
		if i%cutsPerRecording == 0 {
			recording, groupAhead = recordWork(t, m, rng, content)
		}
		n := rng.IntN(recording.Len() + 1)
		if rng.IntN(4) == 0 {
			n = rng.IntN(recording.Len()/10 + 1) // while klogfs starts
		}
		twice := rng.IntN(4) == 0
		if i%cutsPerRecording == 0 {
			n = recording.At(groupAhead)
			twice = true
		}
		moment, left, err := recording.Cut(rng, n)
		if err != nil {
			t.Fatal(err)
		}
		if twice {
			cutDuringStart(t, m, rng, moment, left)
		}
		found := startAfterCut(t, m, moment, left)
		if t.Failed() {
			image := saveCopy(t, fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), left.Fd()))
			t.Fatalf("power failure %d, after %d of %d writes and flushes, at moment %d; a copy of the disk is in %s", i, n, recording.Len(), moment, image)
		}
		if (i+1)%cutsPerRecording == 0 {
			m.resetTo(found)
			content = left
		} else if err := left.Close(); err != nil {
			t.Error(err)
		}
	}
}

// recordWork mounts the store on a disk and works on it. It returns the recorded writes to the
// disk, and a moment at which the group's offset is synced, but not the records before it.
func recordWork(t *testing.T, m *model, rng *rand.Rand, content *os.File) (_ *powercut.Recording, groupAhead int64) {
	t.Helper()
	disk := powercut.Start(t, "powercut-device", content)
	m.now = disk.Now
	point := t.TempDir()
	daemon := mountForWork(t, filepath.Join(disk.Dir, "store"), point)
	m.verify(t, point, m.now())
	if err := createTopics(m, point); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	pause := rand.New(rand.NewPCG(rng.Uint64(), 0))
	wg.Go(func() { writeBack(ctx, t, disk.Dir, pause) })
	err := work(ctx, m, point, rng, 30)
	cancel()
	wg.Wait()
	if err == nil {
		err = commitUnsynced(m, point)
	}
	if err != nil {
		t.Fatal(err)
	}
	groupAhead = disk.Now()
	unmount(t, daemon, point)
	recording, err := disk.Stop()
	if err != nil {
		t.Fatal(err)
	}
	return recording, groupAhead
}

// writeBack syncs the file system at random times. So the disk also gets data that klogfs hasn't
// synced, as on a real machine, where the kernel writes data after a while.
func writeBack(ctx context.Context, t *testing.T, dir string, rng *rand.Rand) {
	f, err := os.Open(dir)
	if err != nil {
		t.Error(err)
		return
	}
	defer f.Close()
	for ctx.Err() == nil {
		time.Sleep(time.Duration(rng.Int64N(200e6)))
		if err := unix.Syncfs(int(f.Fd())); err != nil {
			t.Error(err)
		}
	}
}

// startAfterCut mounts the store on a disk after a power failure, and checks its content.
func startAfterCut(t *testing.T, m *model, moment int64, content *os.File) *foundStore {
	t.Helper()
	disk := powercut.Start(t, "powercut-device", content)
	point, store := t.TempDir(), filepath.Join(disk.Dir, "store")
	// The next recording may start with the same content, so the model needs the records that a cleaner would remove here.
	daemon := mountForWork(t, store, point, "-c", "log.cleaner.enable=false")
	found := m.verify(t, point, moment)
	unmount(t, daemon, point)
	if out, err := exec.Command("klogfs", "check", store).CombinedOutput(); err != nil {
		t.Errorf("check: %v\n%s", err, out)
	}
	if _, err := disk.Stop(); err != nil {
		t.Error(err)
	}
	return found
}
