package batch

import (
	"runtime"
	"testing"
)

// A producer has a Builder for each partition, so none may keep a compressor.
func TestBuildersShareCompressors(t *testing.T) {
	inUse := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	builders := make([]Builder, 50)
	before := inUse()
	for i := range builders {
		builders[i].Begin(nil, BuilderOptions{Codec: CodecZstd})
		builders[i].AppendValue(0, make([]byte, 1000))
		if _, err := builders[i].Finish(); err != nil {
			t.Fatal(err)
		}
	}
	if kept := inUse() - before; kept > 10<<20 {
		t.Errorf("%d builders keep %d bytes", len(builders), kept)
	}
	runtime.KeepAlive(builders)
}
