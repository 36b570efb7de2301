package usertext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

// The largest files that klogfs reads whole, in bytes.
const (
	// MaxSettings is for properties, passwords, certificates and keys.
	MaxSettings = 4 << 20
	// MaxList is for files with an entry for each partition.
	MaxList = 64 << 20
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// ReadFile returns the text of a file as Clean does. The file may have up to limit bytes.
func ReadFile(name string, limit int64) ([]byte, error) {
	raw, err := ReadBytes(name, limit)
	if err != nil {
		return nil, err
	}
	text, err := Clean(raw)
	if err != nil {
		return nil, &os.PathError{Op: "read", Path: name, Err: err}
	}
	return text, nil
}

// ReadBytes is like os.ReadFile, but refuses a file that has more than limit bytes.
func ReadBytes(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	var raw []byte
	if info, statErr := f.Stat(); statErr == nil && info.Size() > limit {
		err = tooLarge(limit)
	} else {
		raw, err = ReadAll(f, limit)
	}
	if _, named := errors.AsType[*os.PathError](err); err != nil && !named {
		err = &os.PathError{Op: "read", Path: name, Err: err}
	}
	return raw, err
}

// ReadAll is like io.ReadAll, but fails as soon as it has read more than limit bytes.
func ReadAll(r io.Reader, limit int64) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(raw)) > limit {
		return nil, tooLarge(limit)
	}
	return raw, err
}

func tooLarge(limit int64) error {
	return fmt.Errorf("over the limit of %d MiB for such a file; check that it is the right one", limit>>20)
}

// Clean returns a whole text as Decode does, with LF as its only line end, and without byte order marks. Lines keep their numbers.
func Clean(raw []byte) ([]byte, error) {
	text, err := Decode(raw)
	if err != nil {
		return nil, err
	}
	if at := bytes.IndexByte(text, 0); at >= 0 {
		return nil, fmt.Errorf("line %d has a zero byte, so this is not text in UTF-8; check that it is the right file", lineAt(text, at))
	}
	text = bytes.TrimPrefix(text, []byte(BOM))
	// Files that were joined have a mark in the middle.
	for _, end := range []string{"\r\n", "\r", "\n" + BOM} {
		text = bytes.ReplaceAll(text, []byte(end), []byte("\n"))
	}
	return text, nil
}

// TrimLine returns one line of a stream without a byte order mark and without the CR of CRLF.
func TrimLine(line []byte) []byte {
	if len(line) >= len(BOM) && string(line[:len(BOM)]) == BOM {
		line = line[len(BOM):]
	}
	if last := len(line) - 1; last >= 0 && line[last] == '\r' {
		line = line[:last]
	}
	return line
}

// lineAt returns the number of the line with a position.
func lineAt(text []byte, at int) int { return bytes.Count(text[:min(at, len(text))], []byte("\n")) + 1 }
