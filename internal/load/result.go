package load

import (
	"fmt"
	"strings"
)

// A Result tells what Run has stored.
type Result struct {
	// Records is the number of records up to Last. After a dry run, it is the number of good ones.
	Records int64
	Last    Position
	// Doubt has the first and the last of the records after Last that may be stored too. It is nil without such records.
	Doubt *[2]Position
	// Unsynced is set if the records couldn't be made durable.
	Unsynced bool
	// BadLines is the number of bad lines that a dry run has found.
	BadLines int64
}

// A Position is the place of a record in the input.
type Position struct {
	// File is escaped.
	File string
	Line int64
	// Record counts from 1 in the file. It is 0 unless the line is not enough to go on from there: the record is in an
	// array, or shares its line.
	Record int64
}

// String says what was stored, so that the user can go on.
func (r Result) String() string {
	var text strings.Builder
	switch {
	case r.Records == 0 && r.Doubt != nil:
		text.WriteString("no record is known to be stored")
	case r.Records == 0:
		text.WriteString("no records were stored")
	case r.Records == 1:
		fmt.Fprintf(&text, "1 record was stored, up to %s", r.Last)
	default:
		fmt.Fprintf(&text, "%d records were stored, up to %s", r.Records, r.Last)
	}
	if r.Doubt != nil {
		fmt.Fprintf(&text, "; %s in doubt, and nothing later was stored", doubtText(r.Doubt[0], r.Doubt[1]))
	}
	if r.Unsynced {
		text.WriteString("; they are not synced, and may be lost")
	}
	return text.String()
}

// String returns the position as a part of a sentence.
func (p Position) String() string {
	if p.Record > 0 {
		return fmt.Sprintf("record %d of %s, which ends in line %d", p.Record, p.File, p.Line)
	}
	return fmt.Sprintf("line %d of %s", p.Line, p.File)
}

func doubtText(first, last Position) string {
	if first.File != last.File {
		return fmt.Sprintf("the records from %s to %s are", first, last)
	}
	unit, from, to := "line", first.Line, last.Line
	if first.Record > 0 {
		unit, from, to = "record", first.Record, last.Record
	}
	if from == to {
		return fmt.Sprintf("%s %d of %s is", unit, from, first.File)
	}
	return fmt.Sprintf("%ss %d to %d of %s are", unit, from, to, first.File)
}
