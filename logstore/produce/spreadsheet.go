package produce

import (
	"bytes"

	"klogfs/internal/base/usertext"
)

// warnOfSpreadsheet warns once if the first lines of write.tsv look as a spreadsheet saves them. They are stored as they
// are, because a key or value may really look like that.
func (w *LineWriter) warnOfSpreadsheet(start []byte) {
	quoted := func(field []byte) bool { return len(field) > 1 && field[0] == '"' && field[len(field)-1] == '"' }
	number := int64(0)
	for line := range bytes.Lines(start) {
		number++
		key, value, _ := bytes.Cut(usertext.TrimLine(bytes.TrimSuffix(line, newline)), []byte("\t"))
		switch {
		case number == 1 && bytes.EqualFold(key, []byte("key")) && bytes.EqualFold(value, []byte("value")):
			w.host.Warn(number, "a header row is taken for a record", "leave it out with tail -n +2")
			return
		case quoted(value) && (quoted(key) || bytes.Contains(value[1:len(value)-1], []byte(`""`))):
			w.host.Warn(number, "quotes are taken for a part of the key and the value", "save the file without them, or use write.jsonl")
			return
		}
	}
}
