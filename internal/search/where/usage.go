package where

import (
	"runtime"
	"runtime/metrics"
	"syscall"
	"time"
)

// A usage measures the time and memory of one test. Go knows both only for the whole process, and asking takes longer than
// most tests. So it begins to measure when a test has run for a moment.
type usage struct {
	// The times of the clock count from origin.
	origin              time.Time
	lastTick, lastCheck time.Duration

	// lastClock is 0 before the first measurement of time.
	lastClock, lastProcessor, spent time.Duration
	// firstHeap is 0 before the first measurement of memory. collected is the heap after the last collection that it has caused.
	firstHeap, collected int64
}

// tick reports whether the steps since the last tick were slow, and whether it is time to measure.
func (u *usage) tick(isFirst bool) (isSlow, isDue bool) {
	const slow, checkEvery = 200 * time.Microsecond, time.Millisecond
	now := time.Since(u.origin)
	if isFirst {
		*u = usage{origin: u.origin, lastTick: now, lastCheck: now}
	}
	isSlow = now-u.lastTick > slow
	isDue = now-u.lastCheck > checkEvery
	u.lastTick = now
	if isDue {
		u.lastCheck = now
	}
	return isSlow, isDue
}

// busy returns for how long the test has run. The clock alone would count the load of other programs, and the time of the
// processors alone would count the other goroutines.
func (u *usage) busy() time.Duration {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // it fails only for wrong arguments
	processor := time.Duration(r.Utime.Nano() + r.Stime.Nano())
	if u.lastClock != 0 {
		u.spent += min(u.lastTick-u.lastClock, processor-u.lastProcessor)
	}
	u.lastClock = u.lastTick
	u.lastProcessor = processor
	return u.spent
}

// hasGrownBy reports whether the heap, without its garbage, has grown by more than some bytes.
func (u *usage) hasGrownBy(most int64) bool {
	heap := heapSize()
	if u.firstHeap == 0 {
		u.firstHeap = heap
	}
	if heap <= u.firstHeap+most || heap <= u.collected+most/4 {
		return false
	}
	runtime.GC()
	u.collected = heapSize()
	return u.collected > u.firstHeap+most
}

// freed returns by how much the heap has shrunk since hasGrownBy has returned true.
func (u *usage) freed() int64 {
	runtime.GC()
	return u.collected - heapSize()
}

func heapSize() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64())
}
