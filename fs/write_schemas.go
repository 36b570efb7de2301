package fs

import (
	"bytes"
	"context"

	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

// CompareWithTopic is called by the line writer. It warns if the first lines are plain JSON, and the topic's values have schemas.
func (h *writeHandle) CompareWithTopic(request context.Context, s *format.Syntax, start []byte) {
	end := recent.PlainJSON(s, start)
	if end == 0 {
		return
	}
	topic := h.n.to.Name()
	if p, ok := h.n.to.(Partition); ok {
		topic = p.TopicPartition().Topic
	}
	_ = h.n.m.untilEnded(request, func(ctx context.Context) error { // the write itself notices a signal
		if h.n.m.recent.HasSchemas(ctx, topic, func() {}) {
			line := bytes.Count(start[:end-1], []byte("\n")) + 1
			h.Warn(int64(line), recent.SchemasWarning.Message, recent.SchemasWarning.Advice.Mount)
		}
		return nil
	})
}
