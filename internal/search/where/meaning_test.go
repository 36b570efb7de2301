package where

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// tildeSchemas decodes JSON in which a tilde stands before each made text.
type tildeSchemas struct{ format.Schemas }

func (tildeSchemas) HasID(*batch.Record) bool { return true }

func (tildeSchemas) MarkKey(dst []byte, marks *schema.Marks, r *batch.Record) ([]byte, error) {
	return appendMarked(dst, marks, r.Key), nil
}

func (tildeSchemas) MarkValue(dst []byte, marks *schema.Marks, r *batch.Record) ([]byte, error) {
	return appendMarked(dst, marks, r.Value), nil
}

func appendMarked(dst []byte, marks *schema.Marks, text []byte) []byte {
	for i, part := range bytes.Split(text, []byte("~")) {
		if i > 0 {
			*marks = append(*marks, len(dst))
		}
		dst = append(dst, part...)
	}
	return dst
}

const order = `{"price":~"12.50","low":~"9.50","tenth":~"0.10","five":~"5","text":"12.50","digit":"5","qty":3,"none":null,
	"huge":~"12345678901234567890.123456789012345678","odd":~"9007199254740993","nan":~"NaN","inf":~"Infinity",
	"items":[{"price":~"9.50"},{"price":~"480.00"},{"price":~"12.50"},{"price":~"12.5"}],
	"at":~"2026-12-17T14:00:00.123Z","noon":~"2026-12-17T12:00:00Z","local":~"2026-12-17T14:00:00.000","day":~"2026-12-17",
	"clock":~"14:00:00.500","took":~"90.500s","never":~"infinity","far":~"+10000-01-01T00:00:00Z","first":~"2026-12-01",
	"debt":~"-2.50","near":~"2.999999999999999999","span":~"P1DT1.500S","month":~"P1M","byID":{~"10":1,~"9":2},"field":"qty"}`

// outcome returns what an expression makes of the order, with its error and its warning.
func outcome(t *testing.T, text string) string {
	t.Helper()
	c, err := Compile(text)
	if err != nil {
		t.Fatal(err)
	}
	m := c.Matcher(&format.Formatter{Schemas: tildeSchemas{}})
	matches, err := m.Match(t.Context(), &batch.Record{Key: []byte(`~"7.0"`), Value: []byte(order), Timestamp: 1797516000123})
	return fmt.Sprint(matches, " ", err, " ", errors.Join(c.Warnings()...))
}

// checkOutcome checks a condition about the value, both as it is and where only gojq can run it.
func checkOutcome(t *testing.T, text, want string) {
	t.Helper()
	got := outcome(t, ".value | "+text)
	if !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", text, got, want)
	}
	if other := outcome(t, "def f: "+text+"; .value | f"); other != got {
		t.Errorf("%s: got %q, but in a function %q", text, got, other)
	}
}

