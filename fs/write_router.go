package fs

import (
	"context"
	"fmt"
	"time"

	"klogfs/internal/source/placement"
	"klogfs/internal/source/recent"
	"klogfs/logstore/produce"
)

var placementAdvice = placement.Advice{
	Partitioner: "mount with --partitioner",
	Partition:   "write to the files of the key's partition",
	Keep:        "write to the files of each partition, or use klogfs produce --keep-partition",
}

// checkPlacement makes a writer of a whole topic warn of keys that go astray. With a partition's file, the user has chosen.
func (h *writeHandle) checkPlacement() {
	topic, isTopic := h.n.to.(TopicLog)
	lines, hasLines := h.w.(*produce.LineWriter)
	if isTopic && hasLines {
		lines.SetRouter(h.n.m.newRouter(topic.Name(), h.n.Path(nil), func() context.Context { return h.request }))
	}
}

// checkPlacement warns if a new value goes to another partition than the other writers of the topic would choose.
func (n *keyNode) checkPlacement(ctx context.Context) {
	if partitions := len(n.log.Partitions()); partitions > 1 && n.log.Writable() {
		router := n.m.newRouter(n.log.Name(), "topics/"+n.log.Name()+"/"+nameKeys, func() context.Context { return ctx })
		_ = router.CheckKey(false, partitions) // it refuses only tombstones
	}
}

// checkSplit warns if a key has values in several partitions, of which its file shows only one.
func (n *keyNode) checkSplit() {
	partitions := n.log.PartitionsWithKey(n.key)
	if len(partitions) > 1 {
		n.m.warn("topics/"+n.log.Name()+"/"+nameKeys, 0, "a key has values in several partitions", fmt.Sprintf(
			"%.100q is in partitions %d and %d, and its file shows that of %s, which may not be the newest; rm erases all; to prevent this, mount with the --partitioner of the topic's other producers",
			n.key, partitions[0], partitions[1], n.r.p.TopicPartition()))
	}
}

// newRouter returns the router for a file that writes to a topic.
func (m *Mount) newRouter(topic, path string, request func() context.Context) *placement.Router {
	return placement.New(placement.Options{
		Topic:       topic,
		Partitioner: m.info.Partitioner,
		Advice:      placementAdvice,
		Warn:        func(message, detail string) { m.warn(path, 0, message, detail) },
		Recent: func(since time.Time) (records []recent.Record, err error) {
			err = m.untilEnded(request(), func(ctx context.Context) (err error) {
				records, err = m.recent.Records(ctx, topic, since)
				return err
			})
			return records, err
		},
		Oldest: func() (records []recent.Record) {
			_ = m.untilEnded(request(), func(ctx context.Context) error { // the write itself notices a signal
				records = m.recent.Oldest(ctx, topic)
				return nil
			})
			return records
		},
	})
}
