package diagnose

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"strings"
	"testing"
)

func zipOf(t *testing.T, name string) string {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	if _, err := w.Create(name); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// The script produce_input has files of real programs.
func TestContainers(t *testing.T) {
	var archive bytes.Buffer
	if err := tar.NewWriter(&archive).WriteHeader(&tar.Header{Name: "a.txt"}); err != nil {
		t.Fatal(err)
	}
	for start, want := range map[string]string{
		zipOf(t, "xl/workbook.xml"): "a workbook",
		archive.String():            "a tar archive",
		"BZh91AY&SY":                "compressed with bzip2",
		"\xfd7zXZ\x00":              "compressed with xz",
	} {
		if p := Container([]byte(start)); p == nil || !strings.HasPrefix(p.Reason, "the input is "+want) {
			t.Errorf("%.20q: got %v, want %s", start, p, want)
		}
	}
}

func TestTextIsNoContainer(t *testing.T) {
	for _, start := range []string{
		"", "PAR1", "PAR1,Paris\n", "PK\n", "PK,name\n", "BZh9 is a magic\n", strings.Repeat("m", 257) + "ustard\n", "\x89PNG\r\n",
	} {
		if p := Container([]byte(start)); p != nil {
			t.Errorf("%.20q: %v", start, p)
		}
	}
}

func TestIsIndented(t *testing.T) {
	for text, want := range map[string]bool{
		"{\n":                               true,
		"[\n\t{\"a\":1},\n\t{\"a\":2}\n]\n": true,
		"[ {\n  \"a\" : 1\n} ]\n":           true,
		"k|{\n  \"a\": 1\n}\n":              true,
		"{ \"a\": 1\n, \"b\": 2\n}\n":       true,
		"{\"a\":\n  1}\n":                   true,
		"{\r\n \"a\": 1, // one\r\n}\r\n":   true,
		"{\"cut\":1\n{\"a\":1}\n":           false,
		"[1\n":                              false,
		"[1,":                               false,
		"{\"a\":1},\n[1,2]\n":               false,
		"k|{\"a\":1}\r\n":                   false,
		"[INFO] starting,\n":                false,
		"[\n\\\n]\n^\n":                     false,
	} {
		if got := IsIndented([]byte(text), []byte("|")); got != want {
			t.Errorf("%q: got %v", text, got)
		}
	}
}
