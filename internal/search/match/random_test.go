package match

import (
	"bytes"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"klogfs/internal/test/fixture"
)

// A reference is the slow and obvious form of a Pattern: it runs package regexp for each expression.
type reference []struct {
	re     *regexp.Regexp
	binary bool
}

// newReference returns false if an expression is invalid.
func newReference(expressions []string, opts Options) (reference, bool) {
	ref := make(reference, len(expressions))
	for i, source := range expressions {
		if opts.Fixed {
			source = regexp.QuoteMeta(source)
		}
		if checkLikeGrep(source) != nil {
			return nil, false
		}
		source, ref[i].binary = widenExpression(source)
		if _, err := regexp.Compile(source); err != nil {
			return nil, false
		}
		if opts.WholeLine {
			source = "^(?:" + source + ")$"
		}
		if opts.IgnoreCase {
			source = "(?i)" + source
		}
		re, err := regexp.Compile("(?m)" + source)
		if err != nil {
			return nil, false
		}
		re.Longest()
		ref[i].re = re
	}
	return ref, true
}

// find reports whether text has a match, and returns the spans.
func (ref reference) find(text []byte) (found bool, spans [][2]int) {
	// covered[i] is set if byte i is in a match, and joined[i] if the byte before it is in the same one.
	covered, joined := make([]bool, len(text)), make([]bool, len(text))
	for _, e := range ref {
		seen, length := text, func(b []byte) int { return len(b) }
		if e.binary {
			seen, length = widen(text), utf8.RuneCount
		}
		for _, span := range e.re.FindAllIndex(seen, -1) {
			found = true
			for start, i := length(seen[:span[0]]), length(seen[:span[1]])-1; i >= start; i-- {
				covered[i], joined[i] = true, joined[i] || i > start
			}
		}
	}
	for i := range text {
		if joined[i] {
			spans[len(spans)-1][1]++
		} else if covered[i] {
			spans = append(spans, [2]int{i, i + 1})
		}
	}
	return found, spans
}

// containsBytes is what a fixed string with invalid UTF-8 means.
func containsBytes(text []byte, s string, opts Options) bool {
	if opts.IgnoreCase {
		return bytes.Contains(lowerASCII(text), lowerASCII([]byte(s)))
	}
	return bytes.Contains(text, []byte(s))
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

// variants returns the pattern as usual, with a list for any number of words, and with DFAs that hardly have memory.
func variants(expressions []string, opts Options) (all []*Pattern, _ error) {
	for _, least := range []int{leastWords, 1, leastWords} {
		p, err := compile(expressions, opts, least)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	for _, g := range all[2].groups {
		if g.dfa != nil {
			g.dfa.memory = 300
		}
	}
	return all, nil
}

// check compares a pattern with the reference on each text, and returns the number of texts that match.
func check(t *testing.T, expressions []string, opts Options, framing []byte, texts ...[]byte) (matches int) {
	t.Helper()
	patterns, err := variants(expressions, opts)
	ref, valid := newReference(expressions, opts)
	if (err == nil) != valid {
		t.Fatalf("%q %+v: Compile returned %v, unlike package regexp", expressions, opts, err)
	}
	if err != nil {
		return 0
	}
	isBytes := opts.Fixed && !opts.WholeLine && len(expressions) == 1 && !utf8.ValidString(expressions[0])
	for _, text := range texts {
		want, spans := ref.find(text)
		if isBytes && want != containsBytes(text, expressions[0], opts) {
			t.Fatalf("%q %+v: the widened expression returns %v for %q", expressions, opts, want, text)
		}
		if want {
			matches++
		}
		for n, p := range patterns {
			if got := p.Match(text); got != want {
				t.Fatalf("%q %+v, variant %d: Match(%q) = %v, want %v", expressions, opts, n, text, got, want)
			}
			if got := p.Spans(text); !slices.Equal(got, spans) {
				t.Fatalf("%q %+v, variant %d: Spans(%q) = %v, want %v", expressions, opts, n, text, got, spans)
			}
			b := slices.Concat(framing, text, framing)
			for _, s := range p.Skippers() {
				if i := s.Index(b); want && (i < 0 || i >= len(framing)+len(text)) {
					t.Fatalf("%q %+v, variant %d: Index(%q) = %d, but %q matches", expressions, opts, n, b, i, text)
				}
			}
		}
	}
	return matches
}

// The pieces of random texts include the Kelvin sign, the long s, U+FFFD and invalid UTF-8.
var (
	textPieces = []string{
		"a", "b", "ab", "A", "k", "K", "\u212a", "s", "S", "ſ", "é", "É", "1", "2", "\n", " ", `":`, "\ufffd", "\xff", "\xc3", "\xa9",
		"世", "\U0010ffff", "\x00",
	}
	atoms = []string{
		"a", "b", "ab", "aba", "A", "k", "s", "ſ", "é", "1", "12", `":`, `\n`, " ", "\ufffd", "", ".", "(?s:.)", "(?i:ak)", "(?-i:b)",
		"[ab]", "[^a]", "[aé]", "[Aa]", "[kK]", `[a\x{fffd}]`, `\d`, `\w`, `\s`, `\pL`, "^", "$", `\A`, `\z`, `\b`, `\B`,
		`\xc3`, `[\x80-\xff]`, `\W`, `[^\x00-\x{10FFFF}]`, "世", `\p{Han}`,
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
		patterns, textsEach := fixture.Size(250, 1000), 20
		r := rand.New(rand.NewPCG(1, 2))
		matches := 0
		for range patterns {
			opts := Options{IgnoreCase: r.IntN(3) == 0, Fixed: r.IntN(5) == 0, WholeLine: r.IntN(8) == 0}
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
			// Framing with hardly any literal can't hide a false negative.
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
		f.Add(strings.Join(tt.expressions, "\x00"), tt.opts.IgnoreCase, tt.opts.Fixed, tt.opts.WholeLine, []byte("\x00\xc3"), []byte(tt.yes[0]))
	}
	f.Fuzz(func(t *testing.T, expressions string, ignoreCase, fixed, wholeLine bool, framing, text []byte) {
		padded := slices.Concat(text, bytes.Repeat([]byte{0}, 64)) // long enough for vector instructions
		check(t, strings.Split(expressions, "\x00"), Options{IgnoreCase: ignoreCase, Fixed: fixed, WholeLine: wholeLine}, framing, text, padded)
	})
}
