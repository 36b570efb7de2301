package where

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/itchyny/gojq"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/format"
)

func TestMain(m *testing.M) {
	time.Local = time.UTC // the warning of a missing zone depends on it
	fixture.Main(m)
}

func matcher(tb testing.TB, expressions ...string) *Matcher {
	tb.Helper()
	c, err := Compile(expressions...)
	if err != nil {
		tb.Fatal(err)
	}
	return c.Matcher(&format.Formatter{TopicPartition: naming.TopicPartition{Topic: "t", Partition: 3}})
}

func TestInput(t *testing.T) {
	for _, c := range [][2]string{
		{`plain`, `.value == "plain"`},
		{``, `.value == ""`},
		{` {"a" : [1, 2.5e0, null, true] } `, `.value == {a: [1, 2.5, null, true]}`},
		{`{"a":1} x`, `.value == "{\"a\":1} x"`},
		{"\xff", `.value == {base64: "/w=="}`},
		{`{"\u0061":"\ud83d\ude00\"\ud800","b":1,"b":2}`, `.value.a == "😀\"\ufffd" and .value.b == 2`},
		{`{"\u0061":1, "a":2, "\u0061":3}`, `.value.a == 3 and .value.b == null and .value != null`},
		{`{"a":{"b":1},"c":{"a":2}}`, `.value.a.b == 1 and (.value.c.a + 1) == 3`},
		{`{"a":1,` + strings.Repeat(`"b":2,`, 300) + `"a":3}`, `.value.a == 3`},
		{`9007199254740993`, `.value == 9007199254740993 and .value != 9007199254740992`},
		{`123456789012345678901234567890`, `.value + 1 == 123456789012345678901234567891`},
		{`123456789012345678901234567890`, `.value > 123456789012345678901234567889`},
		{`1e999`, `.value > 1e300`},
		{strings.Repeat("[", 101) + strings.Repeat("]", 101), `.value | type == "string"`},
		{`1`, `del(.value) == {key: null, headers: {h: "2", n: null, b: {base64: "/w=="}}, topic: "t", partition: 3, offset: 7, timestamp: 9}`},
		{`1`, `false, null, 0, error`},
		{`1`, `$ENV == {}`},
	} {
		b := testbatch.At(t, 7, batch.BuilderOptions{}, func(b *batch.Builder) {
			b.Append(9, nil, []byte(c[0]), []batch.RecordHeader{
				{Key: []byte("h"), Value: []byte("1")}, {Key: []byte("h"), Value: []byte("2")}, {Key: []byte("n")}, {Key: []byte("b"), Value: []byte("\xff")},
			})
		})
		d, r := batch.NewDecoding(), new(batch.Record)
		if err := d.Decoder.Decode(b, &d.Records); err != nil || !d.Records.Next(r) {
			t.Fatal(err)
		}
		if matches, err := matcher(t, c[1]).Match(t.Context(), r); !matches {
			t.Errorf("%s is false for %q: %v", c[1], c[0], err)
		}
		d.Release()
	}
}

func TestMistakes(t *testing.T) {
	for expression, want := range map[string]string{
		` `:                                "the expression is empty",
		`.value.a >`:                       "unexpected EOF at the end of `.value.a >`",
		`.value.a ) 1`:                     "unexpected token \")\" after `.value.a `",
		`.value.a == 'x'`:                  "double quotes",
		`.key && .value`:                   `"A and B"`,
		`.key || .value`:                   `"A and B"`,
		`.value.a = 1 and .value.b = 2`:    "compare with ==",
		`.value.a = 1`:                     "compare with ==",
		`select(.value.a = 1) | .value`:    "compare with ==",
		`.key == 1 and (.value | .a = 1)`:  "compare with ==",
		`.value.size | size(1)`:            "size/1 after `.value.size | `",
		`.value.status == FAILED`:          `a string is "FAILED"`,
		`value.a == 1`:                     "write .value",
		`.headers.trace-id == "1"`:         "hyphen",
		`.status == "x"`:                   "did you mean .value.status?",
		`select(.["a b"] | test("x"))`:     `did you mean .value."a b"?`,
		`any(.items[]; .a)`:                "did you mean .value.items?",
		`.header.a`:                        "did you mean .headers or",
		`input`:                            "not allowed",
		`import "a" as a; 1`:               "cannot load module",
		".[\"\x1b\"]":                      `\x1B`,
		`.value.a = 1 | .value.a`:          "",
		`.value | .status == "x"`:          "",
		`.value as $v | $v.status == "x"`:  "",
		`{status: .value} | .status == 1`:  "",
		`try error({a: 1}) catch .a == 1`:  "",
		`if .key then .value else . end.a`: "",
	} {
		_, err := Compile(expression)
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\x1b")) {
			t.Errorf("%q: got %v, want %q", expression, err, want)
		}
	}
}

