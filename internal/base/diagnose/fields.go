package diagnose

import (
	"bytes"
	"encoding/json"
)

// CSVRecipe is the advice for a CSV file.
const CSVRecipe = `convert the CSV to jsonl, as "Import and export CSV" in docs/cookbook.md shows`

// CutsKey reports whether the first separator of a line, which follows keySize bytes, is within JSON. The line begins with an object,
// an array or a string.
func CutsKey(line []byte, keySize int, separator []byte) bool {
	if endOfJSON(line[:keySize]) > 0 {
		return false
	}
	end := endOfJSON(line)
	rest := bytes.TrimLeft(line[end:], " \r")
	isKey := line[0] == '{' || len(rest) == 0 || bytes.HasPrefix(rest, separator) // a line of a log may begin with [1, 2] or a quote
	return end > 0 && isKey && json.Valid(line[:end])
}

// IsQuotedCell reports whether a field has quotes around it, and doubled ones within, as a spreadsheet saves text with quotes. Without
// doubled ones, the field may as well be a string of JSON.
func IsQuotedCell(field []byte) bool {
	return len(field) > 0 && field[0] == '"' && hasDoubledQuotes(field)
}

func hasDoubledQuotes(field []byte) bool {
	field = bytes.TrimSuffix(field, []byte("\r"))
	inner, isClosed := bytes.CutSuffix(field[1:], []byte(`"`))
	pairs := bytes.Count(inner, []byte(`""`))
	return isClosed && pairs > 0 && bytes.Count(inner, []byte(`"`)) == 2*pairs
}

// endOfJSON returns the position after the object, array or string that a text begins with, or 0. It only matches brackets and quotes.
func endOfJSON(text []byte) int {
	depth := 0
	inString := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case inString && c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
		if depth == 0 && !inString {
			return i + 1
		}
	}
	return 0
}
