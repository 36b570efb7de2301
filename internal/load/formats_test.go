package load

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"klogfs/logstore/format"
)

var (
	values  = format.Syntax{}
	keyed   = format.Syntax{Separator: []byte("::"), EmptyIsNull: true}
	commas  = format.Syntax{Separator: []byte(",")}
	jsonl   = format.Syntax{Format: format.JSONL}
	tsv     = format.Syntax{Format: format.TSV}
	objects = format.Syntax{Format: format.Decoded, Encoder: schemaFor[map[string]int]{}}
	arrays  = format.Syntax{Format: format.Decoded, Encoder: schemaFor[[]*int]{}}
	anyJSON = format.Syntax{Format: format.Decoded, Encoder: schemaFor[any]{}}
)

// An inputCase has files with a form feed between them.
type inputCase struct {
	name    string
	syntax  format.Syntax
	input   string
	records string
	message string
}

// wide returns a text as PowerShell saves it.
func wide(text string) string {
	var raw []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		raw = binary.LittleEndian.AppendUint16(raw, unit)
	}
	return string(raw)
}

// Where blocks end must make no difference.
func checkInputs(t *testing.T, cases []inputCase) {
	for _, c := range cases {
		for _, size := range []int{0, 29, 32, 47} {
			t.Run(fmt.Sprint(c.name, "/", size), func(t *testing.T) {
				a := attempt{Options: Options{Syntax: c.syntax}, blockBytes: size}
				checkMessage(t, a.load(t, strings.Split(c.input, "\f")...), c.message)
				if got := a.to.String(); got != c.records {
					t.Errorf("stored %q, want %q", got, c.records)
				}
				if synced := a.to.syncs > 0; synced != (c.records != "") {
					t.Errorf("synced: %v", synced)
				}
			})
		}
	}
}

func TestGoodInput(t *testing.T) {
	long := strings.Repeat("x", 200)
	checkInputs(t, []inputCase{
		{"empty", values, "\f", "", ""},
		{"values keep their bytes", values, "\ufeffa\r\n\n\xff\n", "\ufeffa\r||\xff", ""},
		{"last lines aren't joined", values, "a\nb\fc", "a|b|c", ""},
		{"long lines", values, long + "\na\n" + long, long + "|a|" + long, ""},
		{"keys", keyed, "k::v::w\n::v\nk::\n\n", "k=v::w|v|k=NULL", ""},
		{"tsv from Windows", tsv, "\ufeffk\tv\r\n\r\n\f\ufeffl\t\\N", "k=v|l=NULL", ""},
		{"jsonl from Windows", jsonl, "\ufeff{\"value\":\"a\"}\r\n\r\n\f\ufeff{\r\n \"value\": \"b\"\r\n}\r\n\ufeff{\"value\":\"c\"}", "a|b|c", ""},
		{"tsv in UTF-16", tsv, wide("é\t😀\r\nl\t\ufffd" + long + "\r\n"), "é=😀|l=\ufffd" + long, ""},
		{"jsonl in UTF-16", jsonl, wide("[\r\n {\r\n \"value\": \"é\"\r\n }\r\n]\r\n") + "\f{\"value\":\"b\"}", "é|b", ""},
		{"decoded in UTF-16", anyJSON, wide("1\r\n\"é\"\r\n"), `1|"é"`, ""},
		{"values in UTF-16", values, wide("a"), wide("a"), ""},
		{"an array that the schema takes", anyJSON, "[1,2]\n[\n3]\n", "[1,2]|[3]", ""},
		{"indented", jsonl, "{\"value\":\"a\"}\n{\n  \"key\": \"} \\\" {\",\n  \"value\": \"b c\\\\\"\n}\n{\"value\":\"d\"}\n", `a|} " {=b c\|d`, ""},
		{"indented value", jsonl, "{\n \"key\": 7,\n \"value\": {\n  \"a b\": [\n   1.50\n  ]\n }\n}\n", `7={"a b":[1.50]}`, ""},
		{"not indented", jsonl, "{\n\"headers\": [\n{\n\"key\": \"h\",\n\"value\": \"i\"\n}\n],\n\"value\": \"a\"\n}", "a", ""},
		{"several in a line", jsonl, `{"value":"a"}{"value":"b"} {"value":"` + long + `"}`, "a|b|" + long, ""},
		{"arrays", jsonl, "[]\n[{\"value\":\"a\"},{\"value\":\"b\"}][\n {\n \"value\": \"c\"\n }\n]\n", "a|b|c", ""},
		{"rpk's tombstone", jsonl, "{\n  \"topic\": \"t\",\n  \"key\": \"k\",\n  \"timestamp\": 1800000000000,\n  \"partition\": 0,\n  \"offset\": 1\n}\n", "k=NULL", ""},
		{"decoded", objects, "{\"a\": 1}\n{\n  \"a b\": 2\n}\n{\"a\": 3} null", `{"a": 1}|{"a b":2}|{"a": 3}|null`, ""},
		{"a list of objects", objects, "[]\n[null, {\"a\":1},\n{\"a\":2}]\n", `null|{"a":1}|{"a":2}`, ""},
		{"arrays are values", arrays, "[1,2]\n[]\n[null]\n[\n  3,\n  4\n]\n", "[1,2]|[]|[null]|[3,4]", ""},
		{"a list of arrays", arrays, "[[1,2],[],[3]]", "[1,2]|[]|[3]", ""},
		{"scalars", anyJSON, "1 \"a b\"\ntrue 23", `1|"a b"|true|23`, ""},
	})
}

