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

// QuotedCommas warns of the first value with a comma and quotes around it, as Excel saves it even between tabs. Such a value is
// also a string of JSON, so another of the first values must be text without quotes.
func QuotedCommas(start, separator []byte) Warning {
	if !isOfSpreadsheet(separator) {
		return Warning{}
	}
	found := quotesWarning
	hasText := false
	end := 0
	for line := range bytes.Lines(start[:min(len(start), 16*StartBytes)]) {
		end += len(line)
		if !bytes.HasSuffix(line, []byte("\n")) && end < len(start) {
			break
		}
		_, value, _ := bytes.Cut(bytes.TrimRight(line, "\r\n"), separator)
		switch {
		case len(value) == 0 || isOneOf(value[0], `{[\`): // \N is null in TSV
		case value[0] != '"':
			hasText = hasText || !json.Valid(value)
		case found.End == 0 && bytes.HasSuffix(value, quote) && bytes.Contains(value, []byte(",")):
			found.End = end
		}
	}
	if !hasText || found.End == 0 {
		return Warning{}
	}
	return found
}
