package format

import (
	"bytes"
	"fmt"
	"testing"
)

// TestCountSpecial puts each kind of byte at each place of texts around the size of a step.
func TestCountSpecial(t *testing.T) {
	for size := range 50 {
		for at := range size {
			for _, c := range []byte{0, 0x1f, ' ', '"', '\\', 0x7f, 0x80, 0xff} {
				b := bytes.Repeat([]byte(`a"b\c`), 10)[:size]
				b[at] = c
				if got, want := fmt.Sprint(countSpecial(b)), fmt.Sprint(countSpecialGeneric(b)); got != want {
					t.Fatalf("%q: %s, want %s", b, got, want)
				}
			}
		}
	}
}
