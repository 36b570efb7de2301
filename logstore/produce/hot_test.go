package produce

import (
	"runtime"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// TestHotKeyKeepsMemoryBounded: if one key has most records, the other partitions must not get large buffers by and by.
func TestHotKeyKeepsMemoryBounded(t *testing.T) {
	for range 2 { // empties the pools
		runtime.GC()
	}
	lines := withKeys(spreadLines(10_000), 1000)
	for i := range lines {
		if i%20 > 0 {
			lines[i] = "hot" + lines[i][strings.IndexByte(lines[i], '\t'):]
		}
	}
	text := []byte(strings.Join(lines, ""))
	logs := newSpreadLogs(64, batch.CodecNone)
	for round := range 40 {
		e, err := Encode(&format.Syntax{Format: format.TSV}, text, logs, round)
		if err != nil {
			t.Fatal(err)
		}
		memory := 0
		for _, enc := range e.lines.encoders {
			if enc != nil {
				memory += cap(enc.data)
			}
		}
		e.Release()
		if memory > 4*len(text) {
			t.Fatalf("round %d: the buffers for %d bytes of lines have %d", round, len(text), memory)
		}
	}
}
