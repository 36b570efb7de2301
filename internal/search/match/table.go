package match

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"
)

// A transition leads to one of these results, or to a state. A state is the index of its row in the table.
const (
	notBuilt = iota
	matched
	notMatched
	startState
)

// A table has the states of a dfa that one goroutine has built.
//
// The key of a state describes it: a byte for the kind of the last character, and the instructions that wait for the next
// one. Each state also stands for the start of the program, because a match can begin anywhere.
type table struct {
	*dfa
	// next has a row for each state, with a transition for each symbol.
	next   []uint32
	keys   []string
	states map[string]uint32
	// size is about how many bytes the states take. searched is how many bytes of text they have served.
	size, searched int
	// pause is how many bytes of text are left to package regexp.
	pause int

	// These are only used within a call of build.
	visited        []bool
	queue, waiting []uint32
	key            []byte
}

// atStart is the kind of the last character at the start of a text. The other kinds are named by an example.
const atStart = 0

func newTable(d *dfa) *table {
	t := &table{dfa: d, states: map[string]uint32{}, visited: make([]bool, len(d.prog.Inst))}
	t.reset()
	return t
}

func (t *table) reset() {
	clear(t.states)
	clear(t.keys)
	t.next, t.keys, t.size, t.searched = append(t.next[:0], make([]uint32, startState)...), t.keys[:0], 0, 0
	t.state([]byte{atStart})
}

// state returns the state with a key, and adds it if it is new.
func (t *table) state(key []byte) uint32 {
	const overhead = 64
	state, ok := t.states[string(key)]
	if !ok {
		width, kept := len(t.alphabet.examples), string(key)
		state = uint32(len(t.next))
		t.states[kept], t.keys = state, append(t.keys, kept)
		t.next = append(t.next, make([]uint32, width)...)
		t.size += 4*width + len(key) + overhead
	}
	return state
}

// build returns a new transition. If the table is full, it is emptied. If it was of little use, build returns notBuilt.
func (t *table) build(from, symbol uint32) uint32 {
	// A state costs about as much as package regexp needs for some bytes. The pause keeps the share of failed tries small.
	const leastBytesPerState, pausePerState = 8, 256
	r, to := t.alphabet.examples[symbol], uint32(notMatched)
	switch {
	case t.step(t.keys[int(from-startState)/len(t.alphabet.examples)], r):
		to = matched
	case symbol == endOfText:
	case t.size < t.memory:
		to = t.state(t.nextKey(r))
	case t.searched*t.expressions < leastBytesPerState*len(t.keys):
		t.pause = pausePerState * len(t.keys)
		t.reset()
		return notBuilt
	default:
		t.reset()
		return t.state(t.nextKey(r))
	}
	t.next[from+symbol] = to
	return to
}

// step sets waiting to the instructions that follow a state and a rune. It reports whether a match ends before the rune.
func (t *table) step(key string, r rune) (found bool) {
	last := rune(key[0])
	if last == atStart {
		last = -1
	}
	holds := syntax.EmptyOpContext(last, r)
	t.queue, t.waiting = t.queue[:0], t.waiting[:0]
	t.visit(uint32(t.prog.Start))
	for i := 1; i < len(key); i += 4 {
		t.visit(binary.LittleEndian.Uint32([]byte(key[i : i+4])))
	}
	for i := 0; i < len(t.queue) && !found; i++ {
		switch inst := &t.prog.Inst[t.queue[i]]; inst.Op {
		case syntax.InstMatch:
			found = true
		case syntax.InstAlt, syntax.InstAltMatch:
			t.visit(inst.Out)
			t.visit(inst.Arg)
		case syntax.InstCapture, syntax.InstNop:
			t.visit(inst.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(inst.Arg)&^holds == 0 {
				t.visit(inst.Out)
			}
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if inst.MatchRune(r) {
				t.waiting = append(t.waiting, inst.Out)
			}
		case syntax.InstFail:
		}
	}
	for _, pc := range t.queue {
		t.visited[pc] = false
	}
	return found
}

func (t *table) visit(pc uint32) {
	if !t.visited[pc] {
		t.visited[pc], t.queue = true, append(t.queue, pc)
	}
}

// nextKey returns the key of the state that step has reached with a rune. It is valid until the next call.
func (t *table) nextKey(r rune) []byte {
	kind := byte(' ')
	switch {
	case !t.looksBack:
		kind = atStart
	case r == '\n':
		kind = '\n'
	case syntax.IsWordChar(r):
		kind = 'a'
	}
	t.key = append(t.key[:0], kind)
	slices.Sort(t.waiting)
	for _, pc := range slices.Compact(t.waiting) {
		t.key = binary.LittleEndian.AppendUint32(t.key, pc)
	}
	return t.key
}
