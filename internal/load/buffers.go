package load

import (
	"math"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/logstore/produce"
)

// The sizes of blocks.
const (
	// localBlockBytes stays in the processor's cache, and is one request to a mount.
	localBlockBytes = 1<<20 - 4<<10
	// clusterBlockBytes makes four batches of up to 1 MiB, which two or four cores share evenly.
	clusterBlockBytes = 7 << 19
	// firstBlockBytes makes one batch, because the first one is in flight alone. A slow network must take four of them in time.
	firstBlockBytes = clusterBlockBytes * 3 / 16
	// leastBlockBytes is for a slow network.
	leastBlockBytes = 128 << 10
)

// blockBytesFor returns the size of the blocks for some partitions of a cluster. Each batch costs both sides as much as hundreds of
// records, so a block should fill one for each partition.
func blockBytesFor(partitions int) int {
	const largest = 3
	return max(min(partitions*produce.BatchBytes/clusterBlockBytes, largest), 1) * clusterBlockBytes
}

// queuedChunks returns how many chunks may wait between the encoder and the storer. With one, the encoder needn't pause for a
// round trip to a cluster. That fills the window of a partition, so only several partitions gain from another one. Larger
// blocks have enough in flight without any.
func queuedChunks(blockBytes, partitions int) int {
	if blockBytes == clusterBlockBytes {
		return min(partitions, 2)
	}
	return 0
}

// headerBytes returns about how many bytes some headers add to a record.
func headerBytes(headers []batch.RecordHeader) (size int) {
	const lengths = 2
	for _, h := range headers {
		size += lengths + len(h.Key) + len(h.Value)
	}
	return size
}

// mostLines returns how many lines may be encoded at once, so that the headers that each gets take no more memory than a block.
func mostLines(headers []batch.RecordHeader, blockBytes int) int {
	if len(headers) == 0 {
		return math.MaxInt
	}
	return max(blockBytes/headerBytes(headers), 1)
}

// buffers has the memory of blocks. It is safe for concurrent use.
type buffers struct {
	size int
	free chan []byte
	// step is how many bytes are read for the next block.
	step atomic.Int64
}

func newBuffers(size int) *buffers {
	b := &buffers{size: size, free: make(chan []byte, 5)}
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

// pace limits blocks to what can be stored in a second, because a cluster must take each within one time limit. Half
// as many large blocks are in flight, so each may take twice as long. A batch for each of 10,000 partitions alone takes a second.
func (b *buffers) pace(stored int, took time.Duration) {
	perSecond := float64(stored) / max(took, time.Millisecond).Seconds()
	if b.size > clusterBlockBytes {
		perSecond *= 2
	}
	b.step.Store(max(int64(perSecond), leastBlockBytes))
}
