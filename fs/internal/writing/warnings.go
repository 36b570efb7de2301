package writing

import (
	"context"
	"time"

	"klogfs/internal/source"
	"klogfs/internal/source/placement"
	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

var placementAdvice = placement.Advice{
	Partitioner: "mount with --partitioner",
	Partition:   "write to the files of the key's partition",
	Keep:        "write to the files of each partition, or use klogfs produce --keep-partition",
	Encode:      `give write.jsonl {"decoded":{"key":…,"value":…}}`,
	Insist:      "write to the files of the key's partition",
}

// checkPlacement makes a writer of lines warn of keys that go astray. With a partition's file, the user has chosen, and insists.
func (h *lines) checkPlacement(w *produce.LineWriter) {
	reader := h.all.opts.Recent
	_, isPartition := h.node.To.(source.Partition)
	if isPartition {
		reader = h.all.opts.RecentOfPartitions
	}
	h.look = reader.NewLook(context.Background(), h.node.topic()) // it outlasts the request, and has its own time limit
	opts := h.all.routerOptions(reader, h.node.topic(), h.node.Path, func() context.Context { return h.request })
	opts.HasPartition = isPartition
	opts.Insists = isPartition
	opts.IsCompacted = func() bool {
		to, isKnown := h.node.To.(produce.Target)
		return isKnown && to.Config().Compact
	}
	opts.Later = h.look.Check
	w.SetRouter(placement.New(opts))
}

// CheckKeys warns if the new value of a key goes to another partition than the other writers of the topic would choose.
// path is that of the keys.
func (all *Files) CheckKeys(ctx context.Context, log source.KeyedTopic, path string) {
	if partitions := len(log.Partitions()); partitions > 1 && log.Writable() {
		opts := all.routerOptions(all.opts.Recent, log.Name(), path, func() context.Context { return ctx })
		_ = placement.New(opts).CheckKey(false, partitions) // it refuses only tombstones
	}
}

// routerOptions returns the options of a router for a file that writes to a topic.
func (all *Files) routerOptions(reader *recent.Reader, topic, path string, request func() context.Context) placement.Options {
	return placement.Options{
		Topic:       topic,
		Partitioner: all.opts.Partitioner,
		Advice:      placementAdvice,
		Warn:        func(message, detail string) { all.mount.Warn(path, 0, message, detail) },
		Recent: func(since time.Time) (records []recent.Record, err error) {
			err = all.mount.UntilEnded(request(), func(ctx context.Context) (err error) {
				records, err = reader.Records(ctx, topic, since)
				return err
			})
			return records, err
		},
		Oldest: func() (records []recent.Record, err error) {
			err = all.mount.UntilEnded(request(), func(ctx context.Context) (err error) {
				records, err = reader.Oldest(ctx, topic)
				return err
			})
			return records, err
		},
	}
}

// CompareWithTopic warns if the first lines are plain JSON, and the topic's values have schemas.
func (h *lines) CompareWithTopic(s *format.Syntax, start []byte) {
	end := recent.PlainJSON(s, start)
	if end == 0 {
		return
	}
	line := countLines(start[:end-1]) + 1
	h.look.CheckQuickly(h.request, func(newest []recent.Record) {
		if recent.HaveSchemas(newest) {
			h.Warn(line, recent.SchemasWarning.Message, recent.SchemasWarning.Advice.Mount)
		}
	})
}

// awaitWarnings lets the file errors have the warnings of a writer that ends, unless the source is very slow.
func (h *lines) awaitWarnings(ctx context.Context) {
	if h.look != nil {
		h.look.WaitBriefly(ctx)
	}
}
