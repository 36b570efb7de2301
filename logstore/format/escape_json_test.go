package format

import (
	"bytes"
	"testing"
)

// FuzzEscaped compares the fast ways to escape a string with the one that takes a byte at a time.
func FuzzEscaped(f *testing.F) {
	f.Add([]byte(`{"path":"C:\\temp","name":"élève"}` + "\n\x00"))
	f.Fuzz(checkEscaped)
}

// TestEscapedWords escapes words with each byte at each position, and with quotation marks at each set of positions.
func TestEscapedWords(t *testing.T) {
	for n := range 256 {
		marks := []byte("abcdefgh")
		for i := range marks {
			if n>>i&1 != 0 {
				marks[i] = `"\`[i%2]
			}
			s := []byte(`a"cdefghijklmnopq\s`)
			s[8+i] = byte(n)
			checkEscaped(t, s)
		}
		checkEscaped(t, bytes.Repeat(marks, 2))
	}
}

func checkEscaped(t *testing.T, s []byte) {
	slowly := func(s []byte) []byte {
		dst := make([]byte, maxJSONChar*len(s)+8)
		return dst[:putEscaped(dst, 0, s)]
	}
	if got, want := appendEscaped(nil, s), slowly(s); !bytes.Equal(got, want) {
		t.Errorf("%q is escaped as %q, want %q", s, got, want)
	}
	words := len(s) &^ 7
	if i := bytes.IndexFunc(s, func(r rune) bool { return r < ' ' }); i >= 0 {
		words = i &^ 7
	}
	for name, escape := range map[string]func(dst, s []byte) (int, int){"escapeWords": escapeWords, "escapeWordsGeneric": escapeWordsGeneric} {
		room := 2*len(s) + 8
		dst := make([]byte, room+16)
		written, read := escape(dst[:room:room], s)
		if want := slowly(s[:words]); read != words || !bytes.Equal(dst[:written], want) {
			t.Errorf("%s(%q) has read %d bytes and written %q, want %d and %q", name, s, read, dst[:written], words, want)
		}
		if !bytes.Equal(dst[room:], make([]byte, 16)) {
			t.Errorf("%s(%q) writes beyond its destination", name, s)
		}
	}
}
