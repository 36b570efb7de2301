package load

import (
	"bytes"
	"errors"
	"slices"

	"klogfs/logstore/format"
)

// arrayState says what came last in an array that lists records.
type arrayState int

const (
	noArray arrayState = iota
	afterBracket
	afterElement
	afterComma
)

func (d *documents) openArray() {
	d.array, d.arrayLine = afterBracket, d.line
	d.advance(1)
}

// takePunctuation takes a bracket or a comma of an array that lists records, and reports whether one was next.
func (d *documents) takePunctuation() (bool, *fault) {
	switch c := d.text[0]; {
	case d.array == noArray && c == '[' && d.f.e.opts.Syntax.Format == format.JSONL:
		d.openArray()
		return true, nil
	case d.array == noArray:
		return false, nil
	case c == ']' && d.array != afterComma:
		d.array = noArray
	case c == ',' && d.array == afterElement:
		d.array = afterComma
	case d.array == afterElement:
		return false, &fault{0, "expected a comma or the end of the array"}
	case c == ']', c == ',':
		return false, &fault{0, "expected a record; remove the extra comma"}
	default:
		return false, nil
	}
	d.advance(1)
	return true, nil
}

// checkEnd returns an error if the input has ended within an array.
func (d *documents) checkEnd() *LineError {
	if !d.final || d.array == noArray {
		return nil
	}
	bad := d.invalid(d.arrayLine, 0, "the input ends within the array that begins here")
	d.array = noArray
	return bad
}

// listsRecords reports whether the array that the text begins with lists records in the format Decoded. Otherwise it is one
// value, or it is too early to tell. size is 0 unless the array is complete, and waits is set if it may still become so.
//
// An array that the schema takes is one value, because decoded.jsonl has such lines. If the schema takes neither the array
// nor its first element, the result only chooses which of them is blamed.
func (d *documents) listsRecords(size int, waits bool) bool {
	if size > 0 && d.accepts(d.text[:size]) {
		return false
	}
	first := firstElement(d.text)
	if first == nil {
		return !waits && !d.accepts([]byte("[]"))
	}
	isRecord := d.check(first) == nil && string(first) != "null" // any topic takes a tombstone
	if waits {                                                   // a long list needn't be read whole if the schema takes no arrays
		return isRecord && !d.accepts([]byte("[]")) && !d.accepts(slices.Concat([]byte("["), first, []byte("]")))
	}
	return isRecord || !d.accepts([]byte("[]"))
}

// firstElement returns the first element of an array, or nil if the text doesn't have a whole one.
func firstElement(array []byte) []byte {
	text := bytes.TrimLeft(array[1:], space)
	if size, _ := new(scanner).scan(text, false); size > 0 { // the caller finds a fault again
		return text[:size]
	}
	return nil
}

// check returns the error for a document as a value.
func (d *documents) check(text []byte) error {
	return new(format.Parser).ParseAs(&d.f.e.opts.Syntax, appendLine(nil, text), new(format.ProducerRecord))
}

// accepts is also true without a schema. Then the value gets that error when it is encoded.
func (d *documents) accepts(text []byte) bool {
	err := d.check(text)
	return err == nil || errors.Is(err, format.ErrNoSchema)
}
