package match

import (
	"slices"
	"strings"
	"testing"
)

var (
	ignoreCase = Options{IgnoreCase: true}
	fixed      = Options{Fixed: true}
	both       = Options{IgnoreCase: true, Fixed: true}
)

func list(s ...string) []string { return s }

func mustCompile(tb testing.TB, opts Options, expressions ...string) *Pattern {
	tb.Helper()
	p, err := Compile(expressions, opts)
	if err != nil {
		tb.Fatal(err)
	}
	return p
}

// index returns the result of a pattern's first skipper, or 0 if the pattern has no skipper.
func index(p *Pattern, b []byte) int {
	if len(p.Skippers()) == 0 {
		return 0
	}
	return p.Skippers()[0].Index(b)
}

var matchTests = []struct {
	name        string
	expressions []string
	opts        Options
	yes, no     []string
}{
	{"literal", list("c042"), Options{}, list("c042", "xc042x"), list("", "c04", "C042")},
	{"empty", list(""), Options{}, list("", "a"), nil},
	{"empty among others", list("a", ""), fixed, list("", "b"), nil},
	{"several", list("ab", "c.e"), Options{}, list("ab", "cde"), list("ac", "ce")},
	{"flags stay in their expression", list("(?i)a", `\Qb`, "c"), Options{}, list("A", "b", "c"), list("B", "C")},
	{"anchors", list("^ab$"), Options{}, list("ab", "x\nab\ny", "abc\nab"), list("xab", "abc\nxab")},
	{"ends of the text", list(`\Aab`, `cd\z`), Options{}, list("ab\nx", "x\ncd"), list("x\nab", "cd\nx")},
	{"dot stays in its line", list("ab.*c"), Options{}, list("ab\nab c"), list("ab\nc")},
	{"across lines", list(`ab\s+c`), Options{}, list("ab\n\nc"), list("ab\nxc")},
	{"Kelvin sign and long s", list("sku"), ignoreCase, list("SKU", "ſ\u212au"), list("sk", "\x13ku")},
	{"letters outside ASCII", list("привет мир"), both, list("ПРИвет Мир"), list("привет мор")},
	{"only letters fold", list("[@"), both, list("[@"), list("{`")},
	{"not operators of grep", list(`a\\<`, `[]\<]b`, `[[:digit:]\>]c`, `\Q\>\E`, `d\{,2}`), Options{}, list(`a\<`, "<b", ">c", `\>`, "d{,2}"), list("d")},
	{"byte", list(`\xff`), Options{}, list("a\xff"), list("\x9b", "ÿ", `\xff`)},
	{"schema ID", list(`\A\x00{4}\xC8.é`), Options{}, list("\x00\x00\x00\x00\xc8\x80é"), list("\x00\x00\x00\x00\xc8éé", "\x00\x00\x00\x00\xc9\x80é")},
	{"range of bytes", list(`a[\x70-\x90]+b`, "c\xe9+"), Options{IgnoreCase: true}, list("Az\x80B", "C\xe9"), list("a\x91b", "c\xc9")},
	{"escaped backslash", list(`\\xff.$`), Options{}, list(`\xffé`), list("\xffa")},
	{"whole line", list("c42|c7", "a.c"), Options{WholeLine: true}, list("c42", "x\nc7", "abc"), list("c421", "xc7", "abcd")},
	{"whole fixed line", list("a.c"), Options{WholeLine: true, Fixed: true}, list("a.c"), list("abc", "a.cd")},
	{"fixed operators of grep", list(`\<a{,2}`), fixed, list(`\<a{,2}`), list("a")},
	{"U+FFFD", list("a\ufffdb"), Options{}, list("a\xffb", "a\ufffdb"), list("ab", "aéb")},
	{"fixed", list("a.c", "("), fixed, list("a.c", "("), list("abc")},
	{"invalid UTF-8", list("a\xff", "\xa9"), fixed, list("a\xff", "é"), list("A\xff", "a\xfe", "a\ufffd")},
	{"invalid UTF-8 ignoring case", list("a\xc3"), both, list("A\xc3"), list("a\xe3")},
	{"repetition at the start of a group", list("x(a+b)"), Options{}, list("xab", "xaab"), list("xb")},
	{"repetition at the end of a group", list("(ab+)c"), Options{}, list("abc", "abbc"), list("ac")},
	{"long literal", list("a{150}b"), Options{}, list(strings.Repeat("a", 150) + "b"), list(strings.Repeat("a", 149) + "b")},
	{"common beginnings", list("a.b", "a.", "(?i)a.c", "x{70}y+", "x{70}z+"), Options{}, list("ax", "Axc", strings.Repeat("x", 70)+"z"), list("a", "Axb", "xz")},
	{"many combinations", list("(ab|cd){7}"), Options{}, list("abcdabcdababcd"), list("abcdabcdabab")},
}

