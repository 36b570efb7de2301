package format

import (
	"unicode/utf8"

	"klogfs/internal/base/diagnose"
)

// rpk prints the escape \ufffd for each byte that isn't UTF-8, and the character U+FFFD itself without an escape. Other programs, such
// as Python, escape all characters outside of ASCII, so their \ufffd may be that character.

// escapes tells which kinds of \uXXXX a line has.
type escapes struct {
	// replacementEnd is the position after the first \ufffd, or 0.
	replacementEnd int
	// hasText is set for a character that rpk doesn't escape.
	hasText bool
}

// note takes the character of an escape that ends at a position.
func (e *escapes) note(r rune, end int) {
	switch {
	case r < utf8.RuneSelf, r == '\u2028', r == '\u2029':
	case r != utf8.RuneError:
		e.hasText = true
	case e.replacementEnd == 0:
		e.replacementEnd = end
	}
}

// hasLostBytes reports whether rpk has printed a line that has \ufffd.
func (p *Parser) hasLostBytes() bool { return !p.escapes.hasText && rpkRecord().Match(p.line) }

func (p *Parser) refuseLostBytes() error {
	const remedy = "export the records with klogfs cat --format jsonl or kcat -J; to store them as they are, "
	advice := diagnose.Advice{Mount: remedy + "pipe them through jq -c ., or use klogfs produce --force", Command: remedy + "add --force"}
	at := p.escapes.replacementEnd - len(`\ufffd`)
	return p.adviseAt(at, advice, `rpk has printed \ufffd for binary data that isn't UTF-8, so those bytes are lost`)
}
