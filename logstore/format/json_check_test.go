package format

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func compareCheck(t *testing.T, b []byte) {
	var compact bytes.Buffer
	want := utf8.Valid(b) && json.Compact(&compact, b) == nil && !IsTooDeep(b)
	if valid, spaced := checkJSON(b); valid != want || valid && spaced != (compact.Len() < len(b)) {
		t.Fatalf("%.200q: valid is %v, and spaced is %v", b, valid, spaced)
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
	f.Fuzz(compareCheck)
}

// TestCheckJSONTokens checks all short sequences of tokens.
func TestCheckJSONTokens(t *testing.T) {
	var extend func(b []byte, left int)
	extend = func(b []byte, left int) {
		if compareCheck(t, b); left > 0 {
			for _, token := range []string{"{", "}", "[", "]", ",", ":", `""`, `"":`, "1", " "} {
				extend(append(b, token...), left-1)
			}
		}
	}
	extend(nil, 5)
}

// TestCheckJSONChanges replaces and inserts each byte at each position of a document, and cuts it there.
func TestCheckJSONChanges(t *testing.T) {
	b := []byte(`{"a long name":[-0.5e+10,120,true,false,null,{},[]],"é\n\u00e9\\":{"b":"€ and more","":[1E2]},"c":"d"}`)
	for at := range b {
		compareCheck(t, b[:at])
		compareCheck(t, slices.Concat(b[:at], b[at+1:]))
		for c := range 256 {
			compareCheck(t, slices.Concat(b[:at], []byte{byte(c)}, b[at:]))
			compareCheck(t, slices.Concat(b[:at], []byte{byte(c)}, b[at+1:]))
		}
	}
}
