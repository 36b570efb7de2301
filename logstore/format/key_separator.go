package format

import (
	"bytes"

	"klogfs/internal/base/diagnose"
)

// splitLine sets the key and the value of a line in the format Values or Decoded.
func (p *Parser) splitLine(s *Syntax, r *ProducerRecord) error {
	key, value, hasKey := bytes.Cut(p.line, s.Separator)
	switch {
	case len(s.Separator) == 0, !hasKey && s.Force:
		key, value = nil, p.line
	case !hasKey:
		advice := forceAdvice("for a record without a key, begin the line with the separator, and give -Z")
		return p.adviseAt(len(p.line), advice, "the separator %q is missing", s.Separator)
	case len(key) > 0 && opensJSON[key[0]] && !s.Force && diagnose.CutsKey(p.line, len(key), s.Separator):
		advice := forceAdvice(`use a separator that no key has, such as -K '\t', or --format jsonl`)
		return p.adviseAt(len(key), advice, "the first separator %q is within JSON or quotes, and would end the key there", s.Separator)
	}
	if s.EmptyIsNull && len(key) == 0 {
		key = nil
	}
	if s.EmptyIsNull && len(value) == 0 {
		value = nil
	}
	r.Key, r.Value = key, value
	if len(s.Separator) == 0 && s.Format == Values {
		return nil
	}
	return p.checkQuotes(s, key, value)
}

// opensJSON is set for the first byte of an object, an array or a string.
var opensJSON = [256]bool{'{': true, '[': true, '"': true}

// checkQuotes returns an error if a spreadsheet has quoted the text of the key, which begins the line, or of the value, which ends it.
func (p *Parser) checkQuotes(s *Syntax, key, value []byte) error {
	at := 0
	switch {
	case s.Force:
		return nil
	case diagnose.IsQuotedCell(key):
	case diagnose.IsQuotedCell(value):
		at = len(p.line) - len(value)
	default:
		return nil
	}
	return p.adviseAt(at, forceAdvice("save the file without them, or "+diagnose.CSVRecipe), "the field has the doubled quotes of a spreadsheet")
}
