package avro

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

func TestEncodeLimits(t *testing.T) {
	const unreadable = "error: klogfs couldn't read the value again: "
	links := func(n int) string { return nested(n, `{"a":0,"b":`, "null", "}") }
	doublingDefaults := record("R0")
	for i := range 60 {
		doublingDefaults = record(fmt.Sprint("R", i+1), doublingDefaults+`,"default":{}`, fmt.Sprintf(`"R%d","default":{}`, i))
	}
	megabyte := strings.Repeat("x", 1<<20)
	runEncodeTests(t, []encodeTest{
		{"deepest", list, links(schema.MaxDepth), links(schema.MaxDepth)},
		{"deeper", list, links(schema.MaxDepth + 1), unreadable + "field …"},
		{"many nulls", array(`"null"`), "[" + repeat(maxEmpty+1, "null") + "]", unreadable + errTooManyEmpty.Error()},
		{"long JSON", record("R", `"null","name":"`+megabyte+`"`), `{}`, unreadable + "field xxx"},
		{"long defaults", array(record("R", `"string","default":"`+megabyte+`"`)), "[" + repeat(10_000, "{}") + "]", unreadable + "it has more than 16 MiB"},
		{"doubling defaults", doublingDefaults, `{}`, "error: " + errTooManySteps.Error()},
		{"long decimal", bigDecimal, `"` + strings.Repeat("7", 3000) + `"`, unreadable + "a decimal number has more than"},
		{"decimal with many zeros", bigDecimal, `"1` + strings.Repeat("0", 3000) + `"`, `"1` + strings.Repeat("0", 3000) + `"`},
		{"huge fixed decimal", fixed(1<<31-1, `,"logicalType":"decimal","precision":1`), `1`, unreadable + "a decimal number has more than"},
	})
}

// TestNestedUnions would take 2^90 steps if each level tried the inner ones again.
func TestNestedUnions(t *testing.T) {
	inner := `["null","A","B"]`
	c := newCodec(t, inner, record("A", inner, `"int"`), record("B", inner, `"string"`))
	text := nested(90, `{"a":`, "null", `,"b":"x"}`)
	checkRewritten(t, strings.Fields(c.rewrite(t, text))[0], text)
	if got := c.rewrite(t, strings.Replace(text, "null", "1", 1)); !strings.HasSuffix(got, `.a: expected one of the types "null", "A", "B", not 1 (the closest branch is "A")`) {
		t.Errorf("got %s", got)
	}
}

func TestLongPaths(t *testing.T) {
	c := newCodec(t, mapOf(array(`["long","int"]`)))
	data := slices.Concat(long(1), long(1<<20), []byte(strings.Repeat("k", 1<<20)), block(100_000, 2, 0), long(0))
	var err error
	if mb := allocated(func() { _, _, err = c.decode(data, false) }); mb > 150 {
		t.Errorf("allocated %d MB", mb)
	}
	checkError(t, err, "its JSON is longer than")
}

func TestManyBranches(t *testing.T) {
	var entries []byte
	for i := range 50_000 {
		entries = fmt.Appendf(entries, "\x0ck%05d\x02\x00", i)
	}
	newCodec(t, mapOf(`["long","int"]`)).roundTrip(t, slices.Concat(long(50_000), entries, long(0)), false)
}

// TestWideUnion uses up the steps for comparing branches, so that the last ones are in doubt.
func TestWideUnion(t *testing.T) {
	c := newCodec(t, union(repeat(10_000, `{"type":"record","name":"R#","fields":[{"name":"f#","type":"int"}]}`)))
	checkRewritten(t, c.rewrite(t, `{"f0":1}`), `{"f0":1}`)
	checkRewritten(t, c.rewrite(t, `{"f9999":1}`), `{"f9999":1} .=R9999`)
}
