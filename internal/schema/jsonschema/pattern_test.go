package jsonschema

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/test/fixture"
)

// A patternCase has a pattern, a text that it matches, and one that it doesn't.
type patternCase [3]string

// ecmaCases are valid in ECMA-262 with the flag u.
var ecmaCases = []patternCase{
	{`^[A-Za-z\u00C0-\u017F]+$`, "Zoë", "Zoë!"},
	{`^\u{1F600}\uD83D\uDE00[\uD83D\uDE00-\uD83D\uDE02].$`, "😀😀😁😀", "😀😀😃😀"},
	{`^[^\uD800-\uDFFF]$`, "😀", ""},
	{`^[a-z]{1,2000}$`, strings.Repeat("a", 2000), strings.Repeat("a", 2001)},
	{`^(?:a{40}){40}$`, strings.Repeat("a", 1600), "a"},
	{`^(?!admin)\w+(?<!_)$`, "anna", "admin1"},
	{`^(["'])(?<word>\w)\k<word>\1$`, `"aa"`, `"aa'`},
	{`^(a)(b)(c)(d)(e)(f)(g)(h)(i)(j)\10$`, "abcdefghijj", "abcdefghij\b"},
	{`^a{02}b{0,01}c{1,}$`, "aac", "aabbc"},
	{`^\d$`, "7", "٧"},
	{`^\w$`, "_", "é"},
	{`a\b`, "aé", "ab"},
	{`^\s+$`, "\t\v\u00a0\u2003\u2028\ufeff", "\u0085"},
	{`^\S[\S][^\s][^\S]$`, "\u0085aa\u00a0", "\u00a0aa\u00a0"},
	{`^a.b$`, "a\u0085b", "a\rb"},
	{`^a.b$`, "a.b", "a\u2028b"},
	{`^a$`, "a", "a\n"},
	{`^[^]$|[]`, "\n", "ab"},
	{`^\cJ\0[\b]\x41\/$`, "\n\x00\bA/", "cJ0bA/"},
	{`^[.$[^-]+$`, ".$[^-", "a"},
	{`^[+--][a-c-e]$`, ",-", ",d"},
	{`^\p{Lu}\p{Letter}\P{L}[\p{Nd}]$`, "Éé!٧", "éé!٧"},
	{`^\p{Script=Greek}$`, "π", "p"},
}

// lenientCases are what validators in other languages take, too.
var lenientCases = []patternCase{
	{`^\d\-\_\@\ \é$`, "1-_@ é", "1"},
	{`^{a}]x{,2}$`, "{a}]x{,2}", "{a}]x"},
	{`^[\w-.]+[+-\s]$`, "a-.-", "a,"},
	{`^\Qa.[\E.$`, "a.[x", "ab[x"},
	{`(?i)^abc\z`, "ABC", "ABD"},
	{`^(?s:.).$`, "\na", "\n\n"},
	{`(?s)^(.).$`, "\n\r", "\n"},
	{`^\x{e9}$`, "é", "e"},
}

func quote(text string) string {
	quoted, _ := json.Marshal(text)
	return string(quoted)
}

func checkPattern(t *testing.T, c patternCase) {
	t.Helper()
	s := newSchema(`{"pattern":` + quote(c[0]) + `}`)
	if got := encode(t, s, quote(c[1])); got != quote(c[1]) {
		t.Errorf("%s refuses %.40q: %s", c[0], c[1], got)
	}
	if got := encode(t, s, quote(c[2])); got == quote(c[2]) || strings.HasPrefix(got, "schema:") {
		t.Errorf("%s for %.40q: got %.200s", c[0], c[2], got)
	}
}

// Both engines give a pattern the same meaning. An empty lookahead selects the one that backtracks.
func TestPatterns(t *testing.T) {
	for _, c := range append(lenientCases, ecmaCases...) {
		checkPattern(t, c)
		checkPattern(t, patternCase{c[0] + "(?=)", c[1], c[2]})
	}
	checkPattern(t, patternCase{`^[[:alpha:]-][\pL]\p{Greek}\101$`, "-éπA", "1éπA"})
	long := strings.Repeat("é", longText)
	checkPattern(t, patternCase{`^é+$`, long, long + "\n"})
}

// JavaScript agrees with the cases.
func TestPatternsInNode(t *testing.T) {
	fixture.Require(t, "node")
	cases, _ := json.Marshal(ecmaCases)
	const script = `for (const [p, yes, no] of JSON.parse(process.argv[1]))
		if (!RegExp(p, "u").test(yes) || RegExp(p, "u").test(no)) console.log(p)`
	if out, err := exec.CommandContext(t.Context(), "node", "-e", script, string(cases)).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestPatternsInOtherKeywords(t *testing.T) {
	const names = `{"patternProperties":{"^(?!x)\\u00e9":{"type":"integer"}},"additionalProperties":false}`
	for _, test := range [][3]string{
		{names, `{"é":1}`, `{"é":1}`},
		{names, `{"é":"1"}`, "want integer"},
		{names, `{"e":1}`, "not allowed"},
		{`{"format":"regex"}`, `"(?<=a)\\u00e9"`, `"(?<=a)\\u00e9"`},
		{`{"format":"regex"}`, `"(a"`, "is not valid regex"},
		{`{"format":"regex"}`, `"[a\\"`, "is not valid regex"},
		{`{"pattern":"(?=a)[[:alpha:]]"}`, `"a"`, "no classes such as"},
	} {
		if got := encode(t, newSchema(test[0]), test[1]); !strings.Contains(got, test[2]) {
			t.Errorf("%s for %s: got %s, want %s", test[0], test[1], got, test[2])
		}
	}
}

// Patterns that Go's engine can match never backtrack.
func TestOrdinaryPatternsAreLinear(t *testing.T) {
	for _, source := range []string{`^(a+)+$`, `^[\w.\-]+@\S+\.[a-z\u00e0-\u00ff]{2,63}$`, `^\p{L}.*\s$`} {
		re, err := new(patternClock).compile(source)
		if _, ok := re.(*linearPattern); !ok {
			t.Errorf("%s: got %T, %v", source, re, err)
		}
	}
}

// A pattern that takes too long refuses the value, also where a mismatch would let it pass.
func TestPatternTimeLimit(t *testing.T) {
	t.Setenv(timelimit.Variable, "")
	const slow = `"^(?=a)(a|aa)+\\1$"`
	text := `"` + strings.Repeat("a", 100) + `!"`
	for _, test := range [][2]string{
		{`{"not":{"pattern":` + slow + `}}`, text},
		{`{"patternProperties":{` + slow + `:false}}`, `{` + text + `:1}`},
		{`{"not":{"pattern":"[a-z]{1,50}!"}}`, `"` + strings.Repeat("a", 1<<20) + `"`},
	} {
		v, err := newValidator(newSchema(test[0]))
		if err != nil {
			t.Fatal(err)
		}
		converted, _ := convert(parse(t, test[1]))
		v.stepsLeft = leastSteps
		v.patterns.limit = time.Millisecond
		func() {
			defer recoverTo(&err)
			err = v.root.Validate(converted)
		}()
		if err == nil || !strings.Contains(err.Error(), "takes too long") {
			t.Errorf("%s: got %v", test[0], err)
		}
		if err := v.validate(parse(t, `1`)); err != nil && strings.Contains(err.Error(), "too long") {
			t.Errorf("%s: the next value got %v", test[0], err)
		}
	}
}
