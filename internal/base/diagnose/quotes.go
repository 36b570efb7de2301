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

func isOfSpreadsheet(separator []byte) bool {
	return len(separator) == 1 && isOneOf(separator[0], ",;\t|")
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
