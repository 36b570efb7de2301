package format

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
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

// FuzzIsJSON checks that the fast check agrees with the standard library. Saved sizes depend on that.
func FuzzIsJSON(f *testing.F) {
	for _, seed := range []string{
		"", " ", "1", " 1 ", "-", "-0", "01", "1.", "1.5e+3", "1e", "1E5", ".5", "+1", "1 2", "true", "tru", "nul", "null\n", "\fnull", "null\x00",
		`""`, `"\u00e9"`, `"\u00g9"`, `"\ud800"`, `"\x"`, `"\/"`, "\"\t\"", "\"\x7f\"", "\"\xff\"", `"`, `"\`, "\ufeff1",
		"[]", "[1,]", "[,1]", "[1 2]", "{}", `{"a":1,}`, `{"a"}`, `{1:2}`, `{"a":{"b":[1,{"c":null}]}}`, "]", "{]",
		strings.Repeat("[", MaxDepth) + strings.Repeat("]", MaxDepth), strings.Repeat("[", MaxDepth+1) + strings.Repeat("]", MaxDepth+1),
		strings.Repeat("[", 1<<20),
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if want := utf8.Valid(b) && json.Valid(b) && !IsTooDeep(b); isJSON(b) != want {
			t.Errorf("%q is JSON: %v", b, want)
		}
	})
}