func TestMeanings(t *testing.T) {
	for _, text := range []string{
		`.price < 100`, `100 > .price`, `.price == 12.5`, `.price == "12.50"`, `.price == "12.5"`, `.price < "100"`, `.low < .price`,
		`.price != "n/a"`, `.price != null`, `.tenth == 0.1`, `.text != "12.5"`, `.text > "100"`, `.digit > "10"`, `.five < "10"`,
		`.huge == 12345678901234567890.123456789012345678`, `.huge > 12345678901234567890.123456789012345677`,
		`.huge < 12345678901234567890.123456789012345679`, `-.huge < -12345678901234567890.123456789012345677`,
		`.odd > 9007199254740992`, `.odd == 9007199254740993`, `(.huge | tonumber) > 12345678901234567890.123456789012345677`,
		`.nan == "NaN"`, `(.nan > 0 or .nan < 0 or .nan == 0) | not`, `.nan != 0`, `.nan | isnan`, `.inf > 1e308`, `.inf > .huge`, `.inf | isinfinite`,

		`[.items[].price > 100] == [false, true, false, false]`, `all(.items[]; .price < 500)`, `(.items | map(select(.price > 100)) | length) == 1`,
		`.price as $p | def cheap($x): $x < 100; cheap($p)`, `{a: [.price]} == {a: [12.5]}`, `.items[0] | to_entries[0].value < 10`,
		`[.items[].price] | min == 9.5 and max == 480 and sort == [9.5, 12.5, 12.5, 480] and (unique | length) == 3`,
		`.items | min_by(.price).price == 9.5 and max_by(.price).price == 480 and (group_by(.price) | length) == 3`,
		`.items | sort_by(.price)[0].price == "9.50" and (unique_by(.price) | length) == 3`, `[.price, 100, 1] | sort == [1, 12.5, 100]`,
		`.price | IN(1, 12.5)`, `IN(.items[].price; 480)`, `[.price] | inside([12.5])`, `contains({items: [{price: 480}]})`,
		`[.price] | contains(["2.50"]) | not`, `[.items[].price] | index(12.5) == 2 and rindex(12.5) == 3 and indices(480) == [1]`,
		`[.price, .low] - [12.5] == [9.5]`, `[.low, .price] | bsearch(12.5) == 1`,

		`.price | tonumber < 100`, `.price | type == "string" and length == 5 and startswith("12.") and test("50$") and contains("2.5")`,
		`(.price | tostring) != "12.5"`, `"\(.price)" > "100"`, `.price + " EUR" == "12.50 EUR"`, `(.price | tojson) == "\"12.50\""`,
		`.day + "T" + .clock == "2026-12-17T14:00:00.500"`, `.at[:10] == "2026-12-17"`, `(.price | tonumber | tostring) == "12.5"`,

		`.price * 2 == 25`, `.price + .low == 22`, `.price - .low == 3`, `.tenth * .qty == 0.3`, `.tenth + 0.2 == 0.3`, `.price / 4 == 3.125`,
		`.price % 5 == 2`, `(-.price | abs) == 12.5`, `(.price * 2 | type) == "number"`, `.price + .none == 12.5`, `.five / 3 == 5 / 3`,
		`([.items[].price] | add) == 514.5`, `add(.items[].price) == 514.5`, `(.price += 1).price == 13.5`, `(.price * 3 | floor) == 37`,
		`.huge + 1 == 12345678901234567891.123456789012345678`, `.inf + 1 > 1e308`,

		`.at > "2026-12-17T14:00:00Z"`, `.at == "2026-12-17T15:00:00.123000+01:00"`, `.at < "2026-12-17 09:01-05"`, `.noon == "2026-12-17T12:00:00.000Z"`,
		`.at > "2026-12"`, `.at < "2027"`, `.at > .noon`, `.day < .at`, `.day == "2026-12-17"`, `.local == "2026-12-17T14:00:00"`,
		`.at == 1797516000123`, `.at == 1797516000.123`, `.at < 1797516000123001`, `.at > 1797516000122999999`, `.at > 0`,
		`(.at | fromdate) - (.noon | fromdate) == 7200.123`, `.clock > "14:00"`, `.clock == "14:00:00.5"`, `.clock > "9:30"`,
		`.never > .at`, `.never > "2027"`, `.never == "infinity"`, `.took > "9s"`, `.took < 100`, `.took > "1m30s"`, `.took == "90.5s"`,
		`.first > "2026-12"`, `.first != "2026-12"`, `.first == "2026-12-01"`, `.took * 1000 == 90500`, `(.took | floor) == 90`, `.took + "!" == "90.500s!"`,
		`.span == 86401.5`, `.span > "PT9H"`, `.span < "25h"`, `.span - .took == 86311`, `.month == "P1M"`, `.took == "PT1M30.5S"`,

		`[.price | floor, ceil, round, trunc, rint, nearbyint, fabs] == [12, 13, 13, 12, 12, 12, 12.5]`,
		`[.debt | floor, ceil, round, trunc, rint, fabs, abs] == [-3, -2, -3, -2, -2, 2.5, 2.5]`, `[.low, .five | rint] == [10, 5]`,
		`(.near | floor) == 2`, `(.near + 1 | floor) == 3`, `(.odd | round) == 9007199254740993`, `(.inf | floor) > 1e308`,
		`(.price * 2 | sqrt) == 5`, `(.price | sqrt | floor) == 3`, `pow(.price; 2) == 156.25`, `[range(.five)] == [0, 1, 2, 3, 4]`,
		`.nan * 2 < 100 | not`, `(.nan | tonumber) < 100 | not`, `100 > (.nan | floor) | not`, `def floor: .; (.price | floor) == "12.50"`,
		`[.items[].price][[480]] == [1]`, `([1] | path(.[[1]])) == [[1]]`,
		`(.byID | keys | max) == 10`, `(.byID | to_entries | map(select(.key > 9).value)) == [1]`, `.byID["9"] == 2`,
		`{a: .}.a[.field]? == 3`, `{v: ., i: 1} | .v.items[.i]?.price == 480 and (.v.items[.i:]? | length) == 3`, `{v: ., f: "qty"} | .v."\(.f)"? == 3`,
	} {
		checkOutcome(t, text, "true <nil> <nil>")
	}
	if got := outcome(t, `.key == 7 and .value.at == .timestamp`); got != "true <nil> <nil>" {
		t.Error(got)
	}
}

