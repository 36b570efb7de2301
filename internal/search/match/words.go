package match

import (
	"bytes"
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// leastWords is the number of plain strings from which on a wordList is usually faster than a finder.
	leastWords = 65
	// longWord is the length in bytes above which a plain string is too costly to compile as an expression.
	longWord = 4 << 10
)

// A wordList matches any number of plain strings in one pass.
type wordList struct {
	opts Options
	// trie has the words, in folded form if the case is ignored. symbols has its symbol for each byte of a text.
	trie    *trie
	symbols [256]uint8
	// beginnings includes the first bytes of all words. With its finder, a search skips text in which no word can begin.
	beginnings literals
	finder     *finder
}

// IsPlain reports whether an expression only matches its own text. Such expressions cost little, however many there are.
func IsPlain(expression string, opts Options) bool {
	// This finds invalid UTF-8, too. U+FFFD is special because it matches any invalid byte.
	special := expression == "" || strings.ContainsRune(expression, utf8.RuneError) || strings.Contains(expression, "\n")
	return !special && (opts.Fixed || regexp.QuoteMeta(expression) == expression)
}

// newWordList changes the slice that it gets.
func newWordList(words []string, opts Options) *wordList {
	if opts.IgnoreCase {
		for i, word := range words {
			words[i] = strings.Map(fold, word)
		}
	}
	slices.Sort(words)
	words = slices.Compact(words)
	w := &wordList{opts: opts, trie: newTrie(words), beginnings: beginnings(words, opts.IgnoreCase)}
	w.symbols, w.finder = w.trie.symbols, newFinder(w.beginnings)
	for c := 0; opts.IgnoreCase && c < len(w.symbols); c++ {
		if w.symbols[c] = needsFolding; c < utf8.RuneSelf {
			w.symbols[c] = w.trie.symbols[fold(rune(c))]
		}
	}
	return w
}

// Index implements Skipper. It returns the position of the last byte of the word that ends first.
func (w *wordList) Index(b []byte) int {
	const near, mostStay = 16, 1024
	for i, stay := 0, 0; ; {
		skipped := w.finder.Index(b[i:])
		if skipped < 0 {
			return -1
		}
		// Where the finder skips little, it is cheaper to stay in the trie.
		if stay = min(2*stay+near, mostStay); skipped >= near {
			stay = 0
		}
		n, found := w.walk(b[i+skipped:], stay)
		if i += skipped + n; found {
			return i - 1
		}
	}
}

// walk reads text until a word ends, or until none has begun after least bytes. It returns the number of bytes.
func (w *wordList) walk(text []byte, least int) (i int, found bool) {
	var buf [utf8.UTFMax]byte
	for node := uint32(root); ; {
		var n int
		node, n = w.trie.follow(&w.symbols, node, text[i:], least-i)
		if i += n; i == len(text) || node == root && i > least {
			return i, false
		}
		labels, size := w.first(&buf, text[i:])
		for _, c := range labels {
			node = w.trie.next(node, c)
		}
		if i += size; w.trie.ends[node] != noWord {
			return i, true
		}
	}
}

// first returns what the trie has for the first size bytes of text.
func (w *wordList) first(buf *[utf8.UTFMax]byte, text []byte) (labels []byte, size int) {
	if !w.opts.IgnoreCase {
		return text[:1], 1
	}
	r, size := utf8.DecodeRune(text)
	return utf8.AppendRune(buf[:0], fold(r)), size
}

// prefixes yields the node and the length in text of each word with which text begins.
func (w *wordList) prefixes(text []byte) iter.Seq2[uint32, int] {
	return func(yield func(uint32, int) bool) {
		var buf [utf8.UTFMax]byte
		for i, node := 0, uint32(root); i < len(text); {
			labels, size := w.first(&buf, text[i:])
			for _, c := range labels {
				if node = w.trie.child(node, c); node == root {
					return
				}
			}
			if i += size; w.trie.ends[node] == wholeWord && !yield(node, i) {
				return
			}
		}
	}
}

func endsLine(text []byte, at int) bool { return at == len(text) || text[at] == '\n' }

func (w *wordList) match(text []byte) bool {
	if !w.opts.WholeLine {
		return w.Index(text) >= 0
	}
	for line := range bytes.Lines(text) {
		for _, length := range w.prefixes(line) {
			if endsLine(line, length) {
				return true
			}
		}
	}
	return false
}

// appendSpans appends the occurrences of each word, except those that overlap the previous one of the same word.
func (w *wordList) appendSpans(spans [][2]int, text []byte) [][2]int {
	ends := map[uint32]int{}
	for start := range text {
		if w.opts.WholeLine && start > 0 && text[start-1] != '\n' {
			continue
		}
		for node, length := range w.prefixes(text[start:]) {
			if end := start + length; start >= ends[node] && (!w.opts.WholeLine || endsLine(text, end)) {
				ends[node], spans = end, append(spans, [2]int{start, end})
			}
		}
	}
	return spans
}
