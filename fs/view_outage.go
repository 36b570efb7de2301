package fs

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// mayFailLater reports whether a stat must succeed although a registry is unavailable, so that only reading fails. The thread may be
// expanding a wildcard, and would silently leave the file out.
func (n *viewNode) mayFailLater(thread caller.ID, err error) bool {
	if !errors.Is(err, format.ErrUnavailable) {
		return false
	}
	program := thread.Program()
	hasItOpen := n.reader() != nil && n.isOpenIn(thread)
	return !hasItOpen && program.Use != caller.NeedsSize && program.Name != "stat"
}

// isOutage reports whether an error only says that a cluster, a bucket or a registry doesn't answer now.
func isOutage(err error) bool {
	return errors.Is(err, source.ErrTimeout) || errors.Is(err, layout.ErrUnavailable) || errors.Is(err, format.ErrUnavailable)
}

// lastSize returns the size that an open view keeps during an outage. After a failed stat, tail -f would end with exit code 0.
// It is never below what was read, because tail would take that for a truncation.
func (n *viewNode) lastSize(request context.Context, program caller.Program, cause error) (size announced, ok bool) {
	n.mu.Lock()
	t := n.told
	n.mu.Unlock()
	if !isOutage(cause) || t.last == nil {
		return size, false
	}
	if !slices.ContainsFunc(n.filesOf(kernel.Thread(request)), (*viewHandle).hasEnd) { // wc would print another program's old size
		return size, false
	}
	n.m.log.Warn("an open view keeps its size", slog.String("name", n.name), slog.Any("cause", cause))
	if isRenumbered(program) {
		kernel.Of(request).Ino = n.shownIno.Load()
	}
	return announced{bytes: max(t.last.bytes, t.readTo), exact: t.last.exact}, true
}
