package match

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"klogfs/internal/base/lazy"
)

// An expression is one regular expression or fixed string.
type expression struct {
	re      *regexp.Regexp
	binary  bool    // re is for widened text
	finder  *finder // nil if the expression has no literal
	exact   bool    // each occurrence of a literal is a match
	oneLine bool    // each line can be matched separately
}

// compileExpression also returns the literals of which a match must contain one.
func compileExpression(source string, opts Options) (*expression, literals, error) {
	quoted := source
	if opts.Fixed {
		quoted = regexp.QuoteMeta(source)
	}
	if err := checkLikeGrep(quoted); err != nil {
		return nil, nil, err
	}
	quoted, binary := widenExpression(quoted)
	re, tree, err := parse(quoted, opts)
	if err != nil {
		return nil, nil, explain(source, opts, err)
	}
	a := analyzer(runeClass)
	if binary {
		a = byteClass
	}
	f := a.analyze(tree.Simplify())
	return &expression{re: re, binary: binary, finder: newFinder(f.inner), exact: f.exact, oneLine: !crossesLines(tree)}, f.inner, nil
}

func parse(source string, opts Options) (*regexp.Regexp, *syntax.Regexp, error) {
	flags, prefix := syntax.Perl&^syntax.OneLine, "(?m)"
	if opts.IgnoreCase {
		flags, prefix = flags|syntax.FoldCase, "(?mi)"
	}
	// Parse without the prefix first, so that errors quote only what the user wrote.
	tree, err := syntax.Parse(source, flags)
	if err != nil {
		return nil, nil, err
	}
	if err := checkLikeGrep(source); err != nil {
		return nil, nil, err
	}
	if opts.WholeLine {
		opts.WholeLine = false
		return parse("^(?:"+source+")$", opts)
	}
	re, err := regexp.Compile(prefix + source)
	if err != nil {
		return nil, nil, err
	}
	re.Longest()
	return re, tree, nil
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

func (e *expression) match(text []byte) bool {
	if e.finder == nil {
		return e.run(text)
	}
	for {
		i := e.finder.index(text)
		if i < 0 || e.exact {
			return i >= 0
		}
		if !e.oneLine {
			return e.run(text)
		}
		// Run the regular expression only on the line that has the literal.
		start := bytes.LastIndexByte(text[:i], '\n') + 1
		length := bytes.IndexByte(text[i:], '\n')
		if length < 0 {
			return e.run(text[start:])
		}
		if e.run(text[start : i+length]) {
			return true
		}
		text = text[i+length+1:]
	}
}

// run runs the regular expression.
func (e *expression) run(text []byte) bool {
	if e.binary {
		text = widen(text)
	}
	return e.re.Match(text)
}

func (e *expression) appendSpans(spans [][2]int, text []byte) [][2]int {
	if !e.match(text) {
		return spans
	}
	length := func(b []byte) int { return len(b) }
	if e.binary {
		text, length = widen(text), utf8.RuneCount
	}
	done, at := 0, 0 // the same position in text and in the original
	for _, span := range e.re.FindAllIndex(text, -1) {
		start := at + length(text[done:span[0]])
		if done, at = span[1], start+length(text[span[0]:span[1]]); start < at {
			spans = append(spans, [2]int{start, at})
		}
	}
	return spans
}