func TestDoubtfulComparisons(t *testing.T) {
	for want, texts := range map[string][]string{
		"a number with a string": {
			`.text > 100`, `.text == 12.5`, `12.5 != .text`, `.qty == "three"`, `.digit == 5`, `[.text] == [1]`, `{a: .qty} < {a: "x"}`,
			`any(.text, 1; . > 100)`, `[.text, 1] | max`, `[.text, 1] | sort_by(.)`, `.qty | IN("3")`, `[.text] | index(1)`, `[.qty] | inside(["3"])`,
			`[.qty] - ["3"]`, `"\(.text > 1)"`, `{a: (.text > 1)}`, `reduce .text as $x (0; $x > .)`, `(.price | tostring) > 1`, `.price * 2 == "25"`,
			`[.text][[1]]`,
		},
		"an array or object":      {`.byID > 100`, `1 <= .items`, `.items > .price`},
		"a decimal with a string": {`.price > "cheap"`},
		"no clear meaning":        {`.far > "2026"`, `.at > 20804`, `.day == 20261217`, `.at > "yesterday"`, `.clock > 14`, `.clock > .at`, `.at > .price`, `.month > "P9D"`},
		"without a zone":          {`.local > "2026-12-17T14:00:00+01:00"`},
		"use fromdate":            {`.at * 2`, `.at + .noon`, `.at - 60`},
		"only one is a decimal":   {`.price + .text`},
		"cannot divide":           {`.price / 0`},
	} {
		for _, text := range texts {
			checkOutcome(t, text, want)
		}
	}
}

func TestMadeTextsEndWithTheirRecord(t *testing.T) {
	c, err := Compile(`.value == "5.0"`)
	if err != nil {
		t.Fatal(err)
	}
	m := c.Matcher(&format.Formatter{Schemas: tildeSchemas{}})
	for _, value := range []string{`~"5"`, `"5"`, `~"5"`} {
		if got, err := m.Match(t.Context(), &batch.Record{Value: []byte(value)}); got != (value[0] == '~') || err != nil {
			t.Errorf("%s: got %t and %v", value, got, err)
		}
	}
}

func TestAdvice(t *testing.T) {
	const envelope = `{"schema":{"type":"struct"},"payload":{"price":"A7Y=","text":"9","qty":3}}`
	for text, want := range map[string]string{
		`.timestamp > "2026-12-17T15:00+01:00"`:            "that time is 1797516000000 milliseconds",
		`.timestamp > ("2030-01-01T00:00:00Z" | fromdate)`: "looks like seconds",
		`now - 60 < .timestamp`:                            "looks like seconds",
		`.value.payload.price > 10`:                        "--decode connect-json",
		`.value.payload.text > 10`:                         "add tonumber",
		`.topic > 10`:                                      "the string is no number",
		`.value.prize < 10`:                                "with null",
		`[.value.at][0] < "2026"`:                          "with null",
		`.value.prize > 10`:                                "<nil>",
		`.value.prize < 10 and .value.prize != null`:       "<nil>",
		`.value.prize == null or .value.prize < 10`:        "<nil>",
		`(.value.prize // 0) < 10`:                         "<nil>",
		`.timestamp > now * 1000 or .timestamp > 0`:        "<nil>",
	} {
		m := matcher(t, text)
		_, err := m.Match(t.Context(), &batch.Record{Value: []byte(envelope), Timestamp: 1797516000123})
		if got := fmt.Sprint(errors.Join(m.evaluator.condition.Warnings()...)); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: got %v and %s, want %q", text, err, got, want)
		}
	}
}

// TestMissingZoneIsNotLocal checks that a time without a zone gets a warning wherever --since would read it differently.
func TestMissingZoneIsNotLocal(t *testing.T) {
	local := time.Local
	defer func() { time.Local = local }()
	time.Local = time.FixedZone("JST", 9*60*60)
	checkOutcome(t, `.at > "2026-12-17T14:00"`, "has taken the missing zone for UTC")
	checkOutcome(t, `.local > "2026-12-17T13:00"`, "true <nil> <nil>")
	time.Local = time.UTC
	checkOutcome(t, `.at > "2026-12-17T14:00"`, "true <nil> <nil>")
}