func pick(rng *rand.Rand, choices ...string) string { return choices[rng.IntN(len(choices))] }

func randomJSON(rng *rand.Rand, depth int) string {
	if kind := rng.IntN(4); depth > 0 && (kind > 1 || kind == 1 && depth > 1) {
		var fields []string
		for range rng.IntN(5) {
			fields = append(fields, pick(rng, `"a":`, `"b":`, `"\u0061" : `, `"c\"}":`)+randomJSON(rng, depth-1))
		}
		return "{" + strings.Join(fields, pick(rng, ",", " ,\n")) + "}"
	} else if depth > 0 && kind == 1 {
		return "[" + randomJSON(rng, depth) + "," + randomJSON(rng, depth-1) + "]"
	}
	return pick(rng, "null", "true", "false", "0", "1", "-1", "2.5", "1E+0", `""`, `"a"`, `"]\\"`, "[]", "{}")
}

// randomExpression returns an expression from some forms, in which each E stands for another one.
func randomExpression(rng *rand.Rand, forms []string, depth int) string {
	if depth == 0 {
		return pick(rng, ".a", ".a", ".b", ".a.b", `."a".a`, `.["b"]`, ".", "1", "2.5", `"a"`, "null", "true", "not")
	}
	parts := strings.Split(pick(rng, forms...), "E")
	text := "(" + parts[0]
	for _, part := range parts[1:] {
		text += randomExpression(rng, forms, rng.IntN(depth)) + part
	}
	return text + ")"
}

// commonForms mean the same in all versions of jq.
var commonForms = []string{
	"E == E", "E != E", "E < E", "E <= E", "E > E", "E >= E", "E and E", "E or E", "E | E", "E | E", "select(E)", "[E]", "(E).a",
	"if E then E else E end", "E | type", "E as $x | $x == E", "{a: E}",
}

// plainNumbers replaces each json.Number by an int or a float64, which are printed in other ways.
var plainNumbers = sync.OnceValue(func() *gojq.Code {
	query, _ := gojq.Parse(`walk(if type == "number" then . + 0 end)`)
	code, _ := gojq.Compile(query)
	return code
})

// plainMatch uses nothing but gojq and package json.
func plainMatch(code *gojq.Code, text []byte) (bool, error) {
	var value any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return false, err
	}
	value, _ = plainNumbers().Run(value).Next()
	for outputs := code.Run(map[string]any{"value": value}); ; {
		output, more := outputs.Next()
		if err, failed := output.(error); failed {
			return false, err
		}
		if !more || output != nil && output != false {
			return more, nil
		}
	}
}

