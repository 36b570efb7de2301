package match

import (
	"bytes"
	"math/rand/v2"
	"regexp"
	"sync"
	"testing"
)

// TestTooManyStates has an expression with millions of states.
func TestTooManyStates(t *testing.T) {
	const expression = `a[ab]{22}$`
	p, re := mustCompile(t, Options{}, expression), regexp.MustCompile(expression)
	table, r := newTable(p.groups[0].dfa), rand.New(rand.NewPCG(1, 2))
	text, refused := make([]byte, 100), 0
	for range 2000 {
		for i := range text {
			text[i] = "ab"[r.IntN(2)]
		}
		want := re.Match(text)
		found, ok := table.match(text)
		if ok && found != want || p.Match(text) != want {
			t.Fatalf("%s: want %v", text, want)
		}
		if table.size > table.memory+1000 {
			t.Fatalf("the states take %d bytes", table.size)
		}
		if !ok {
			refused++
		}
	}
	if refused < 1000 {
		t.Errorf("only %d texts were left to package regexp", refused)
	}
}

func TestConcurrentUse(t *testing.T) {
	const expression = `\b\d{3}\.\d*9\W`
	p, re, text := mustCompile(t, Options{}, expression), regexp.MustCompile(expression), orders(1<<16)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for line := range bytes.Lines(text) {
				if want := re.Match(line); p.Match(line) != want || (len(p.Spans(line)) > 0) != want {
					t.Errorf("%s: want %v", line, want)
				}
			}
		})
	}
	all.Wait()
}

// If one literal of an expression is in each record, another one must still skip records.
func TestSeveralSkippers(t *testing.T) {
	p, text := mustCompile(t, Options{}, `[0-9]{7},.{10}:.[a-z]0{5}`), orders(1<<16)
	for _, s := range p.Skippers() {
		if s.Index(text) < 0 {
			return
		}
	}
	t.Errorf("none of %d skippers skips the text", len(p.Skippers()))
}
