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
	Encode:      `give write.jsonl {"decoded":{"key":…,"value":…}}`,
	Insist:      "write to the files of the key's partition",
}

// checkPlacement makes a writer of lines warn of keys that go astray. With a partition's file, the user has chosen, and insists.
func (h *writeHandle) checkPlacement() {
	lines, hasLines := h.w.(*produce.LineWriter)
	if !hasLines {
		return
	}
	topic := h.n.to.Name()
	reader := h.n.m.recent
	p, isPartition := h.n.to.(Partition)
	if isPartition {
		topic = p.TopicPartition().Topic
		reader = h.n.m.recentOfPartitions
	}
	h.look = reader.NewLook(context.Background(), topic) // it outlasts the request, and has its own time limit
	opts := h.n.m.routerOptions(reader, topic, h.n.Path(nil), func() context.Context { return h.request })
	opts.HasPartition = isPartition
	opts.Insists = isPartition
	opts.IsCompacted = func() bool {
		to, isKnown := h.n.to.(produce.Target)
		return isKnown && to.Config().Compact
	}
	opts.Later = h.look.Check
	lines.SetRouter(placement.New(opts))
}

// checkPlacement warns if a new value goes to another partition than the other writers of the topic would choose.
func (n *keyNode) checkPlacement(ctx context.Context) {
	if partitions := len(n.log.Partitions()); partitions > 1 && n.log.Writable() {
		opts := n.m.routerOptions(n.m.recent, n.log.Name(), "topics/"+n.log.Name()+"/"+nameKeys, func() context.Context { return ctx })
		_ = placement.New(opts).CheckKey(false, partitions) // it refuses only tombstones
	}
}

// checkSplit warns if a key has values in several partitions, of which its file shows only one.
func (n *keyNode) checkSplit() {
	partitions := n.log.PartitionsWithKey(n.key)
	if len(partitions) > 1 {
		n.m.warn("topics/"+n.log.Name()+"/"+nameKeys, 0, "a key has values in several partitions", fmt.Sprintf(
			"%.100q is in partitions %d and %d, and its file shows that of %s, which may not be the newest; "+
				"rm erases all; to prevent this, mount with the --partitioner of the topic's other producers",
			n.key, partitions[0], partitions[1], n.r.p.TopicPartition()))
	}
}

// routerOptions returns the options of a router for a file that writes to a topic.
func (m *Mount) routerOptions(reader *recent.Reader, topic, path string, request func() context.Context) placement.Options {
	return placement.Options{
		Topic:       topic,
		Partitioner: m.info.Partitioner,
		Advice:      placementAdvice,
		Warn:        func(message, detail string) { m.warn(path, 0, message, detail) },
		Recent: func(since time.Time) (records []recent.Record, err error) {
			err = m.untilEnded(request(), func(ctx context.Context) (err error) {
				records, err = reader.Records(ctx, topic, since)
				return err
			})
			return records, err
		},
		Oldest: func() (records []recent.Record, err error) {
			err = m.untilEnded(request(), func(ctx context.Context) (err error) {
				records, err = reader.Oldest(ctx, topic)
				return err
			})
			return records, err
		},
	}
}