// TestShortcuts checks that shapes, direct functions and the loop change no result.
func TestShortcuts(t *testing.T) {
	rng := fixture.Rand(1)
	forms := append([]string{
		"E, E", "E // E", "E + E", "-(E)", "(E)[]", "(E)[]?", "(E).b?", "(E)[E]", "(E)[E:E]", ".a[E]", ".[E]?", ".a[E].b[E:]", `"\(E)"`, `.a."\(E)"`, `@json "\(E)"`, "@json",
		"try E catch E", "if E then E end", "if E then E elif E then E end", "any(E; E)", "all(E; E)", "first(E)", "isempty(E)", "E | length",
		"E as {a: $x} | $x", "E as {(E): $x} | $x", "def select(f): length; select(E)", "reduce E as $x (E; E)", "{a}", "..", ".a |= E", "[paths]",
		`E | startswith("a")`, `E | endswith("a")`, `E | contains("]")`, `E | test("^.$")`, `E | test("(")`, "label $x | E, break $x",
		"E - E", "E * E", "E / E", "E % E", ".a += E", ".[E] *= E", "E | abs", "E | add", "add(E)", "E | sort", "[E, E, E] | sort", "[E, E, E] | unique",
		"[E, E] | min", "E | max", "[E, E] | min_by(E)", "[E, E] | max_by(E)", "[E, E, E] | sort_by(E)", "[E, E, E] | group_by(E)", "unique_by(E)",
		"contains(E)", "[E, E] | inside([E])", "IN(E, E)", "IN(E; E)", "index(E)", "[E, E] | rindex(E)", "[E, E] | indices(E)", "[E, E] | bsearch(E)",
		"[E, E] - [E]", "E | tonumber", "E | flatten", "[E] | join(E)", "setpath([E]; E)", "E | isnan", "9223372036854775807 + E",
		"[E, E][[E]]", ".[E] |= E", "pick(.[E])", "del(.[E])", "fromstream(E)", "E | floor", "E | fabs", "pow(E; E)", `@base64 "\(E)"`, "gsub(E; E)",
	}, commonForms...)
	for range fixture.Size(800, 3000) {
		text := fmt.Sprintf(pick(rng, ".value | %s", "select(.value | %s)", `(.value | %s | tojson | length) %% 2 == 0`), randomExpression(rng, forms, 3))
		m := matcher(t, text)
		query, _ := gojq.Parse(text) // matcher has checked it
		code, _ := gojq.Compile(query)
		for range 10 {
			r := &batch.Record{Value: []byte(randomJSON(rng, 3))}
			matches, err := m.Match(t.Context(), r)
			if errors.Is(err, ErrEndless) { // the large number has become an index or a factor
				break
			}
			if got, want := fmt.Sprint(matches, err), fmt.Sprint(plainMatch(code, r.Value)); got != want {
				t.Fatalf("%s for %s: got %s, want %s", text, r.Value, got, want)
			}
		}
	}
}

func TestOptionalIndexGoesOnAfterAnError(t *testing.T) {
	m := matcher(t, `.value | [.[0, "a"]?] == [1]`)
	if matches, err := m.Match(t.Context(), &batch.Record{Value: []byte(`{"a":1}`)}); !matches {
		t.Errorf("got no match and %v", err)
	}
}

// TestAgainstJQ compares which records random expressions select here and in the program jq.
func TestAgainstJQ(t *testing.T) {
	fixture.Require(t, "jq")
	rng := fixture.Rand(1)
	var values, expressions, tests []string
	for range 100 {
		values = append(values, randomJSON(rng, 3))
	}
	for len(expressions) < 150 {
		text := ".value | " + randomExpression(rng, commonForms, 3)
		expressions, tests = append(expressions, text), append(tests, "(try ([select("+text+")] != []) catch false)")
	}
	jq := exec.CommandContext(t.Context(), "jq", "-c", "{value: .} | ["+strings.Join(tests, ",")+"]")
	jq.Stdin = strings.NewReader(strings.Join(values, "\n"))
	out, err := jq.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	results := json.NewDecoder(bytes.NewReader(out))
	var matchers []*Matcher
	for _, text := range expressions {
		matchers = append(matchers, matcher(t, text))
	}
	for _, value := range values {
		var want []bool
		if err := results.Decode(&want); err != nil {
			t.Fatal(err)
		}
		for i, text := range expressions {
			if got, err := matchers[i].Match(t.Context(), &batch.Record{Value: []byte(value)}); got != want[i] {
				t.Fatalf("%s for %s: got %t and %v, but jq says %t", text, value, got, err, want[i])
			}
		}
	}
}

func TestCommonConditionsAreDirect(t *testing.T) {
	for _, text := range []string{`.value.qty > 3`, `select(.value.a.b == "x" and (.headers."trace-id" | not))`} {
		if q, err := gojq.Parse(text); err != nil || directCondition(q) == nil {
			t.Errorf("%s needs gojq: %v", text, err)
		}
	}
}

func BenchmarkMatch(b *testing.B) {
	r := &batch.Record{Value: []byte(`{"order_id":1234,"customer":"c42445","sku":"SKU-2471","qty":8,"price":325.47,"ts":1750000000000}`)}
	for name, text := range map[string]string{
		"comparison": `.value.qty > 7 and .value.price < 10`, "text": `.value.sku | test("^SKU-004")`, "gojq": `.value.qty * .value.price > 4000`,
		"max": `[.value.qty, 3] | max > 8`,
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for m := matcher(b, text); b.Loop(); {
				if matches, err := m.Match(b.Context(), r); matches || err != nil {
					b.Fatal(matches, err)
				}
			}
		})
	}
}
