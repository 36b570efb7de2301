// Package shifts remembers what has moved the records of a log to other positions in its views: a lost end, a compaction,
// or other schemas. The log alone can't tell, and the inode numbers of views depend on it.
//
// A File has the History of one log, and a Mark at the end of what the views have shown. The next mount compares the log
// with that mark. Sources find out what has happened; this package only keeps it.
//
// A partition gets the file view-history when a program first asks for the inode number of a view. For a log that klogfs only
// reads, it is in --cache-dir. It has two lines of JSON: the mark, padded to 320 bytes and overwritten in place, and the
// history. If the file is malformed, all views of the partition get new numbers.
package shifts

import (
	"slices"

	"klogfs/internal/base/fingerprint"
)

// History is what has happened to a log. Its slices are replaced, never changed.
type History struct {
	// Topic is the ID of the topic. The history of another one is ignored.
	Topic string `json:"topic,omitzero"`
	// Losses has the ends that the log has lost, and Removals the places where the cleaner has removed records.
	Losses   List `json:"losses,omitzero"`
	Removals List `json:"removals,omitzero"`
	// Cleaned has the segments that were cleaned before the history began.
	Cleaned []Segment `json:"cleaned,omitzero"`
	// Segments has the sealed segments at the last look, if the log was ever cleaned.
	Segments []Segment `json:"segments,omitzero"`
	// Schemas has the answers with which text was decoded, and SchemaChanges counts how often they have changed.
	Schemas       string `json:"schemas,omitzero"`
	SchemaChanges int64  `json:"schemaChanges,omitzero"`
}

// Segment describes a sealed segment.
type Segment struct {
	Base int64 `json:"base"`
	Next int64 `json:"next"`
	Size int64 `json:"size"`
	// Clean is set if the cleaner has been there, so that offsets may have no record.
	Clean bool `json:"clean,omitzero"`
}

// Mark is the end of what the views of a log have shown.
type Mark struct {
	// End is the offset after the last batch. Epoch and CRC are from its header; Epoch is −1 if that is unknown.
	End   int64  `json:"end"`
	Epoch int32  `json:"epoch"`
	CRC   uint32 `json:"crc,omitzero"`
	// Boot is set while views show records that aren't synced. Neither are the later marks, so after another boot, End
	// may be too low.
	Boot uint64 `json:"boot,omitzero"`
	// Aborted is for a cluster: the offset after the last aborted batch that a reader has met.
	Aborted int64 `json:"aborted,omitzero"`
	// Count is for a cluster, whose segments can't be seen.
	Count Count `json:"count,omitzero"`
}

// Count is how many records a log has from the offset First up to Next.
type Count struct {
	First   int64 `json:"first"`
	Next    int64 `json:"next"`
	Records int64 `json:"records"`
	// Removed is how many offsets had no record when the count was last found to have fallen. So it doesn't change with
	// each new transaction marker.
	Removed int64 `json:"removed"`
	// Whole is set once the records were counted up to the end of the log.
	Whole bool `json:"whole,omitzero"`
}

// Shift is a change of the records from one offset up to, but not including, another.
type Shift struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// ID is not 0, and differs from those of earlier shifts.
	ID int64 `json:"id"`
}

// List has shifts, the newest last.
type List []Shift

// mostShifts limits the length of a List.
const mostShifts = 64

// Newest returns the ID of the newest shift that concerns the offsets from one up to another, or 0.
func (l List) Newest(from, to int64) int64 {
	for _, s := range slices.Backward(l) {
		if s.From < to && s.To > from {
			return s.ID
		}
	}
	return 0
}

// With returns a new list that also has a shift. It changes the ID if that is taken.
func (l List) With(s Shift) List {
	for s.ID == 0 || slices.ContainsFunc(l, func(old Shift) bool { return old.ID == s.ID }) {
		s.ID = int64(fingerprint.Of(s.ID, 1))
	}
	l = slices.DeleteFunc(slices.Clone(l), func(old Shift) bool { return old.From >= s.From && old.To <= s.To })
	if len(l) == mostShifts { // a view too many gets a new number, but none too few
		l[1].From = min(l[0].From, l[1].From)
		l[1].To = max(l[0].To, l[1].To)
		l = l[1:]
	}
	return append(l, s)
}