func TestBadInput(t *testing.T) {
	const a, cut = "{\"value\":\"a\"}\n", "a: line 2: the line ends within a JSON document…; 1 record was stored, up to line 1 of a"
	checkInputs(t, []inputCase{
		{"tsv", tsv, "k\tv\n\nl\tw\nbad\nm\tx\n", "k=v|l=w", "a: line 4, byte 4: missing tab…; 2 records were stored, up to line 3 of a"},
		{"in the next file", tsv, "k\tv\fbad\fl\tw", "k=v", "b: line 1, …; 1 record was stored, up to line 1 of a"},
		{"text", jsonl, "hello\n" + a, "", "a: line 1, byte 1: …use --format values; no records were stored"},
		{"cut after a comma", jsonl, a + "{\"key\":\"b\",\n" + a, "a", cut},
		{"cut after a colon", jsonl, a + "{\"value\":\n" + a + a, "a", cut},
		{"cut before the last line", jsonl, a + "{\"value\":\n" + a, "a", cut},
		{"cut after the brace", jsonl, a + "{\n" + a, "a", cut},
		{"cut in the headers", jsonl, a + "{\"headers\":[\n" + a + a, "a", cut},
		{"cut in a string", jsonl, a + "{\"value\":\"b\n" + a, "a", "a: line 2, byte 10: the string…line 1 of a"},
		{"cut at the end", jsonl, a + "{\n \"value\": \"b\"\n", "a", "a: line 2: the input ends within the JSON document…line 1 of a"},
		{"commas", jsonl, a + "{\"value\":\"b\"},\n" + a, "a", "a: line 2, byte 14: unexpected comma…line 1 of a"},
		{"nothing of a bad line", jsonl, a + "{\"value\":\"b\"} {\"v\":1}\n", "a", "a: line 2, byte 16: unknown field…line 1 of a"},
		{"indented", jsonl, a + "{\n  \"value\": \"b\",\n  \"kye\": 1\n}\n", "a", "a: line 4, byte 3: unknown field \"kye\"…line 1 of a"},
		{"missing comma", jsonl, "{\n  \"value\": \"b\"\n  \"key\": 1\n}\n", "", "a: line 3, byte 3: expected a comma…"},
		{"element", jsonl, `[{"value":"a"},{"vaule":1},{"value":"c"}]`, "a", "a: line 1, byte 17: …up to record 1 of a, which ends in line 1"},
		{"extra comma", jsonl, "[\n" + a + ",]", "a", "a: line 3, byte 2: expected a record…record 1 of a, which ends in line 2"},
		{"open array", jsonl, "\n[\n" + a, "a", "a: line 2: the input ends within the array…"},
		{"schema of an element", objects, "[{\"a\":\"x\"}]", "", "a: line 1: unexpected string…"},
		{"schema of an array", arrays, "[1]\n[null,\"x\"]\n", "[1]", "a: line 2: unexpected string…line 1 of a"},
		{"cut array", arrays, "[1]\n[2,\n[3]\n[4]\n", "[1]", "a: line 2: the line ends…"},
		{"after a key", format.Syntax{Format: format.Decoded, Encoder: anyJSON.Encoder, Separator: []byte(":")}, "k:1\nkey:x\n", "k=1", "a: line 2, byte 5: invalid JSON…"},
		{"no schema", format.Syntax{Format: format.Decoded}, "[]\n", "", "a: line 1: no schema is known…"},
		{"bad line of UTF-16", tsv, wide("k\tv\r\n\r\nbad\r\n"), "k=v", "a: line 3, byte 4: missing tab…line 2 of a"},
		{"cut UTF-16", tsv, wide("k\tv\r\nl\tw") + "x", "k=v", "read a: line 2: the text is UTF-16, but has half…line 1 of a"},
		{"separator", keyed, "k::a\nb\n", "k=a", `a: line 2, byte 2: the separator "::" is missing…--force; 1 record…`},
		{"cut key", keyed, "k::v\n{\"a\":\"::\"}::{}\n", "k=v", `a: line 2, byte 7: the first separator "::" is within JSON…jsonl…`},
		{"quotes", commas, "c1,Ann\nc2,\"5\"\" nail\"\n", "c1=Ann", "a: line 2, byte 4: the field has the doubled quotes…to jsonl…"},
		{"Windows-1252", tsv, "k\tv\nl\tcaf\xe9\n", "k=v", "a: line 2, byte 6: the text is not UTF-8…WINDOWS-1252 -t UTF-8…"},
		{"CSV", tsv, "k,v\n", "", "a: line 1, byte 4: missing tab…use -K , or…"},
		{"comment", jsonl, "// orders\n" + a, "", "a: line 1, byte 1: …remove the comment…"},
		{"Python's print", jsonl, "{'value': 'a'}\n", "", "a: line 1, byte 2: …only double quotes…"},
		{"Markdown", objects, "```json\n{}\n```\n", "", "a: line 1, byte 1: …code fence…"},
		{"gzip", values, "\x1f\x8b\x08\x00", "", "a: the input is compressed with gzip…"},
	})
}
