package fs

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path"
	"time"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/partitioner"
	"klogfs/logstore/view"
)

func offline(parts []source.Partition) []string {
	names := []string{}
	for _, p := range parts {
		if p.Offline() != nil {
			names = append(names, p.Name())
		}
	}
	return names
}

// rootStatus returns status.json of the root.
func (m *Mount) rootStatus(ctx context.Context) (content, error) {
	m.awaitClosedBriefly(ctx, kernel.AllTopics)
	parts := m.store.Partitions(ctx)
	st := tree.Status{
		PID: os.Getpid(), NodeID: -1, LogDirs: []string{}, Ignored: []logstore.Ignored{}, Writable: m.store.Writable(), Started: m.started,
		Topics: len(firstPartitions(parts)), Partitions: len(parts), Usage: tree.Usage{Offline: offline(parts)},
		Measuring: m.measuring.longWaits(nil), AllowDelete: m.opts.AllowDelete, Selection: m.info.IsSelection,
	}
	st.Isolation, st.OnCorrupt = "read_uncommitted", "stop"
	if m.store.ReadsCommitted() {
		st.Isolation = "read_committed"
	}
	if m.store.SkipsCorrupt() {
		st.OnCorrupt = "skip"
	}
	if m.info.Partitioner != (partitioner.Partitioner{}) {
		st.Partitioner = m.info.Partitioner.String()
	}
	st.Inotify = true
	if err := m.events.whyNone(); err != nil {
		st.Inotify, st.InotifyError = false, err.Error()
	}
	if m.can.Describe != nil {
		m.can.Describe(&st)
	}
	return m.json(st, m.started)
}

// topicStatus returns status.json of a topic.
func (m *Mount) topicStatus(ctx context.Context, name string) (content, error) {
	m.awaitClosedBriefly(ctx, name)
	t, err := m.store.Topic(ctx, name)
	if err != nil {
		return content{}, err
	}
	log, err := m.store.TopicLog(ctx, name)
	if err != nil {
		return content{}, err
	}
	var parts []source.Partition
	for _, number := range t.Partitions {
		if p, err := m.store.Partition(ctx, naming.TopicPartition{Topic: name, Partition: number}); err == nil { // else it was deleted just now
			_ = p.Refresh() // its status has the error
			parts = append(parts, p)
		}
	}
	st := tree.TopicStatus{Topic: t, Usage: tree.Usage{Offline: offline(parts)}, Refused: log.Refused()}
	for _, p := range parts {
		if p, ok := p.(source.StoredPartition); ok {
			st.Segments += int64(p.SegmentCount())
			st.Bytes += p.Bytes()
			st.CorruptBatches += p.CorruptBatches()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timelimit.Of(statusWait))
	defer cancel()
	if st.Config, err = m.store.TopicConfig(ctx, name); err == nil {
		st.Effective, err = m.store.EffectiveConfig(ctx, name)
	}
	if errors.Is(err, source.ErrDenied) || errors.Is(err, source.ErrUnsupported) || errors.Is(err, source.ErrTimeout) {
		st.ConfigError = err.Error()
	} else if err != nil {
		return content{}, err
	}
	if log, ok := log.(source.KeyedTopic); ok && hasKeys(log) {
		st.Keys = log.KeysStatus()
	}
	c, err := m.json(st, m.started)
	return m.dated(path.Join(tree.TopicsDir, name, tree.StatusFile), c.data), err
}

// partitionStatus returns status.json of a partition.
func (m *Mount) partitionStatus(ctx context.Context, p source.Partition) (content, error) {
	m.awaitClosedBriefly(ctx, p.TopicPartition().Topic)
	_ = p.Refresh() // the status has the error, too
	st := tree.PartitionStatus{Status: p.Status(ctx), ExactSizes: m.exactSizes(ctx, p), Measuring: m.measuring.longWaits(p)}
	if m.can.Mirror != nil {
		if copied, ok := m.can.Mirror().Partitions[p.Name()]; ok {
			st.Mirror = &copied
		}
	}
	if p, ok := p.(source.StoredPartition); ok {
		st.Passthrough = m.passthrough(p.LogDir())
		if bytes, ok := p.ResidentBytes(); ok {
			st.ResidentBytes = &bytes
		}
	}
	return m.json(st, p.ModTime())
}

// exactSizes returns which views of a partition have an exact size, or nil if the log can't be read.
func (m *Mount) exactSizes(ctx context.Context, p source.Partition) map[string]bool {
	exact := map[string]bool{}
	for name, f := range map[string]format.Format{
		nameValues: format.Values, nameJSONL: format.JSONL, nameTSV: format.TSV, nameDecoded: format.Decoded, nameRows: format.Rows,
	} {
		is, err := abandonable(ctx, m, p.Select(f, view.Everything()).IsExact) // saved sizes may wait for their schemas
		if err != nil {
			return nil // the status has the reason
		}
		exact[name] = is || m.opts.ExactSizes
	}
	return exact
}

func (m *Mount) json(v any, modified time.Time) (content, error) {
	data, err := json.MarshalIndent(v, "", "  ")
	return content{append(usertext.EscapeJSON(data), '\n'), modified}, err
}
