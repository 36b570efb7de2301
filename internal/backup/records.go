package backup

import (
	"bytes"
	"slices"

	"klogfs/batch"
)

// IsSameRecord reports whether two records differ only in their offsets. Null and empty differ.
func IsSameRecord(a, b *batch.Record) bool {
	return a.Timestamp == b.Timestamp && isSameField(a.Key, b.Key) && isSameField(a.Value, b.Value) &&
		slices.EqualFunc(a.AppendHeaders(nil), b.AppendHeaders(nil), isSameHeader)
}

func isSameHeader(a, b batch.RecordHeader) bool {
	return bytes.Equal(a.Key, b.Key) && isSameField(a.Value, b.Value)
}

func isSameField(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
