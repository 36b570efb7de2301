package usertext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrEncoding is returned for text in UTF-16 or UTF-32 where that can't be read.
var ErrEncoding = errors.New("not UTF-8")

const (
	utf16LEMark = "\xff\xfe"
	utf16BEMark = "\xfe\xff"
	utf32LEMark = "\xff\xfe\x00\x00"
	utf32BEMark = "\x00\x00\xfe\xff"
)

// CheckEncoding returns ErrEncoding if a text begins with the byte order mark of UTF-16 or UTF-32.
func CheckEncoding(start []byte) error {
	name := encodingOf(start)
	if name == "" {
		return nil
	}
	return fmt.Errorf("the text is %s, %w; save it as UTF-8, or convert it with iconv -f %[1]s -t UTF-8", name, ErrEncoding)
}

// encodingOf returns "UTF-16" or "UTF-32" if a text begins with that byte order mark.
func encodingOf(start []byte) string {
	switch {
	case bytes.HasPrefix(start, []byte(utf32LEMark)), bytes.HasPrefix(start, []byte(utf32BEMark)):
		return "UTF-32"
	case bytes.HasPrefix(start, []byte(utf16LEMark)), bytes.HasPrefix(start, []byte(utf16BEMark)):
		return "UTF-16"
	}
	return ""
}

// Decode returns all that NewReader reads from some bytes.
func Decode(raw []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(raw))) }

// NewReader returns a reader that converts UTF-16 with a byte order mark to UTF-8, and passes other bytes on unchanged. It
// refuses UTF-32 with a mark. At bytes that are not valid UTF-16, it returns an error with their line.
//
// Unlike a transform.Reader, it reads as much at once as its caller does, and copies only the start of UTF-8.
func NewReader(from io.Reader) io.Reader { return &reader{from: from} }

type reader struct {
	from io.Reader
	// begun is set once the start has told the encoding. decoder is nil unless that is UTF-16.
	begun   bool
	decoder transform.Transformer
	// replacement is U+FFFD in the byte order of the input.
	replacement []byte
	// raw is not decoded yet, and text is not returned yet. err comes after text.
	raw, text []byte
	err       error
	// lines is the number of newlines that were decoded.
	lines int
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	for len(r.text) == 0 && r.err == nil {
		n, err := r.from.Read(p)
		if r.begun && r.decoder == nil {
			return n, err
		}
		r.raw = append(r.raw, p[:n]...)
		r.err = err
		if r.begun {
			r.decode(0)
		} else {
			r.begin()
		}
	}
	n := copy(p, r.text)
	r.text = r.text[n:]
	if len(r.text) > 0 {
		return n, nil
	}
	return n, r.err
}

// begin takes the start of the input, unless that may be a part of a mark. No mark has a newline, so no line waits.
func (r *reader) begin() {
	if r.err == nil && len(r.raw) < len(utf32LEMark) && !bytes.Contains(r.raw, []byte("\n")) {
		return
	}
	r.begun = true
	switch encodingOf(r.raw) {
	case "UTF-32":
		r.err = CheckEncoding(r.raw)
	case "UTF-16":
		r.decoder = unicode.BOMOverride(transform.Nop)
		r.replacement = []byte{0xff, 0xfd}
		if bytes.HasPrefix(r.raw, []byte(utf16LEMark)) {
			r.replacement = []byte{0xfd, 0xff}
		}
		r.decode(len(utf16LEMark))
	default:
		r.text = r.raw
		r.raw = nil
	}
}

// decode converts the whole characters of raw, which follow markSize bytes.
func (r *reader) decode(markSize int) {
	text := make([]byte, 2*len(r.raw)+utf8.UTFMax)
	// There is room for all, so the only error is an unfinished character, which stays in raw.
	size, used, _ := r.decoder.Transform(text, r.raw, errors.Is(r.err, io.EOF))
	good := r.validSize(text[:size], r.raw[markSize:])
	r.text = text[:good]
	r.raw = append(r.raw[:0], r.raw[used:]...)
	r.lines += bytes.Count(r.text, []byte("\n"))
	if good < size {
		r.err = fmt.Errorf("line %d: the text is UTF-16, but has half of a character; check that the file is complete", r.lines+1)
	}
}

// validSize returns the size of a text before the first U+FFFD that the decoder has put in the place of bad bytes.
func (r *reader) validSize(text, raw []byte) int {
	for at, c := range string(text) {
		if c == utf8.RuneError && !bytes.HasPrefix(raw, r.replacement) {
			return at
		}
		raw = raw[2*utf16.RuneLen(c):]
	}
	return len(text)
}
