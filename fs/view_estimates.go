package fs

import (
	"klogfs/fs/internal/caller"
	"klogfs/logstore/textfile"
)

// A program may get an estimate by name, and compute a position for a file that it opens later, or that another program opens.
// That file doesn't know the estimate, and would give an end of file.

// mostEstimates is the number of views whose estimates a mount remembers.
const mostEstimates = 10_000

// noteEstimate remembers a size if it is an estimate that a program may compute with.
func (n *viewNode) noteEstimate(program caller.Program, size announced) {
	if !size.exact && program.Use == caller.Unknown {
		n.m.estimates.Add(n.name, size.bytes, 1)
	}
}

// comesFromEstimate reports whether a position beyond the text is in the upper half of an estimate, which only a margin fills.
func (n *viewNode) comesFromEstimate(thread caller.ID, off int64) bool {
	estimate, ok := n.m.estimates.Get(n.name)
	return ok && off >= estimate/2 && off <= estimate && n.upperHalf(thread) != textfile.FromEnd
}