func TestMatch(t *testing.T) {
	for _, tt := range matchTests {
		t.Run(tt.name, func(t *testing.T) {
			p := mustCompile(t, tt.opts, tt.expressions...)
			for _, text := range slices.Concat(tt.yes, tt.no) {
				if got, want := p.Match([]byte(text)), slices.Contains(tt.yes, text); got != want {
					t.Errorf("Match(%q) = %v, want %v", text, got, want)
				}
			}
		})
	}
}

func TestIndex(t *testing.T) {
	const none = -2 // the pattern has no literal
	for _, tt := range []struct {
		expression, text string
		want             int
		exact            bool
	}{
		{"c04242", "c04243 c04242", 7, true},
		{"c04242", "c04243", -1, true},
		{"(?i)sku-1", "sku-2 SKU-1", 6, true},
		{"c04242|c04243|nothing", "c0424 c04243 nothing", 6, true},
		{`"customer":"c04242"|ERROR`, `c04242" "customer":"c04242"`, 8, true},
		{`49[0-9]\.9`, "49x.9 495.9", 6, true},
		{"colou?r", "colo color", 5, true},
		{"^abc$", "xxabcxx", 2, false},
		{"id=[0-9]+;", "id=x id=1", 5, false},
		{"(abc){2,}", "abc abcabc", 4, false},
		{"ERROR.*x|ERRNO", "ERR ERROR", 4, false},
		{`"customer":.*c042`, `"customer":"c042"`, 12, false},
		{"", "a", none, false},
		{"a*", "b", none, false},
		{"abc|.", "b", none, false},
		{"\ufffd", "b", none, false},
	} {
		p := mustCompile(t, Options{}, tt.expression)
		got := index(p, []byte(tt.text))
		if len(p.Skippers()) == 0 && got == 0 {
			got = none
		}
		if exact := p.groups[0].exact; got != tt.want || exact != tt.exact {
			t.Errorf("%q: Index(%q) = %d and exact = %v, want %d and %v", tt.expression, tt.text, got, exact, tt.want, tt.exact)
		}
	}
}

func TestSpans(t *testing.T) {
	for _, tt := range []struct {
		expressions []string
		opts        Options
		text        string
		want        [][2]int
	}{
		{list("a|ab"), Options{}, "abab a", [][2]int{{0, 2}, {2, 4}, {5, 6}}},
		{list("b*"), Options{}, "abba", [][2]int{{1, 3}}},
		{list(""), Options{}, "a", nil},
		{list("^a"), ignoreCase, "aa\nA", [][2]int{{0, 1}, {3, 4}}},
		{list("e", "bc", "ab", "a"), Options{}, "abcde", [][2]int{{0, 3}, {4, 5}}},
		{list("\xffa", "b"), fixed, "\xffab\xffa", [][2]int{{0, 2}, {2, 3}, {3, 5}}},
		{list(strings.Repeat("\xff", 40)), fixed, strings.Repeat("\xff", 90), [][2]int{{0, 40}, {40, 80}}},
	} {
		if got := mustCompile(t, tt.opts, tt.expressions...).Spans([]byte(tt.text)); !slices.Equal(got, tt.want) {
			t.Errorf("%q: Spans(%q) = %v, want %v", tt.expressions, tt.text, got, tt.want)
		}
	}
}

func TestErrors(t *testing.T) {
	for expression, want := range map[string]string{
		"f(x":      "`f(x`: missing closing )",
		"*.json":   "`*.json`: missing argument to repetition operator at `*`",
		`C:\dir\x`: "`C:\\dir\\x`: invalid escape sequence at `\\x`",
		`a\`:       "`a\\`: trailing backslash at end of expression",
		"\xff(":    `"\xff(": missing closing )`,
	} {
		want = "invalid regular expression " + want + "; use -F to search for a fixed string"
		if _, err := Compile(list("valid", expression), ignoreCase); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// TestOperatorsOfGrep checks that operators which RE2 lacks are errors. For grep's \<, \> and {,N}, the message suggests \b
// and {0,N}.
func TestOperatorsOfGrep(t *testing.T) {
	for expression, want := range map[string]string{`\<error`: `write \b`, `[a-z]\>`: `write \b`, "ab{,2}": "write {0,2}", "(?<=x)a": "lookbehind", "a(?!b)": "lookahead"} {
		if _, err := Compile(list(expression), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", expression, err, want)
		}
	}
}
