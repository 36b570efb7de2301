package load

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"klogfs/internal/base/lazy"
	"klogfs/logstore/format"
)

var (
	// ErrNoPartition is returned if the topic lacks Options.Partition.
	ErrNoPartition = errors.New("there is no partition")
	// ErrInterrupted is returned if the context ends before the input does.
	ErrInterrupted = errors.New("interrupted")
)

// A LineError is returned for a line that is no record, or that the topic refuses.
type LineError struct {
	// File is escaped.
	File string
	Line int64
	// Byte counts from 1 in the line. It is 0 if the cause has no position.
	Byte int
	// Reason is the text of Err, without a position.
	Reason string
	Err    error
	// inArray is set for an element of an array, whose line may have many records.
	inArray bool
}

// Error returns the place and the reason.
func (e *LineError) Error() string {
	if e.Byte > 0 {
		return fmt.Sprintf("%s: line %d, byte %d: %s", e.File, e.Line, e.Byte, e.Reason)
	}
	return fmt.Sprintf("%s: line %d: %s", e.File, e.Line, e.Reason)
}

// Unwrap returns Err.
func (e *LineError) Unwrap() error { return e.Err }

// forCommand replaces the parser's advice that is about the files of a mount.
var forCommand = strings.NewReplacer(
	"write plain lines to the file write", "for plain lines, use --format values",
	"the file write stores whole lines", "--format values stores whole lines",
	"use write.jsonl", "use --format jsonl",
)

// The parser and the encoders tell a position only in their text.
var bytePrefix = lazy.Regexp(`^byte (\d+): `)

// reasonOf returns the text of an error about a line, and the position in the line that it names, counted from 1, or 0.
func reasonOf(err error, s *format.Syntax, line []byte) (reason string, at int) {
	reason = forCommand.Replace(strings.TrimPrefix(err.Error(), format.ErrInvalidLine.Error()+": "))
	match := bytePrefix().FindStringSubmatch(reason)
	if match == nil {
		return reason, 0
	}
	at, _ = strconv.Atoi(match[1]) // it has only digits
	_, fromEncoder := err.(interface{ Unwrap() []error })
	if i := strings.Index(string(line), string(s.Separator)); i >= 0 { // an encoder sees only the value
		at += i + len(s.Separator)
	}
	if fromEncoder && s.Format == format.JSONL { // it counts within a part of the field "decoded"
		at = 0
	}
	return reason[len(match[0]):], at
}
