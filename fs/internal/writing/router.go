package writing

import (
	"context"
	"path"

	"klogfs/internal/source"
	"klogfs/internal/source/admission"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

var advice = admission.Advice{
	Partitioner:  "mount with --partitioner",
	Partition:    "write to the files of the key's partition",
	Keep:         "write to the files of each partition, or use klogfs produce --keep-partition",
	EncodeKeys:   `give write.jsonl {"decoded":{"key":…,"value":…}}`,
	EncodeValues: `write it to write.decoded.jsonl, or give write.jsonl {"key":…,"decoded":{"value":…}}`,
	Force:        "use klogfs produce --force",
}

// A routedWriter asks a router before it stores a record.
type routedWriter interface{ SetRouter(r format.Router) }

var _ = []routedWriter{(*produce.LineWriter)(nil), (*produce.ValueWriter)(nil), (*produce.BatchWriter)(nil), (*keyWriter)(nil)}

// SetRouter gives a writer a router, or none for nil.
func SetRouter(w source.Writer, r format.Router) {
	if routed, ok := w.(routedWriter); ok {
		routed.SetRouter(r)
	}
}

// NewRouter returns the router for a file. request returns the context of the request that writes.
func (all *Files) NewRouter(to source.Target, file string, request func() context.Context) *admission.Router {
	topic := TopicOf(to)
	w := admission.Writer{
		Topic: topic,
		Config: func() (c config.Topic) {
			if target, ok := to.(produce.Target); ok {
				c = target.Config()
			}
			return c
		},
		HasSubject: func(subject string) (bool, error) { return all.mount.HasSubject(request(), topic, subject) },
		Await:      func(read func(context.Context) error) error { return all.mount.UntilEnded(request(), read) },
		Note:       func(message, detail string) { all.mount.Note(file, message, detail) },
		Warn:       func(message, detail string) { all.mount.Warn(file, 0, message, detail) },
	}
	switch to := to.(type) {
	case source.Partition:
		w.Partition = new(to.TopicPartition().Partition)
	case source.TopicLog:
		if partitions := to.Partitions(); len(partitions) > 0 {
			w.TopicID = partitions[0].ID()
		}
	}
	return all.topics.NewRouter(w)
}

// route gives the writer of an open file its router.
func (h *handle) route() *admission.Router {
	file := h.node.Path
	if _, isKey := h.w.(*keyWriter); isKey { // all keys share their line in the file errors
		file = path.Dir(file)
	}
	router := h.all.NewRouter(h.node.To, file, func() context.Context { return h.request })
	SetRouter(h.w, router)
	return router
}
