package match

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

func TestRandomLists(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	matches, total := 0, 0
	for range fixture.Size(20, 60) {
		opts := Options{IgnoreCase: r.IntN(2) == 0, Fixed: r.IntN(2) == 0, WholeLine: r.IntN(4) == 0}
		words, least, onlyPlain := make([]string, leastWords+r.IntN(400)), 1+r.IntN(5), r.IntN(3) > 0
		for i := range words {
			for words[i] == "" || onlyPlain && !IsPlain(words[i], opts) {
				words[i] = string(randomText(r, least+r.IntN(4)))
			}
		}
		texts := make([][]byte, 20)
		for i := range texts {
			word := []byte(pick(r, words))
			word = [][]byte{word, word[1:], bytes.ToUpper(word), nil}[r.IntN(4)]
			texts[i] = append(append(randomText(r, r.IntN(2)*r.IntN(40)), word...), randomText(r, r.IntN(3))...)
		}
		matches, total = matches+check(t, words, opts, randomText(r, r.IntN(40)), texts...), total+len(texts)
		if !opts.Fixed { // more literals than a finder compares
			check(t, list(strings.Join(words, "|")), opts, nil, texts...)
		}
	}
	if matches < total/5 || matches > total*4/5 {
		t.Errorf("%d of %d texts match, so one of the outcomes is hardly tested", matches, total)
	}
}

// TestLongList has far more nodes than rows.
func TestLongList(t *testing.T) {
	const length = 12
	r := rand.New(rand.NewPCG(7, 8))
	words, isWord := make([]string, 100_000), map[string]bool{}
	for i := range words {
		words[i] = fmt.Sprintf("%0*o", length, r.Int64N(1<<(3*length)))
		isWord[words[i]] = true
	}
	p := mustCompile(t, both, words...)
	if trie := p.words.trie; len(trie.table) > tableSize || len(trie.labels) < 4*int(trie.rows) || len(p.groups) > 0 {
		t.Errorf("%d transitions, %d rows, %d nodes, %d groups", len(trie.table), trie.rows, len(trie.labels), len(p.groups))
	}
	for range 10_000 {
		text, want := "", -1
		for range 3 {
			text += pick(r, words)[:length-r.IntN(4)]
		}
		for end := len(text); end >= length; end-- {
			if isWord[text[end-length:end]] {
				want = end - 1
			}
		}
		if got := index(p, []byte(text)); got != want {
			t.Fatalf("Index(%q) = %d, want %d", text, got, want)
		}
	}
}

func TestEmptyList(t *testing.T) {
	if p := mustCompile(t, Options{}); p.Match(nil) || p.Match([]byte("a")) {
		t.Error("the empty list matches")
	}
}

func TestLongWord(t *testing.T) {
	p := mustCompile(t, both, strings.Repeat("ab", longWord))
	if text := bytes.Repeat([]byte("aB"), longWord); !p.Match(text) || p.Match(text[1:]) || len(p.groups) > 0 {
		t.Errorf("wrong result, or %d groups", len(p.groups))
	}
}
