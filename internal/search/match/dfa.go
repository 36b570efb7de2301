package match

import (
	"regexp/syntax"
	"sync"
)

// A dfa runs a program with one table lookup for each character. It builds the states that the texts need, and no others.
// It is safe for concurrent use: each goroutine borrows a table of its own.
type dfa struct {
	prog     *syntax.Prog
	alphabet *alphabet
	// expressions is how many the program has. Package regexp would run each one separately.
	expressions int
	// looksBack is set if the program has an anchor or \b.
	looksBack bool
	// memory is the size in bytes at which a table is emptied.
	memory int
	tables sync.Pool
}

func newDFA(expressions []*expression) (*dfa, error) {
	const leastMemory, mostMemory, perInstruction = 2 << 20, 16 << 20, 512
	prog, err := syntax.Compile(alternation(expressions))
	if err != nil {
		return nil, err
	}
	d := &dfa{prog: prog, alphabet: newAlphabet(prog, expressions[0].binary), expressions: len(expressions)}
	d.memory = min(leastMemory+perInstruction*len(prog.Inst), mostMemory)
	for _, inst := range prog.Inst {
		d.looksBack = d.looksBack || inst.Op == syntax.InstEmptyWidth
	}
	d.tables.New = func() any { return newTable(d) }
	return d, nil
}

// match reports whether text has a match. ok is false if the texts need so many states that package regexp is faster.
func (d *dfa) match(text []byte) (found, ok bool) {
	t := d.tables.Get().(*table)
	found, ok = t.match(text)
	d.tables.Put(t)
	return found, ok
}

func (t *table) match(text []byte) (found, ok bool) {
	if t.pause > 0 {
		t.pause -= len(text) + 1
		return false, false
	}
	for state := uint32(startState); ; {
		var n int
		state, n = follow(t.next, &t.alphabet.ofByte, state, text)
		symbol, size := t.alphabet.first(text[n:])
		text, t.searched = text[n+size:], t.searched+n+size
		next := t.next[state+symbol]
		if next == notBuilt {
			next = t.build(state, symbol)
		}
		if state = next; state < startState {
			return state == matched, state != notBuilt
		}
	}
}

// follow takes the transitions that lead to another state, and returns the last state and the number of bytes.
//
//go:noinline
func follow(next []uint32, symbols *[256]uint32, state uint32, text []byte) (uint32, int) {
	for i, c := range text {
		to := next[state+symbols[c]]
		if to < startState {
			return state, i
		}
		state = to
	}
	return state, len(text)
}
