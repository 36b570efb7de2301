package usertext

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// UTF-16 with a mark is converted, and other bytes stay. No bad byte becomes U+FFFD, and the size of the reads makes no difference.
func TestNewReader(t *testing.T) {
	const half = "line 2: the text is UTF-16, but has half of a character"
	for _, c := range []struct{ name, raw, text, err string }{
		{"empty", "", "", ""},
		{"only a mark", "\xff\xfe", "", ""},
		{"UTF-8", "\ufeffa\n\xe9\ufffd\n", "\ufeffa\n\xe9\ufffd\n", ""},
		{"half of a mark", "\xff", "\xff", ""},
		{"no mark", "a\x00b\x00\n\x00", "a\x00b\x00\n\x00", ""},
		{"little endian", "\xff\xfe\xe9\x00\n\x00\x3d\xd8\x00\xde\xfd\xff\xff\xfd", "é\n😀\ufffd\ufdff", ""},
		{"big endian", "\xfe\xff\x00\xe9\x00\n\xd8\x3d\xde\x00\xff\xfd\xfd\xff", "é\n😀\ufffd\ufdff", ""},
		{"longer in UTF-8", "\xff\xfe" + strings.Repeat("\xac\x20", 9000), strings.Repeat("€", 9000), ""},
		{"high surrogate", "\xff\xfe\xfd\xff\n\x00\x3d\xd8\xfd\xff\n\x00", "\ufffd\n", half},
		{"low surrogates", "\xfe\xff\x00\n\x00a\xde\x00\xde\x00", "\na", half},
		{"cut within a pair", "\xff\xfe\n\x00\x3d\xd8", "\n", half},
		{"odd byte", "\xff\xfe\n\x00\xfd", "\n", half},
		{"UTF-32LE", "\xff\xfe\x00\x00a\x00\x00\x00", "", "the text is UTF-32, not UTF-8"},
		{"UTF-32BE", "\x00\x00\xfe\xff\x00\x00\x00a", "", "the text is UTF-32, not UTF-8"},
	} {
		for _, r := range []io.Reader{
			NewReader(strings.NewReader(c.raw)),
			NewReader(iotest.DataErrReader(strings.NewReader(c.raw))),
			NewReader(iotest.OneByteReader(strings.NewReader(c.raw))),
			iotest.OneByteReader(NewReader(strings.NewReader(c.raw))),
		} {
			text, err := io.ReadAll(r)
			if string(text) != c.text || (err == nil) != (c.err == "") || err != nil && !strings.HasPrefix(err.Error(), c.err) {
				t.Errorf("%s: got %.50q, %v", c.name, text, err)
			}
		}
	}
}

// A slow writer's first line is returned without another read, however short it is.
func TestFirstLineDoesNotWait(t *testing.T) {
	for raw, want := range map[string]string{"1\n": "1\n", "\n": "\n", "\xff\xfe1\x00\n\x00": "1\n"} {
		buf := make([]byte, 10)
		n, err := NewReader(iotest.TimeoutReader(strings.NewReader(raw))).Read(buf)
		if string(buf[:n]) != want || err != nil {
			t.Errorf("%q: got %q, %v", raw, buf[:n], err)
		}
	}
}
