package coordinator

import "testing"

// TestJavaString decodes invalid UTF-8 as Java does. All cases were compared with Java.
// TestDumpBinary in internal/test/interop does so for others.
func TestJavaString(t *testing.T) {
	for in, want := range map[string]string{
		"plain":                "plain",
		"gr\u00f6\u00dfe":      "gr\u00f6\u00dfe",
		"\xff\xfe":             "\uFFFD\uFFFD",
		"\xe2\x82":             "\uFFFD",
		"\xe2\x82a":            "\uFFFDa",
		"\xed\xa0\x80":         "\uFFFD",
		"\xe0\x80\x80":         "\uFFFD\uFFFD\uFFFD",
		"\xf0\x9f\x98":         "\uFFFD",
		"\xf4\x90\x80\x80":     "\uFFFD\uFFFD\uFFFD\uFFFD",
		"\xf5\x80":             "\uFFFD\uFFFD",
		"a\x80b\xc2c\xc0\xafd": "a\uFFFDb\uFFFDc\uFFFD\uFFFDd",
	} {
		if got := string(AppendJavaString(nil, []byte(in))); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}
