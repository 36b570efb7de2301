package fs

import (
	"context"

	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

// CompareWithTopic is called by the line writer. It warns if the first lines are plain JSON, and the topic's values have schemas.
func (h *writeHandle) CompareWithTopic(s *format.Syntax, start []byte) {
	end := recent.PlainJSON(s, start)
	if end == 0 {
		return
	}
	path := h.n.Path(nil)
	line := countLines(start[:end-1]) + 1
	h.look.CheckQuickly(h.request, func(newest []recent.Record) {
		if recent.HaveSchemas(newest) {
			h.n.m.warn(path, line, recent.SchemasWarning.Message, recent.SchemasWarning.Advice.Mount)
		}
	})
}

// awaitWarnings lets the file errors have the warnings of a writer that ends, unless the source is very slow.
func (h *writeHandle) awaitWarnings(ctx context.Context) {
	if h.look != nil {
		h.look.WaitBriefly(ctx)
	}
}
