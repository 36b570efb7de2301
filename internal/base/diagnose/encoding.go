package diagnose

import (
	"bytes"
	"encoding/binary"
	"slices"
	"unicode/utf8"
)

const windows1252Advice = "if it is Windows-1252, as Excel saves it, convert it with iconv -f WINDOWS-1252 -t UTF-8"

// Encoding returns a warning for the first line of a text that isn't UTF-8, unless it looks like binary data. The separator may be
// any bytes. To be fast, it decides by what follows the first byte that isn't ASCII.
func Encoding(lines, separator []byte) Warning {
	first := skipASCII(lines)
	from := bytes.LastIndexByte(lines[:first], '\n') + 1
	end := from
	for line := range bytes.Lines(lines[from:]) {
		if first == len(lines) || end > first+8*StartBytes {
			break
		}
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

// skipASCII returns the position of the first byte that isn't ASCII, or the length.
func skipASCII(text []byte) int {
	word := binary.LittleEndian.Uint64
	rest := text
	for len(rest) >= 64 {
		all := word(rest) | word(rest[8:]) | word(rest[16:]) | word(rest[24:]) | word(rest[32:]) | word(rest[40:]) | word(rest[48:]) | word(rest[56:])
		if all&0x8080808080808080 != 0 {
			break
		}
		rest = rest[64:]
	}
	for len(rest) > 0 && rest[0] < utf8.RuneSelf {
		rest = rest[1:]
	}
	return len(text) - len(rest)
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

// Replaced returns a warning without a position if a key or value is binary data with U+FFFD in it. Programs such as jq put that
// character in the place of bytes that aren't UTF-8.
func Replaced(data []byte) Warning {
	if !bytes.Contains(data, []byte("\ufffd")) || !hasControls(data) || !utf8.Valid(data) {
		return Warning{}
	}
	return Warning{Message: "binary data has the character U+FFFD, so a program such as rpk or jq has probably lost bytes of it", Advice: Always(
		"export the records with klogfs cat --format jsonl, which has binary data in base64")}
}
