package match

import (
	"bytes"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// reference is the slow and obvious form of Compile. It returns nil if an expression is invalid.
func reference(expressions []string, opts Options) func(text []byte) bool {
	var matchers []func([]byte) bool
	for _, source := range expressions {
		if opts.Fixed && !utf8.ValidString(source) {
			matchers = append(matchers, func(text []byte) bool {
				if opts.IgnoreCase {
					return bytes.Contains(lowerASCII(text), lowerASCII([]byte(source)))
				}
				return bytes.Contains(text, []byte(source))
			})
			continue
		}
		if opts.Fixed {
			source = regexp.QuoteMeta(source)
		}
		if checkLikeGrep(source) != nil {
			return nil
		}
		source, binary := widenExpression(source)
		if _, err := regexp.Compile(source); err != nil {
			return nil
		}
		if opts.IgnoreCase {
			source = "(?i)" + source
		}
		re, err := regexp.Compile("(?m)" + source)
		if err != nil {
			return nil
		}
		if binary {
			matchers = append(matchers, func(text []byte) bool { return re.Match(widen(text)) })
		} else {
			matchers = append(matchers, re.Match)
		}
	}
	return func(text []byte) bool {
		return slices.ContainsFunc(matchers, func(match func([]byte) bool) bool { return match(text) })
	}
}

func lowerASCII(b []byte) []byte {
	b = bytes.Clone(b)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return b
}

// check compares a pattern with the reference on each text, and returns the number of texts that match.
func check(t *testing.T, expressions []string, opts Options, framing []byte, texts ...[]byte) (matches int) {
	t.Helper()
	p, err := Compile(expressions, opts)
	match := reference(expressions, opts)
	if (err != nil) != (match == nil) {
		t.Fatalf("%q %+v: Compile returned %v, unlike package regexp", expressions, opts, err)
	}
	if err != nil {
		return 0
	}
	for _, text := range texts {
		want := match(text)
		if got := p.Match(text); got != want {
			t.Fatalf("%q %+v: Match(%q) = %v, want %v", expressions, opts, text, got, want)
		}
		end := 0
		for _, span := range p.Spans(text) {
			if !want || span[0] < end || span[1] <= span[0] || span[1] > len(text) {
				t.Fatalf("%q %+v: Spans(%q) = %v", expressions, opts, text, p.Spans(text))
			}
			end = span[1]
		}
		if !want {
			continue
		}
		matches++
		b := slices.Concat(framing, text, framing)
		if i := p.Index(b); i < 0 || p.HasLiteral() && i >= len(framing)+len(text) || !p.HasLiteral() && i != 0 {
			t.Fatalf("%q %+v: Index(%q) = %d, but %q matches", expressions, opts, b, i, text)
		}
	}
	return matches
}

// The pieces of random texts include the Kelvin sign, the long s, U+FFFD and invalid UTF-8.
var (
	textPieces = []string{
		"a", "b", "ab", "A", "k", "K", "\u212a", "s", "S", "ſ", "é", "É", "1", "2", "\n", " ", `":`, "\ufffd", "\xff", "\xc3", "\xa9",
	}
	atoms = []string{
		"a", "b", "ab", "aba", "A", "k", "s", "ſ", "é", "1", "12", `":`, `\n`, " ", "\ufffd", "", ".", "(?s:.)", "(?i:ak)", "(?-i:b)",
		"[ab]", "[^a]", "[aé]", "[Aa]", "[kK]", `[a\x{fffd}]`, `\d`, `\w`, `\s`, `\pL`, "^", "$", `\A`, `\z`, `\b`, `\B`,
	}
	repeats = []string{"?", "*", "+", "+?", "{2}", "{2,}", "{0,2}", "{1,3}"}
)

func pick(r *rand.Rand, from []string) string { return from[r.IntN(len(from))] }

func randomText(r *rand.Rand, pieces int) (text []byte) {
	for range pieces {
		text = append(text, pick(r, textPieces)...)
	}
	return text
}

func randomExpression(r *rand.Rand, depth int) string {
	if depth == 0 {
		return pick(r, atoms)
	}
	a, b := randomExpression(r, depth-1), randomExpression(r, r.IntN(depth))
	return pick(r, []string{a + b, b + a, a + b, a + "|" + b, "(" + a + "|" + b + ")", "(?:" + a + ")" + pick(r, repeats)})
}

func TestRandom(t *testing.T) {
	forEachScan(t, func(t *testing.T) {
		const patterns, textsEach = 1000, 20
		r := rand.New(rand.NewPCG(1, 2))
		matches := 0
		for range patterns {
			opts := Options{IgnoreCase: r.IntN(3) == 0, Fixed: r.IntN(5) == 0}
			expressions := make([]string, 1+r.IntN(2)*r.IntN(3))
			for i := range expressions {
				expressions[i] = randomExpression(r, 1+r.IntN(5))
				if opts.Fixed {
					expressions[i] = string(randomText(r, 1+r.IntN(3)))
				}
			}
			texts := make([][]byte, textsEach)
			for i := range texts {
				texts[i] = randomText(r, r.IntN(1<<r.IntN(8)))
			}
			// Framing without any literal can't hide a false negative.
			matches += check(t, expressions, opts, bytes.Repeat([]byte{0}, r.IntN(70)), texts...)
			check(t, expressions, opts, randomText(r, r.IntN(40)), texts[0])
		}
		if total := patterns * textsEach; matches < total/5 || matches > total*4/5 {
			t.Errorf("%d of %d texts match, so one of the outcomes is hardly tested", matches, total)
		}
	})
}

func FuzzMatch(f *testing.F) {
	for _, tt := range matchTests {
		f.Add(strings.Join(tt.expressions, "\x00"), tt.opts.IgnoreCase, tt.opts.Fixed, []byte("\x00\xc3"), []byte(tt.yes[0]))
	}
	f.Fuzz(func(t *testing.T, expressions string, ignoreCase, fixed bool, framing, text []byte) {
		padded := slices.Concat(text, bytes.Repeat([]byte{0}, 64)) // long enough for vector instructions
		check(t, strings.Split(expressions, "\x00"), Options{IgnoreCase: ignoreCase, Fixed: fixed}, framing, text, padded)
	})
}
