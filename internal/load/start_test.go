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
		{"insisting", format.Syntax{Format: format.JSONL, Force: true}, rpkLine(`\ufffd`), "\ufffd", ""},
	})
}

// Unless the user has chosen the format, whole records, indented JSON and UTF-16 are refused.
func TestDefaultFormat(t *testing.T) {
	const records = "a: the input has whole records in JSON: add --format jsonl; …--format values; no records were stored"
	const own = `{"topic":"t","partition":0,"offset":0,"timestamp":1,"timestampType":"CreateTime","key":null,"value":"`
	for _, c := range []inputCase{
		{name: "cat --json", input: own + `a"}`, message: records},
		{name: "longer than a block", input: own + strings.Repeat("a", 100_000) + `"}`, message: records},
		{name: "saved on Windows", input: "\ufeff\r\n" + own + "a\"}\r\n", message: records},
		{name: "kcat", input: `{"topic":"t","partition":0,"offset":0,"ts":1,"key":null,"payload":"a"}`, message: records},
		{name: "rpk", input: "{\n  \"value\": \"a\",\n  \"partition\": 0,\n  \"offset\": 0\n}\n", message: records},
		{name: "rpk with lost bytes", input: rpkLine(`\ufffd`), message: records},
		{name: "indented", input: "{\n  \"id\": 1\n}\n", message: "a: the input is indented JSON…jq -c…--format values; no records were stored"},
		{name: "UTF-16", input: wide("a\n"), message: "a: the text is UTF-16…--format values; no records were stored"},
		{name: "a measurement", input: `{"offset":1,"value":"2"}`},
		{name: "a dead letter", input: `{"topic":"t","partition":0,"offset":0,"value":"a","error":"b"}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := attempt{Options: Options{FormatIsDefault: true}}
			checkMessage(t, a.load(t, c.input), c.message)
			a = attempt{}
			checkMessage(t, a.load(t, c.input), "")
			if got, want := a.to.String(), strings.ReplaceAll(strings.TrimSuffix(c.input, "\n"), "\n", "|"); got != want {
				t.Errorf("as values: stored %.200q", got)
			}
		})
	}
}

// A container is refused even if it comes in pieces, and text that begins like one is stored.
func TestContainerInPieces(t *testing.T) {
	for input, want := range map[string]string{
		"PK\x03\x04\n\x00": "a: the input is a workbook…zip archive…--force; no records were stored",
		"PAR1\nPK\n":       "",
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
