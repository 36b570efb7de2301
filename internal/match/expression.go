package match

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"unicode/utf8"
)

// An expression is one regular expression or fixed string.
type expression struct {
	re      *regexp.Regexp // nil for a fixed string that is not UTF-8
	length  int            // of that string
	finder  *finder        // nil if the expression has no literal
	exact   bool           // each occurrence of a literal is a match
	oneLine bool           // each line can be matched separately
}

// compileExpression also returns the literals of which a match must contain one.
func compileExpression(source string, opts Options) (*expression, literals, error) {
	if opts.Fixed && !utf8.ValidString(source) {
		required := literals{byteLiteral(source, opts.IgnoreCase)}
		return &expression{length: len(source), finder: newFinder(required), exact: true}, required, nil
	}
	re, tree, err := parse(source, opts)
	if err != nil {
		return nil, nil, explain(source, opts, err)
	}
	f := analyze(tree.Simplify())
	return &expression{re: re, finder: newFinder(f.inner), exact: f.exact, oneLine: !crossesLines(tree)}, f.inner, nil
}

func parse(source string, opts Options) (*regexp.Regexp, *syntax.Regexp, error) {
	if opts.Fixed {
		source = regexp.QuoteMeta(source)
	}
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
	re, err := regexp.Compile(prefix + source)
	if err != nil {
		return nil, nil, err
	}
	re.Longest()
	return re, tree, nil
}

// tokens finds the quoted texts, character classes and escapes of an expression, and repetitions without a minimum.
var tokens = regexp.MustCompile(`(?s)\\Q.*?(?:\\E|$)|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]|\\.|\{,\d+\}`)

// checkLikeGrep refuses the operators of grep that package regexp takes as plain text. They would find nothing.
func checkLikeGrep(source string) error {
	for _, token := range tokens.FindAllString(source, -1) {
		switch {
		case token == `\<` || token == `\>`:
			return fmt.Errorf(`%s is not supported: write \b for the edge of a word, or %s for the character`, token, token[1:])
		case token[0] == '{':
			return fmt.Errorf(`%s is not supported: write {0%s for a repetition, or \%[1]s for the text`, token, token[1:])
		}
	}
	return nil
}

func explain(source string, opts Options, err error) error {
	var bad *syntax.Error
	if opts.Fixed || !errors.As(err, &bad) {
		return fmt.Errorf("search for %#q: %w", source, err)
	}
	reason := bad.Code.String()
	if bad.Expr != "" && bad.Expr != source {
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
		return e.re.Match(text)
	}
	for {
		i := e.finder.index(text)
		if i < 0 || e.exact {
			return i >= 0
		}
		if !e.oneLine {
			return e.re.Match(text)
		}
		// Run the regular expression only on the line that has the literal.
		start := bytes.LastIndexByte(text[:i], '\n') + 1
		length := bytes.IndexByte(text[i:], '\n')
		if length < 0 {
			return e.re.Match(text[start:])
		}
		if e.re.Match(text[start : i+length]) {
			return true
		}
		text = text[i+length+1:]
	}
}

func (e *expression) appendSpans(spans [][2]int, text []byte) [][2]int {
	if e.re == nil {
		for end := 0; ; {
			i := e.finder.index(text[end:])
			if i < 0 {
				return spans
			}
			end += i + e.length
			spans = append(spans, [2]int{end - e.length, end})
		}
	}
	if !e.match(text) {
		return spans
	}
	for _, span := range e.re.FindAllIndex(text, -1) {
		if span[0] < span[1] {
			spans = append(spans, [2]int(span))
		}
	}
	return spans
}
