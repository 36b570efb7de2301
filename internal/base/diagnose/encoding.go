package diagnose

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

const windows1252Advice = "if it is Windows-1252, as Excel saves it, convert it with iconv -f WINDOWS-1252 -t UTF-8"

// Encoding returns a warning for the first line of a text that isn't UTF-8, unless it looks like binary data. The separator may be
// any bytes.
func Encoding(lines, separator []byte) Warning {
	if utf8.Valid(lines) {
		return Warning{}
	}
	end := 0
	for line := range bytes.Lines(lines) {
		end += len(line)
		key, value, _ := bytes.Cut(line, separator)
		if utf8.Valid(key) && utf8.Valid(value) {
			continue
		}
		if isBinary(lines[end-len(line):], separator) {
			break
		}
		return Warning{end, "the text is not UTF-8, but is stored as it is", Always(windows1252Advice)}
	}
	return Warning{}
}

// isBinary reports whether the first lines have control characters, or nothing that all encodings of text have in common.
func isBinary(lines, separator []byte) bool {
	sample := bytes.ReplaceAll(lines[:min(len(lines), StartBytes)], separator, nil)
	return hasControls(sample) || !slices.ContainsFunc(sample, isPrintable)
}

// hasControls reports whether there are control characters that no text has.
func hasControls(text []byte) bool {
	const escape = 0x1b // begins a color
	return slices.ContainsFunc(text, func(c byte) bool { return c < ' ' && (c < '\t' || c > '\r') && c != escape })
}

func isPrintable(c byte) bool { return c >= ' ' && c <= '~' }
