package tree

import (
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestNames(t *testing.T) {
	for name, want := range map[string]string{
		"a b.c~é😀": "a b.c~é😀", "a/b": "a%2Fb", "100%": "100%25", ".": "%2E", "..": "%2E%2E", "...": "...",
		"\x00\n\x7f\u009b1": "%00%0A%7F%C2%9B1", "\xff\xc3": "%FF%C3", strings.Repeat("x", 255): strings.Repeat("x", 255),
	} {
		if got, ok := Escape(name); !ok || got != want {
			t.Errorf("%q: %q, %v", name, got, ok)
		}
	}
	for _, name := range []string{"", strings.Repeat("x", 256), strings.Repeat("/", 86)} {
		if got, ok := Escape(name); ok {
			t.Errorf("%q is too long, but was escaped as %q", name, got)
		}
	}
	for _, escaped := range []string{"%2f", "%61", "%", "%zz", "a/b", "\xff", ""} {
		if name, ok := Unescape(escaped); ok {
			t.Errorf("%q is not an escaped name, but was unescaped as %q", escaped, name)
		}
	}
}

// A name is percent-encoded as in a URL.
func TestEachPairOfBytes(t *testing.T) {
	for pair := range 1 << 16 {
		name := string([]byte{byte(pair >> 8), byte(pair)})
		escaped, ok := Escape(name)
		got, err := url.PathUnescape(escaped)
		if !ok || err != nil || got != name || !utf8.ValidString(escaped) || strings.ContainsAny(escaped, "/\x00") {
			t.Fatalf("%q was escaped as %q, which stands for %q: %v", name, escaped, got, err)
		}
	}
}

func FuzzNames(f *testing.F) {
	f.Add("users/7")
	f.Add("\u009b")
	f.Add("\xe2\x82")
	f.Fuzz(func(t *testing.T, name string) {
		escaped, ok := Escape(name)
		if !ok {
			return
		}
		if again, ok := Unescape(escaped); !ok || again != name || !utf8.ValidString(escaped) || strings.ContainsAny(escaped, "/\x00") {
			t.Errorf("%q was escaped as %q, and that was unescaped as %q", name, escaped, again)
		}
	})
}
