package daemon

import (
	"os"
	"runtime"
	"runtime/debug"
)

// LimitMemory sets the garbage collector's memory limit, so that old decompressed data is
// freed before new data needs more memory. The variable GOMEMLIMIT overrides it.
func LimitMemory(decode int64) {
	const others = 192 << 20
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(decode + others)
	}
}

// AddProcessors lets a small machine run more goroutines at once than it has cores. A goroutine that waits for a
// FUSE request keeps its processor for a while, and a core would idle although there are batches to decode. The
// variable GOMAXPROCS and the CPU limit of a container override this.
func AddProcessors() {
	const least = 4
	if n := runtime.GOMAXPROCS(0); os.Getenv("GOMAXPROCS") == "" && n == runtime.NumCPU() && n > 1 && n < least {
		runtime.GOMAXPROCS(least)
	}
}
