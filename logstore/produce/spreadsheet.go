package produce

import (
	"bytes"

	"klogfs/internal/base/usertext"
)

// SpreadsheetWarning returns a warning if the first lines in the format TSV look as a spreadsheet saves them. They are
// stored as they are, because a key or value may really look like that.
func SpreadsheetWarning(start []byte) Warning {
	quoted := func(field []byte) bool { return len(field) > 1 && field[0] == '"' && field[len(field)-1] == '"' }
	end := 0
	for line := range bytes.Lines(start) {
		end += len(line)
		key, value, _ := bytes.Cut(usertext.TrimLine(bytes.TrimSuffix(line, newline)), []byte("\t"))
		switch {
		case end == len(line) && bytes.EqualFold(key, []byte("key")) && bytes.EqualFold(value, []byte("value")):
			return Warning{End: end, Message: "a header row is taken for a record", Detail: "leave it out with tail -n +2"}
		case quoted(value) && (quoted(key) || bytes.Contains(value[1:len(value)-1], []byte(`""`))):
			return Warning{
				End: end, Message: "quotes are taken for a part of the key and the value",
				Detail: "save the file without them, or use write.jsonl", CommandDetail: "save the file without them, or use --format jsonl",
			}
		}
	}
	return Warning{}
}
