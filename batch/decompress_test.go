package batch

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// TestZstdWithoutRoom decompresses frames without a content size, as librdkafka writes them, into buffers that end
// within a block. That must not be taken for damage.
func TestZstdWithoutRoom(t *testing.T) {
	var lines strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&lines, `{"order":%d,"customer":"c%d"}`+"\n", i, i*i%977)
	}
	for _, text := range []string{lines.String(), "x" + strings.Repeat("a", 100_000)} {
		var frame bytes.Buffer
		w, err := zstd.NewWriter(&frame)
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.Write([]byte(text))
		if err = errors.Join(err, w.Flush(), w.Close()); err != nil || declaredSize(CodecZstd, frame.Bytes()) != 0 {
			t.Fatalf("the frame has a content size, or: %v", err)
		}
		var d decompressors
		for room := 1; room < 2*len(text); room += 4099 {
			out, err := d.decompress(CodecZstd, make([]byte, 0, room), frame.Bytes())
			if err == nil && string(out) != text || err != nil && !errors.Is(err, ErrTooLarge) {
				t.Fatalf("%d bytes into %d: %d bytes, %v", len(text), room, len(out), err)
			}
		}
		if _, err := d.decompress(CodecZstd, make([]byte, 0, 1<<20), frame.Bytes()[:frame.Len()/2]); !errors.Is(err, ErrCodec) {
			t.Errorf("half a frame: %v", err)
		}
	}
}
