package diagnose

import (
	"bytes"
	"encoding/json"
)

var quote = []byte(`"`)

var quotesWarning = Warning{Message: "quotes are taken for a part of the key and the value", Advice: Always(
	"save the file without them, or " + CSVRecipe)}

// CSVRecipe is the advice for a CSV file.
const CSVRecipe = `convert the CSV to jsonl, as "Import and export CSV" in docs/cookbook.md shows`

// Quotes returns a warning without a position if a key or value has the quotes of a spreadsheet. Each may also be a string of JSON,
// which needs no warning.
func Quotes(key, value, separator []byte) Warning {
	value = bytes.TrimSuffix(value, []byte("\r"))
	hasJSONValue := len(value) > 0 && isOneOf(value[0], "{[")
	isCSV := IsOfCSV(separator)
	inKey := bytes.HasPrefix(key, quote) && !hasJSONValue && (isCSV || bytes.HasSuffix(key, quote) || isCell(key, separator))
	inValue := isCSV && hasQuotedColumn(value, separator[0]) || bytes.HasPrefix(value, quote) && isCell(value, separator)
	if !inKey && !inValue {
		return Warning{}
	}
	return quotesWarning
}

// IsOfCSV reports whether a separator is a comma or a semicolon.
func IsOfCSV(separator []byte) bool { return len(separator) == 1 && isOneOf(separator[0], ",;") }

func isOfSpreadsheet(separator []byte) bool {
	return len(separator) == 1 && isOneOf(separator[0], ",;\t|")
}

// hasQuotedColumn reports whether the first quote of a value begins a column, and is not within JSON.
func hasQuotedColumn(value []byte, separator byte) bool {
	before, _, hasQuote := bytes.Cut(value, quote)
	if !hasQuote {
		return false
	}
	before = bytes.TrimRight(before, " ")
	return len(before) == 0 || before[len(before)-1] == separator && !bytes.ContainsAny(before, "{[")
}

// isCell reports whether a field that begins with a quote goes on in the next line, or has doubled quotes or the separator.
func isCell(field, separator []byte) bool {
	inner, isClosed := bytes.CutSuffix(field[1:], quote)
	if !isClosed {
		inner = bytes.ReplaceAll(inner, []byte(`""`), nil)
		return !bytes.Contains(inner, quote)
	}
	return isOfSpreadsheet(separator) && bytes.Contains(inner, separator) || bytes.Contains(inner, []byte(`""`)) && !json.Valid(field)
}
