package diagnose

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"fmt"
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
		zipOf(t, "xl/workbook.xml"):                        "a workbook",
		zipOf(t, "a.csv"):                                  "a zip archive",
		archive.String():                                   "a tar archive",
		"Obj\x01\x04\x14avro.codec":                        "an Avro container",
		"Obj\x01\x06\x0aspark\xe0\x5dxx":                   "an Avro container",
		"\xff\xff\xff\xff\xa8\x00\x00\x00\x04\x00\x00\x00": "an Arrow stream",
		"FEA1\x00\x00\x00\x00":                             "a Feather file",
		"ORC\x11\x00\x00\n\x06":                            "an ORC file",
		"%PDF-1.7\n%\xe2\xe3\xcf\xd3\n":                    "a PDF file",
		"\xff\x06\x00\x00sNaPpY\x01\x00":                   "compressed with snappy",
	} {
		if p := Container([]byte(start)); p == nil || !strings.HasPrefix(p.Reason, "the input is "+want) {
			t.Errorf("%.20q: got %v, want %s", start, p, want)
		}
	}
}

func TestTextIsNoContainer(t *testing.T) {
	for _, start := range []string{
		"", "PAR1", "PAR1,Paris\n", "PK\n", "PK,name\n", "ORC\nA\nB\nC\n", "ORCHID\x01red\n", "ORCAS\x01big\n", "Obj\x01avro.\n", "Obj\x01\n", "Obj\x01\x01a\n", "BZh9 is a magic\n",
		"ARROW1\n", "SQLite format 3\n", "%PDF-1.7\nis a magic\n", strings.Repeat("m", 257) + "ustard\n", "12345678DUCK\n",
		"\x00\x00\x00\x00\x01" + strings.Repeat("\x02", 80),
	} {
		if p := Container([]byte(start)); p != nil {
			t.Errorf("%.20q: %v", start, p)
		}
	}
	if IsUndecided([]byte("PK\n")) || IsUndecided([]byte("a\x00\n")) {
		t.Error("an ordinary line must not wait")
	}
}

func TestValues(t *testing.T) {
	for _, c := range []struct{ start, separator, want string }{
		{"{\n", "", "1: the input looks like indented"},
		{"\n[\n\t{\"a\":1},\n\t{\"a\":2}\n]\n", "", "2: the input looks like indented"},
		{"[ {\n  \"a\" : 1\n} ]\n", "", "1: the input looks like indented"},
		{"k|{\n  \"a\": 1\n}\n", "|", "1: the input looks like indented"},
		{"{ \"a\": 1\n, \"b\": 2\n}\n", "", "1: the input looks like indented"},
		{"{\"a\":\n  1}\n", "", "1: the input looks like indented"},
		{"{\"cut\":1\n{\"a\":1}\n", "", ""},
		{"[1\n", "", ""},
		{"a\tJones\nb\t\"Lee, Ann\"\r\n", "\t", "2: quotes"},
		{"a\t\"Jones\"\nb\t\"Lee, Ann\"\nc\tnull\nd\t5\n", "\t", ""},
		{"key:value\n", ":", ""},
		{"api_key=abc\nport1=3\n", "=", ""},
		{"id,5\nid2,7\n", ",", ""},
		{"{\"a\":1},\n[1,2]\n", "", ""},
		{"[INFO] starting,\n", "", ""},
		{"[\n\\\n]\n^\n", "", ""},
		{"a\rb\rc\r", "", "1: a CR alone"},
		{"1%\r2%\r3%\ndone\n", "", ""},
		{"\"Key\",\"Value\"\n", ",", "1: a header row"},
		{"customer_id;name;city\n17;Ann;Rome\n", ";", "1: a header row"},
		{"user_id:ann\nname:Ann\n", ":", ""},
		{"a\nM\xfcller\n", "", "2: the text is not UTF-8"},
		{"Müller\n", "", ""},
		{"\x08\x96\x01\n", "", ""},
		{"\x00\x00\x00\x00\x01\napple\n", "", "1: the input is binary"},
		{"\x80\x04\x95\x1c\x00\x00\x00\x00\x00\x00\x00]\x94K\na.", "", "1: the input is binary"},
		{"\x00\x00\x00\x00\x01\x06tea\n", "", ""},
		{"a\x001\nb\x002\n", "\x00", ""},
		{"a\x011\nb\x012\n", "", ""},
	} {
		got := ""
		for _, w := range Values([]byte(c.start), []byte(c.separator)) {
			got += fmt.Sprintf("%d: %s", strings.Count(c.start[:w.End-1], "\n")+1, w.Message)
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", c.start, got, c.want)
		}
	}
}

func TestEncoding(t *testing.T) {
	ascii := strings.Repeat("k\xffv\n", 3)
	if w := Encoding([]byte(ascii), []byte("\xff")); w.End > 0 {
		t.Errorf("the separator needn't be UTF-8: %v", w)
	}
	late := strings.Repeat("key\tMüller\n", 10_000) + "k\t\x80 5\n"
	if w := Encoding([]byte(late+"k\tv\n"), nil); w.End != len(late) {
		t.Errorf("got %v, want the line before %d", w, len(late))
	}
}
