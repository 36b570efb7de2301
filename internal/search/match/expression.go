package match

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"klogfs/internal/base/lazy"
)

// An expression is one regular expression or fixed string.
type expression struct {
	tree   *syntax.Regexp // simplified
	binary bool           // tree and re are for widened text
	// Most searches need neither of these. The finder is nil if the expression has no literal.
	re     func() *regexp.Regexp
	finder func() *finder
}

func compileExpression(source string, opts Options) (*expression, error) {
	quoted := source
	if opts.Fixed {
		quoted = regexp.QuoteMeta(source)
	}
	if err := checkLikeGrep(quoted); err != nil {
		return nil, err
	}
	quoted, binary := widenExpression(quoted)
	full, tree, err := parse(quoted, opts)
	if err != nil {
		return nil, explain(source, opts, err)
	}
	e := &expression{tree: tree.Simplify(), binary: binary}
	e.re = sync.OnceValue(func() *regexp.Regexp {
		re := regexp.MustCompile(full) // only parsing can fail
		re.Longest()
		return re
	})
	e.finder = sync.OnceValue(func() *finder {
		if sets, _ := e.required(); len(sets) > 0 {
			return newFinder(sets[0])
		}
		return nil
	})
	return e, nil
}

// parse returns an expression for package regexp that includes the options, and its tree.
func parse(source string, opts Options) (full string, tree *syntax.Regexp, err error) {
	flags, prefix := syntax.Perl&^syntax.OneLine, "(?m)"
	if opts.IgnoreCase {
		flags, prefix = flags|syntax.FoldCase, "(?mi)"
	}
	// Parse without the prefix first, so that errors quote only what the user wrote.
	if _, err := syntax.Parse(source, flags); err != nil {
		return "", nil, err
	}
	if err := checkLikeGrep(source); err != nil {
		return "", nil, err
	}
	if opts.WholeLine {
		opts.WholeLine = false
		return parse("^(?:"+source+")$", opts)
	}
	tree, err = syntax.Parse(prefix+source, syntax.Perl)
	return prefix + source, tree, err
}

// Size returns about how long a regular expression is if its repetitions are written out. Its memory grows with that.
func Size(source string) int {
	tree, err := syntax.Parse(source, syntax.Perl)
	if err != nil {
		return len(source) // Compile has the error
	}
	return max(len(source), writtenOut(tree))
}

func writtenOut(re *syntax.Regexp) (size int) {
	if re.Op == syntax.OpLiteral {
		return len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += writtenOut(sub)
	}
	return max(size, 1) * max(re.Min, re.Max, 1)
}

// required is like that of an analyzer.
func (e *expression) required() (sets []literals, exact bool) {
	if e.binary {
		return analyzer(byteClass).required(e.tree)
	}
	return analyzer(runeClass).required(e.tree)
}

// tokens finds the quoted texts, character classes and escapes of an expression, and repetitions without a minimum.
var tokens = lazy.Regexp(`(?s)\\Q.*?(?:\\E|$)|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]|\\.|\{,\d+\}`)

// checkLikeGrep refuses the operators of grep that package regexp takes as plain text. They would find nothing.
func checkLikeGrep(source string) error {
	for _, token := range tokens().FindAllString(source, -1) {
		switch {
		case token == `\<` || token == `\>`:
			return fmt.Errorf(`%s is not supported: write \b for the edge of a word, or %s for the character`, token, token[1:])
		case token[0] == '{':
			return fmt.Errorf(`%s is not supported: write {0%s for a repetition, or \%[1]s for the text`, token, token[1:])
		}
	}
	return nil
}

var lookaround = lazy.Regexp(`^\(\?<?[=!]`)

func explain(source string, opts Options, err error) error {
	var bad *syntax.Error
	if opts.Fixed || !errors.As(err, &bad) {
		return fmt.Errorf("search for %#q: %w", source, err)
	}
	reason := bad.Code.String()
	if lookaround().MatchString(bad.Expr) {
		reason = "lookahead and lookbehind are not supported"
	} else if bad.Expr != "" && bad.Expr != source && strings.Contains(source, bad.Expr) {
		reason += fmt.Sprintf(" at %#q", bad.Expr)
	}
	return fmt.Errorf("invalid regular expression %#q: %s; use -F to search for a fixed string", source, reason)
}

// crossesLines reports whether re can match a line break, or tells the ends of the text from the ends of a line.
func crossesLines(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpAnyChar, syntax.OpBeginText, syntax.OpEndText:
		return true
	case syntax.OpLiteral:
		return slices.Contains(re.Rune, '\n')
	case syntax.OpCharClass:
		for bounds := range slices.Chunk(re.Rune, 2) {
			if bounds[0] <= '\n' && '\n' <= bounds[1] {
				return true
			}
		}
		return false
	default:
		return slices.ContainsFunc(re.Sub, crossesLines)
	}
}

// mayMatch reports whether text has the rarest literal of the expression.
func (e *expression) mayMatch(text []byte) bool {
	f := e.finder()
	return f == nil || f.Index(text) >= 0
}

// match runs package regexp.
func (e *expression) match(text []byte) bool {
	if !e.mayMatch(text) {
		return false
	}
	if e.binary {
		text = widen(text)
	}
	return e.re().Match(text)
}

func (e *expression) appendSpans(spans [][2]int, text []byte) [][2]int {
	if !e.mayMatch(text) {
		return spans
	}
	length := func(b []byte) int { return len(b) }
	if e.binary {
		text, length = widen(text), utf8.RuneCount
	}
	done, at := 0, 0 // the same position in text and in the original
	for _, span := range e.re().FindAllIndex(text, -1) {
		start := at + length(text[done:span[0]])
		if done, at = span[1], start+length(text[span[0]:span[1]]); start < at {
			spans = append(spans, [2]int{start, at})
		}
	}
	return spans
}
