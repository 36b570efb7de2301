package load

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"klogfs/batch"
	"klogfs/logstore/format"
)

func rpkLine(value string) string {
	return `{"topic":"t","value":"` + value + `","timestamp":1800000000000,"partition":0,"offset":1}` + "\n"
}

// rpk's escape \ufffd is refused. The character itself is taken, also from programs that escape it.
func TestLostBytes(t *testing.T) {
	const lost = "a: line 2, byte …: rpk has printed…add --force; 1 record…"
	const good = "{\"value\":\"a\"}\n"
	checkInputs(t, []inputCase{
		{"value", jsonl, good + rpkLine(`\u0000\ufffd`), "a", lost},
		{"key", jsonl, good + rpkLine(`v","key":"\ufffd`), "a", lost},
		{"header", jsonl, good + rpkLine(`v","headers":[{"key":"h","value":"\ufffd"}],"key":"k`), "a", lost},
		{"the character", jsonl, rpkLine("\ufffd"), "\ufffd", ""},
		{"JSON in the value", jsonl, rpkLine(`\\ufffd`), `\ufffd`, ""},
		{"all is escaped", jsonl, rpkLine(`\ufffd\u00e9`), "\ufffdé", ""},
		{"another program", jsonl, `{"value": "\ufffd"}`, "\ufffd", ""},
		{"insisting", format.Syntax{Format: format.JSONL, AllowLostBytes: true}, rpkLine(`\ufffd`), "\ufffd", ""},
	})
}

// A spreadsheet's quotes get a warning in any column, and also between tabs.
func TestQuotedCells(t *testing.T) {
	for _, c := range []struct {
		syntax format.Syntax
		input  string
	}{
		{format.Syntax{Separator: []byte(",")}, "a,Ann,\"Main St\nRome, Italy\",5\n"},
		{format.Syntax{Format: format.TSV}, "a\t\"Lee, Ann\"\nb\tJones\n"},
	} {
		a := attempt{Options: Options{Syntax: c.syntax}}
		checkMessage(t, a.load(t, c.input), "")
		checkMessage(t, strings.Join(a.messages, "|"), "a: line 1: quotes are taken…")
	}
}

// A container is refused even if its first line comes alone, and text that begins like one is stored.
func TestContainerInPieces(t *testing.T) {
	for input, want := range map[string]string{
		"ORC\n\x0b\n\x03\x00\x00\x00": "a: the input is an ORC file…--force; no records were stored",
		"PK\x03\x04\n\x00":            "a: the input is a zip archive…",
		"ORC\nPAR1\nPK\n":             "",
	} {
		var a attempt
		message, _, _ := a.run(t.Context(), iotest.OneByteReader(strings.NewReader(input)))
		checkMessage(t, message, want)
		a = attempt{Options: Options{Force: true}}
		checkMessage(t, a.load(t, input), "")
		if got, want := a.to.String(), strings.ReplaceAll(strings.TrimSuffix(input, "\n"), "\n", "|"); got != want {
			t.Errorf("with Force: stored %q, want %q", got, want)
		}
	}
}

// Nothing is stored if a later file is a container.
func TestLaterContainer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "b.gz")
	if err := os.WriteFile(path, []byte("\x1f\x8b\x08\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	inputs, err := Inputs([]string{"-", path}, strings.NewReader("a\n"))
	if err != nil {
		t.Fatal(err)
	}
	to := newTopic(1, nil)
	if _, err := run(t.Context(), &topic{Destination: to}, inputs, Options{}, 1<<10); err == nil || to.String() != "" {
		t.Errorf("stored %q, %v", to, err)
	}
}

// The headers of the lines that are encoded at once are no larger than a block, and bad lines keep their numbers.
func TestLongHeader(t *testing.T) {
	syntax := format.Syntax{Format: format.TSV, Headers: []batch.RecordHeader{{Key: []byte("h"), Value: make([]byte, 1000)}}}
	a := attempt{Options: Options{Syntax: syntax}, to: newTopic(1, nil), blockBytes: 10 << 10}
	log := a.to.logs[0]
	before := 0
	log.stored = func() {
		if n := len(log.records) - before; n > 10 {
			t.Errorf("%d records were encoded at once", n)
		}
		before = len(log.records)
	}
	message, _, _ := a.run(t.Context(), strings.NewReader(strings.Repeat("k\tv\n", 95)+"bad\nk\tv\n"))
	checkMessage(t, message, "a: line 96, byte 4: missing tab…; 95 records were stored, up to line 95 of a")
}
