package checklist

import (
	"fmt"
	"strings"

	"klogfs/internal/base/usertext"
)

// The subjects for a group that doesn't read each record once.
const (
	GroupSkips   = "groupSkips"
	GroupRepeats = "groupRepeats"
)

// Tally counts the records that a group skips or repeats. It knows only their offsets, of which some may be markers or gaps.
type Tally struct {
	Records    int64
	partitions []string
}

// Add counts some offsets of a partition.
func (t *Tally) Add(partition string, offsets int64) {
	if offsets > 0 {
		t.Records += offsets
		t.partitions = append(t.partitions, partition)
	}
}

// Item returns the item for a group. format has a %s for the group, and one for the records.
func (t *Tally) Item(subject, group, format string) Item {
	records := fmt.Sprintf("up to %s of %s", usertext.Count(t.Records, "record", "records"), usertext.Summary(t.partitions))
	text := fmt.Sprintf(format, usertext.ShellWord(group), records)
	return Item{Kind: Differs, Subject: subject, Text: text, Names: []string{group}, Count: t.Records}
}

// Words returns some names as words of a shell. It leaves none out, because the user must act on each.
func Words(names []string) string {
	words := make([]string, len(names))
	for i, name := range names {
		words[i] = usertext.ShellWord(name)
	}
	return strings.Join(words, ", ")
}
