// Package checklist has the list with which a restore into a running cluster ends.
//
// Each part of the restore adds what it has found. A part that couldn't look adds an Unseen item, so an empty list means that
// nothing differs.
package checklist

import (
	"cmp"
	"slices"
)

// Kind is a section of the list.
type Kind string

// The kinds of items.
const (
	// Same is what was compared, and is equal in the backup and the target.
	Same Kind = "same"
	// Differs is what an application can notice in the target.
	Differs Kind = "differs"
	// Unseen is what couldn't be compared.
	Unseen Kind = "unseen"
	// ToDo is what the user must do before the applications start.
	ToDo Kind = "todo"
)

var kinds = []Kind{Same, Differs, Unseen, ToDo}

// Item is one finding.
type Item struct {
	Kind Kind `json:"kind"`
	// Subject is a fixed word for scripts, such as "members".
	Subject string `json:"subject"`
	// Text is for people. It may name only some of Names, and must be escaped for a terminal.
	Text string `json:"text"`
	// Names has all the groups, topics or partitions that the item is about.
	Names []string `json:"names,omitempty"`
	// Count is the number of records, ACLs or the like.
	Count int64 `json:"count,omitempty"`
	// Command is a shell command that removes the difference.
	Command string `json:"command,omitempty"`
	// Blocks is set if the item makes the last round of a move fail.
	Blocks bool `json:"blocks,omitempty"`
}

// List is the findings of a restore. It isn't safe for concurrent use.
type List []Item

// Add adds items, and keeps the list in the order of its sections.
func (l *List) Add(items ...Item) {
	*l = append(*l, items...)
	slices.SortStableFunc(*l, func(a, b Item) int {
		return cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind))
	})
}

// Warnings returns the items that aren't Same.
func (l *List) Warnings() List {
	return slices.DeleteFunc(slices.Clone(*l), func(i Item) bool { return i.Kind == Same })
}

// Blocking returns the items that make the last round of a move fail.
func (l *List) Blocking() List {
	return slices.DeleteFunc(slices.Clone(*l), func(i Item) bool { return !i.Blocks })
}
