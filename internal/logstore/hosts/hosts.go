// Package hosts declares what a produce.LineWriter may ask of its produce.Host besides. The writer finds these methods at run time,
// so a host should assert them: a wrong name would switch one off in silence.
package hosts

import "context"

// Shared is the host of a file that several programs write, one after the other.
type Shared interface {
	// Predecessors returns how many programs have written the last line, or 0 if the one that writes now is among them.
	Predecessors() int
}

// Amending is a host that keeps a list of errors. Loss is *produce.LostLines, which this package can't import.
type Amending[Loss error] interface {
	// Amend says what has become of the lines of an error, so that nobody writes those again that are stored.
	Amend(lost Loss, outcome string)
}

// Queueing is a host that stores lines in the background. The writer only checks them, so that a bad line still fails
// its own write.
type Queueing interface {
	// Queue takes a copy of whole lines. The first one has a number, and begins with start.
	Queue(ctx context.Context, number int64, start, lines []byte) error
}
