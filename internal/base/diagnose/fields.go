package diagnose

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// EmptyRow returns a warning without a position if a line has only separators. A spreadsheet has such rows below its title.
func EmptyRow(line, separator []byte) Warning {
	if len(separator) == 0 || !bytes.HasPrefix(line, separator) {
		return Warning{}
	}
	for bytes.HasPrefix(line, separator) {
		line = line[len(separator):]
	}
	if len(line) > 0 && string(line) != "\r" {
		return Warning{}
	}
	return Warning{Message: "an empty row is taken for a record", Advice: Always("remove empty rows, and any title above them")}
}

// CutKey returns a warning without a position if the first separator of a line, which follows keySize bytes, is within JSON.
func CutKey(line []byte, keySize int, separator []byte) Warning {
	if keySize == 0 || !isOneOf(line[0], `{["`) || endOfJSON(line[:keySize]) > 0 {
		return Warning{}
	}
	if line[0] == '"' && IsOfCSV(separator) { // these are a spreadsheet's quotes
		return Warning{}
	}
	end := endOfJSON(line)
	rest := bytes.TrimLeft(line[end:], " \r")
	isKey := line[0] == '{' || len(rest) == 0 || bytes.HasPrefix(rest, separator) // a line of a log may begin with [1, 2] or a quote
	if end == 0 || !isKey || !json.Valid(line[:end]) {
		return Warning{}
	}
	return Warning{Message: fmt.Sprintf("the first separator %q is within JSON, and ends the key there", separator), Advice: Always(
		`put a separator after the key that no key has, such as a tab with -K '\t', or use --format jsonl`)}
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
