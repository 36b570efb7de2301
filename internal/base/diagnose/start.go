package diagnose

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
)

const space = " \t\r\n"

// IsIndented reports whether the first line of a text begins a JSON document, and the next lines continue it. The document may
// follow a key and a separator.
func IsIndented(text, separator []byte) bool {
	key, _, hasKey := bytes.Cut(text[:endOfLine(text)], separator)
	return beginsDocument(text) || hasKey && len(separator) > 0 && beginsDocument(text[len(key)+len(separator):])
}

// beginsDocument reports whether a text is JSON as far as it goes, and its first line ends within an object or an array.
func beginsDocument(text []byte) bool {
	first, rest, isWhole := bytes.Cut(text, []byte("\n"))
	line := bytes.Trim(first, space)
	if !isWhole || len(line) == 0 || !isOneOf(line[0], "{[") {
		return false
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	switch err := decoder.Decode(new(json.RawMessage)); {
	case err == nil:
		return decoder.InputOffset() > int64(len(first))
	case errors.Is(err, io.ErrUnexpectedEOF):
		return len(rest) > 0 || isOneOf(line[len(line)-1], "{[,")
	default: // people leave comments and commas in their JSON
		return len(line) == 1 && bytes.HasPrefix(bytes.TrimLeft(rest, space+"{["), []byte(`"`))
	}
}

// endOfLine returns the position after the first line.
func endOfLine(text []byte) int {
	if i := bytes.IndexByte(text, '\n'); i >= 0 {
		return i + 1
	}
	return len(text)
}

func isOneOf(c byte, set string) bool { return strings.IndexByte(set, c) >= 0 }
