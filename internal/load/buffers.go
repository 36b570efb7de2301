package load

import (
	"sync/atomic"
	"time"
)

// The sizes of blocks.
const (
	// localBlockBytes stays in the processor's cache, and is one request to a mount.
	localBlockBytes = 1<<20 - 4<<10
	// clusterBlockBytes makes about five batches of 1 MiB, as many as can be in flight to a partition.
	clusterBlockBytes = 9 << 19
	// firstBlockBytes makes one batch, because the first one is in flight alone.
	firstBlockBytes = clusterBlockBytes / 5
	// leastBlockBytes is for a slow network.
	leastBlockBytes = 128 << 10
)

// buffers has the memory of blocks. It is safe for concurrent use.
type buffers struct {
	size int
	free chan []byte
	// step is how many bytes are read for the next block.
	step atomic.Int64
}

func newBuffers(size int) *buffers {
	b := &buffers{size: size, free: make(chan []byte, 4)}
	b.step.Store(firstBlockBytes)
	return b
}

func (b *buffers) get() []byte {
	select {
	case buf := <-b.free:
		return buf[:0]
	default:
		return make([]byte, 0, b.size)
	}
}

// put takes a buffer that nobody uses any more.
func (b *buffers) put(buf []byte) {
	if cap(buf) != b.size {
		return
	}
	select {
	case b.free <- buf:
	default:
	}
}

// room returns the part of a buffer to read into next.
func (b *buffers) room(buf []byte) []byte {
	return buf[len(buf):min(cap(buf), len(buf)+int(b.step.Load()))]
}

// pace limits blocks to what can be stored in a second, because a cluster must take each within one time limit.
func (b *buffers) pace(stored int, took time.Duration) {
	perSecond := float64(stored) / max(took, time.Millisecond).Seconds()
	b.step.Store(max(int64(perSecond), leastBlockBytes))
}
