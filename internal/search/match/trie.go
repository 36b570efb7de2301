package match

import (
	"bytes"
	"math/bits"
)

const (
	root = 0
	// tableSize limits the transitions that a trie stores. A search spends most of its time near the root.
	tableSize = 1 << 20
	// leaveTable marks a transition that needs more than the next lookup, such as one that finds a word.
	leaveTable = 1 << 31
)

// These symbols stand for no byte of a word.
const (
	otherByte    = iota
	needsFolding // the byte isn't ASCII, and the case is ignored
	firstByte
)

// A trie is the automaton of Aho and Corasick. A node stands for a prefix of a word. The nodes are numbered by their depth,
// so the children of a node are neighbors. Only the first nodes have a row of transitions: the others take ten bytes each.
type trie struct {
	symbols [256]uint8
	// These have an element for each node. labels has the last byte of its prefix.
	labels     []byte
	firstChild []uint32 // and one for the end of the last node's children
	suffix     []uint32 // the node of the longest proper suffix that has one
	ends       []ending
	// table has rows of 1<<shift transitions for the nodes below rows.
	table       []uint32
	shift, rows uint32
}

// An ending says which words end at a node.
type ending uint8

const (
	noWord ending = iota
	shorterWord
	wholeWord
)

// newTrie returns the trie for words that are valid UTF-8, sorted, different and not empty.
func newTrie(words []string) *trie {
	t := &trie{}
	nodes := t.measure(words)
	t.rows = min(uint32(nodes), tableSize>>t.shift)
	t.table = make([]uint32, t.rows<<t.shift)
	t.labels, t.suffix, t.ends = make([]byte, 1, nodes), make([]uint32, 1, nodes), make([]ending, 1, nodes)
	t.firstChild = make([]uint32, 0, nodes+1)
	// Each node of a level has the range of the words with its prefix.
	level, deeper := [][2]int{{0, len(words)}}, [][2]int{}
	for depth := 0; len(level) > 0; depth, level, deeper = depth+1, deeper, level[:0] {
		for _, within := range level {
			node, from := uint32(len(t.firstChild)), within[0]
			t.firstChild = append(t.firstChild, uint32(len(t.labels)))
			t.beginRow(node)
			if len(words[from]) == depth {
				from++
			}
			for to := from; from < within[1]; from = to {
				for to < within[1] && words[to][depth] == words[from][depth] {
					to++
				}
				t.addChild(node, words[from][depth], len(words[from]) == depth+1)
				deeper = append(deeper, [2]int{from, to})
			}
		}
	}
	t.firstChild = append(t.firstChild, uint32(nodes))
	return t
}

// measure chooses the symbols and the width of the rows, and returns the number of nodes.
func (t *trie) measure(words []string) (nodes int) {
	symbols, previous := uint8(firstByte), ""
	for _, word := range words {
		shared := 0
		for shared < len(previous) && previous[shared] == word[shared] {
			shared++
		}
		for _, c := range []byte(word[shared:]) {
			if t.symbols[c] == otherByte {
				t.symbols[c] = symbols
				symbols++ // UTF-8 leaves enough bytes unused
			}
		}
		nodes, previous = nodes+len(word)-shared, word
	}
	t.shift = uint32(bits.Len8(symbols - 1))
	return nodes + 1
}

// beginRow gives a node the transitions of its suffix.
func (t *trie) beginRow(node uint32) {
	if node < t.rows {
		row := t.table[node<<t.shift : (node+1)<<t.shift]
		copy(row, t.table[t.suffix[node]<<t.shift:])
		row[needsFolding] = leaveTable
	}
}

func (t *trie) addChild(parent uint32, label byte, isWord bool) {
	child, suffix := uint32(len(t.labels)), uint32(root)
	if parent != root {
		suffix = t.next(t.suffix[parent], label)
	}
	end := min(t.ends[suffix], shorterWord)
	if isWord {
		end = wholeWord
	}
	t.labels, t.suffix, t.ends = append(t.labels, label), append(t.suffix, suffix), append(t.ends, end)
	if end != noWord {
		child |= leaveTable
	}
	if parent < t.rows {
		t.table[parent<<t.shift|uint32(t.symbols[label])] = child
	}
}

// child returns the child of a node with a label, or root if the node has no such child.
func (t *trie) child(node uint32, label byte) uint32 {
	first := t.firstChild[node]
	if i := bytes.IndexByte(t.labels[first:t.firstChild[node+1]], label); i >= 0 {
		return first + uint32(i)
	}
	return root
}

// next returns the node of the longest suffix of a node's prefix and one more byte.
func (t *trie) next(node uint32, c byte) uint32 {
	for ; node >= t.rows; node = t.suffix[node] {
		if child := t.child(node, c); child != root {
			return child
		}
	}
	return t.table[node<<t.shift|uint32(t.symbols[c])] &^ leaveTable
}

// follow takes transitions while they stay in the table, and returns the last node and the number of bytes. After least
// bytes, it also stops at the root.
func (t *trie) follow(symbols *[256]uint8, node uint32, text []byte, least int) (uint32, int) {
	table, shift, rows := t.table, t.shift&31, t.rows
	if node >= rows {
		return node, 0
	}
	for i, c := range text {
		next := table[node<<shift|uint32(symbols[c])]
		if next >= rows {
			return node, i
		}
		if node = next; i >= least && node == root {
			return root, i + 1
		}
	}
	return node, len(text)
}
