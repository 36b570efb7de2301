package where

import (
	"encoding/json"
	"strings"
	"unsafe"
)

// madeTexts has the strings of a record that a decoder has made of numbers and times, and the exact results of arithmetic on them.
//
// gojq accepts only JSON's types. So made texts are ordinary strings and json.Numbers, and the address of their bytes
// identifies them. The address stays the same in variables, arrays and functions. Texts that are built from them are ordinary.
type madeTexts struct {
	lengths map[*byte]int
}

// add returns a copy of a text, which is known from now on.
func (m *madeTexts) add(text []byte) string {
	var own strings.Builder // a conversion would share the address of texts with one byte
	own.Write(text)
	if m.lengths == nil {
		m.lengths = map[*byte]int{}
	}
	m.lengths[unsafe.StringData(own.String())] = len(text)
	return own.String()
}

func (m *madeTexts) isEmpty() bool { return len(m.lengths) == 0 }

func (m *madeTexts) reset() {
	const mostKept = 64 // the time to clear a map depends on the most that it has held
	switch {
	case len(m.lengths) > mostKept:
		m.lengths = nil
	case len(m.lengths) > 0:
		clear(m.lengths)
	}
}

// A kind says what a value stands for.
type kind uint8

const (
	ordinary kind = iota
	decimal
	// instant is a date or a timestamp.
	instant
	timeOfDay
	duration
)

// kindOf returns what a value stands for. A made text shows that by its form.
func (m *madeTexts) kindOf(v any) kind {
	text, _ := textOf(v)
	switch {
	case text == "" || m.lengths[unsafe.StringData(text)] != len(text):
		return ordinary
	case len(text) > 7 && text[4] == '-' && text[7] == '-':
		return instant
	case len(text) > 2 && text[2] == ':':
		return timeOfDay
	case text[len(text)-1] == 's' || text[0] == 'P':
		return duration
	case isNumberText(text):
		return decimal
	}
	return instant // in a form of its producer
}

// textOf returns the text of a string or a json.Number.
func textOf(v any) (string, bool) {
	if number, ok := v.(json.Number); ok {
		return string(number), true
	}
	text, ok := v.(string)
	return text, ok
}

func isString(v any) bool {
	_, ok := v.(string)
	return ok
}
