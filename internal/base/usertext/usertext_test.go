package usertext

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestClean(t *testing.T) {
	const wide = "\xff\xfea\x00=\x001\x00\r\x00\n\x00\xff\xfeb\x00=\x002\x00\n\x00"
	for _, raw := range []string{"a=1\nb=2\n", "\ufeffa=1\r\nb=2\r\n", "a=1\rb=2\r", "\ufeffa=1\n\ufeffb=2\n", wide} {
		if got, err := Clean([]byte(raw)); string(got) != "a=1\nb=2\n" || err != nil {
			t.Errorf("%q: got %q, %v", raw, got, err)
		}
	}
	if _, err := Clean([]byte("a=1\nb\x00\x01")); err == nil || !strings.Contains(err.Error(), "line 2 has a zero byte") {
		t.Errorf("binary data: %v", err)
	}
}

func TestLimit(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(name, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	if raw, err := ReadBytes(name, 1<<20); len(raw) != 1<<20 || err != nil {
		t.Errorf("at the limit: %d bytes, %v", len(raw), err)
	}
	for _, name := range []string{name, "/dev/zero"} {
		if _, err := ReadBytes(name, 1<<20-1); err == nil || !strings.Contains(err.Error(), name+": over the limit") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestParseJSON(t *testing.T) {
	var v struct{ List []struct{ N int32 } }
	for text, want := range map[string]string{
		" \n":                          "the file is empty",
		"[]":                           "line 1: the file is an array; write an object in { }",
		"{\n\"List\":[{\"N\":\"1\"}]}": `line 2: the field "List.0.N" is a string; write a whole number of up to 32 bits, without quotes`,
		`{"List":[{"N":1.5}]}`:         `line 1: the field "List.0.N" is 1.5; write a whole number`,
		"{\"List\":[\n{},\n]}":         "line 3: not JSON",
	} {
		if err := ParseJSON([]byte(text), &v); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

// The output doesn't depend on where writes end.
func TestTerminal(t *testing.T) {
	const text, want = "é😀\tb\x1b]0;X\a\u009b\xff\r\n", "é😀\tb\\x1B]0;X\\x07\\xC2\\x9B\\xFF\\x0D\n"
	for cut := range len(text) {
		var out strings.Builder
		w := &Terminal{Raw: &out}
		w.Write([]byte(text[:cut]))
		w.Write([]byte(text[cut:]))
		if out.String() != want {
			t.Errorf("cut at %d: got %q", cut, out.String())
		}
	}
}

func TestEscapeJSON(t *testing.T) {
	if got := string(EscapeJSON([]byte("[\"é\u009b\x7f\"]\n"))); got != `["é\u009b\u007f"]`+"\n" {
		t.Errorf("got %q", got)
	}
}

func TestClip(t *testing.T) {
	got := Clip("start"+strings.Repeat("é", 1000)+"end", 20)
	if !utf8.ValidString(got) || got != "startéé[1990 more bytes]éééend" {
		t.Errorf("got %q", got)
	}
}

func TestShellWord(t *testing.T) {
	for _, word := range []string{"", "plain", "a b", "it's", "$(echo x)", "`echo x`", "a\nb", "~", "*", `\`} {
		if out, err := exec.Command("sh", "-c", "printf '[%s]' "+ShellWord(word)).Output(); string(out) != "["+word+"]" || err != nil {
			t.Errorf("%q: the shell got %q, %v", word, out, err)
		}
	}
}
