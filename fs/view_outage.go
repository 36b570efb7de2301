package fs

import (
	"errors"

	"klogfs/fs/internal/caller"
	"klogfs/internal/schema"
)

// mayFailLater reports whether a stat must succeed although a registry is unavailable, so that only reading fails. The thread may be
// expanding a wildcard, and would silently leave the file out.
func (n *viewNode) mayFailLater(thread caller.ID, err error) bool {
	if !errors.Is(err, schema.ErrUnavailable) {
		return false
	}
	program := thread.Program()
	hasItOpen := n.reader() != nil && n.isOpenIn(thread)
	return !hasItOpen && program.Use != caller.NeedsSize && program.Name != "stat"
}
