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

// Builders with different levels don't take each other's compressors.
func TestLevelsKeepCompressors(t *testing.T) {
	var b Builder
	b.Begin(nil, BuilderOptions{Codec: CodecGzip, Level: 7})
	b.AppendValue(0, []byte("value"))
	if _, err := b.Finish(); err != nil {
		t.Fatal(err)
	}
	if p := packersOf(0).Get().(*packer); p.level != 0 {
		t.Errorf("the default level gets a packer of level %d", p.level)
	}
}
