package consumer

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"

	"klogfs/internal/source"
)

// A pattern is a regular expression that members subscribe to. Go has the syntax of RE2/J, which a broker uses.
type pattern struct {
	expression string
	compiled   *regexp.Regexp
	// bytes is about how much memory the compiled form takes.
	bytes int
	// topics has the names that match, sorted.
	topics        []string
	subscriptions int
}

// The limits of a regular expression, with its counted repetitions written out. Each branch costs time for each byte of
// each topic's name.
const mostBranches, mostElements = 2000, 50_000

// mostWide limits the characters and classes beyond ASCII. One of them can take kilobytes, or milliseconds, to parse.
const mostWide = 32

func compile(expression string) (*pattern, error) {
	if countWide(expression) > mostWide {
		return nil, fmt.Errorf("the regular expression has more than %d characters or classes beyond ASCII, which no topic has", mostWide)
	}
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil, fmt.Errorf("the subscription isn't a regular expression in the syntax of RE2/J: %.300w", err)
	}
	branches, elements := measure(tree)
	if branches > mostBranches || elements > mostElements {
		return nil, fmt.Errorf("the regular expression has more than %d branches or %d elements: subscribe to topics by name",
			mostBranches, mostElements)
	}
	// The whole name must match. tree.String() would take milliseconds for each class such as \S.
	compiled, err := regexp.Compile(`^(?:` + expression + `)$`)
	if err != nil { // the expression ends within \Q, which has swallowed the parenthesis
		compiled, err = regexp.Compile(`^(?:` + expression + `\E)$`)
	}
	if err != nil {
		return nil, fmt.Errorf("compile the regular expression: %.300w", err)
	}
	const elementBytes = 128
	return &pattern{expression: expression, compiled: compiled, bytes: elementBytes * elements}, nil
}

// countWide returns about how many characters and classes beyond ASCII an expression names.
func countWide(expression string) int {
	n := strings.Count(expression, `\p`) + strings.Count(expression, `\P`) + strings.Count(expression, `\x{`)
	for _, r := range expression {
		if r > unicode.MaxASCII {
			n++
		}
	}
	return n
}

// measure returns about how many branches and instructions the program of an expression has.
func measure(tree *syntax.Regexp) (branches, elements int) {
	elements = 1 + len(tree.Rune)
	for _, sub := range tree.Sub {
		subBranches, subElements := measure(sub)
		branches += subBranches
		elements += subElements
	}
	switch tree.Op {
	case syntax.OpAlternate:
		branches += len(tree.Sub) - 1
	case syntax.OpStar, syntax.OpPlus, syntax.OpQuest:
		branches++
	case syntax.OpRepeat: // the parser limits the product of nested counts to 1000
		copies := max(tree.Min, tree.Max, 1)
		branches = copies*branches + max(tree.Max-tree.Min, 1)
		elements *= copies
	default:
	}
	return branches, elements
}

// match finds the topics, and reports whether they have changed. previous is the catalog of the last call, or nil. The
// names in it needn't be matched again.
func (p *pattern) match(catalog, previous *source.Catalog) (changed bool) {
	var topics []string
	for _, t := range catalog.Topics {
		var matches bool
		if previous != nil && previous.ByName[t.Name] != nil {
			_, matches = slices.BinarySearch(p.topics, t.Name)
		} else {
			matches = p.compiled.MatchString(t.Name)
		}
		if matches {
			topics = append(topics, t.Name)
		}
	}
	changed = !slices.Equal(topics, p.topics)
	p.topics = topics
	return changed
}
