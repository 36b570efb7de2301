package serde

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// Window is the kind of window that Kafka Streams has put after a key. As JSON, such a key is an object with the fields
// "key" and "start", and one more for some kinds.
type Window string

// The kinds.
const (
	// TimeWindow has the start. Only the application knows the size.
	TimeWindow Window = "time"
	// SessionWindow has the end, and then the start.
	SessionWindow Window = "session"
	// StoreWindow is in the changelog of a window store. It has the start and a sequence number.
	StoreWindow Window = "store"
)

const timeSize, sequenceSize = 8, 4

// windowFields has the names of the fields after the key, in the order of their bytes.
var windowFields = map[Window][]string{TimeWindow: {"start"}, SessionWindow: {"end", "start"}, StoreWindow: {"start", "sequence"}}

// Cut returns the parts of a windowed key. It returns false if the key is too short, or has no time where one should be.
func (k Window) Cut(data []byte) (key, window []byte, ok bool) {
	size := timeSize
	switch k {
	case SessionWindow:
		size += timeSize
	case StoreWindow:
		size += sequenceSize
	case TimeWindow:
	default:
		return nil, nil, false
	}
	if len(data) < size {
		return nil, nil, false
	}
	key, window = data[:len(data)-size], data[len(data)-size:]
	return key, window, isTime(window) && (k != SessionWindow || isTime(window[timeSize:]))
}

// lastMilli is the last time that RFC 3339 has. Text is far above it.
const lastMilli = 253402300799999

func isTime(b []byte) bool { return binary.BigEndian.Uint64(b) <= lastMilli }

// Decode writes the fields of a window, each after a comma.
func (k Window) Decode(w *schema.Writer, window []byte) {
	writeTime := func(name string, b []byte) {
		ms := int64(binary.BigEndian.Uint64(b))
		w.Raw(name)
		w.BeginDateTime(ms / 1e3)
		w.Fraction(ms%1e3, 3)
		w.Raw(`Z"`)
	}
	if k == SessionWindow {
		writeTime(`,"start":`, window[timeSize:])
		writeTime(`,"end":`, window)
		return
	}
	if writeTime(`,"start":`, window); k == StoreWindow {
		w.Raw(`,"sequence":`)
		Int.Decode(w, window[timeSize:])
	}
}

// Encode appends a windowed key. encodeKey appends the key inside of it.
func (k Window) Encode(dst []byte, v *value.Value, encodeKey func([]byte, *value.Value) ([]byte, error)) (_ []byte, err error) {
	if windowFields[k] == nil {
		return dst, fmt.Errorf("the window %.40q is not one of time, session, store", k)
	}
	names := append([]string{"key"}, windowFields[k]...)
	if len(v.Children) != len(names) || slices.ContainsFunc(names, func(name string) bool { return v.Member(name) == nil }) {
		return dst, fmt.Errorf("expected an object with only the fields %q", names)
	}
	for _, name := range names {
		switch field := v.Member(name); name {
		case "key":
			dst, err = encodeKey(dst, field)
		case "sequence":
			dst, err = Int.Encode(dst, field)
		default:
			dst, err = encodeTime(dst, field)
		}
		if err != nil {
			return dst, value.InMember(name, err)
		}
	}
	return dst, nil
}

func encodeTime(dst []byte, v *value.Value) ([]byte, error) {
	if v.Kind == value.Number {
		ms, err := v.Int(0, lastMilli)
		return binary.BigEndian.AppendUint64(dst, uint64(ms)), err
	}
	t, err := v.Timestamp()
	if err == nil && (t.Nanosecond()%int(time.Millisecond) != 0 || t.UnixMilli() < 0 || t.UnixMilli() > lastMilli) {
		err = v.Expected("a time from 1970 to 9999 in whole milliseconds")
	}
	return binary.BigEndian.AppendUint64(dst, uint64(t.UnixMilli())), err
}
