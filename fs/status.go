package fs

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/mirror/status"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/keys"
	"klogfs/logstore/partition"
)

// storeStatus is what a store in log directories has to add to status.json.
type storeStatus interface {
	NodeID() int
	IsMirror() bool
	Usage() []logstore.DirUsage
	Recovery() (partitions int, read partition.Progress)
	Warming() *partition.Progress
	Sizing() *partition.Progress
	Ignored() []logstore.Ignored
	LastRetention() *logstore.RetentionPass
	LastCompaction() *clean.Summary
}

// storedPartition is a Partition in a log directory.
type storedPartition interface {
	LogDir() string
	SegmentCount() int
	Bytes() int64
	CorruptBatches() int
	// ResidentBytes returns how much of the log is in the page cache, false if unknown.
	ResidentBytes() (int64, bool)
}

// usage is the size and state of some partitions, taken together.
type usage struct {
	Segments int64 `json:"segments"`
	// Bytes is the length of their logs.
	Bytes int64 `json:"bytes"`
	// CorruptBatches is the number of damaged batches found since the mount.
	CorruptBatches int `json:"corruptBatches"`
	// Offline lists the partitions that can't be read or written.
	Offline []string `json:"offline"`
}

func offline(parts []Partition) []string {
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
	parts := m.store.Partitions(ctx)
	st := struct {
		PID      int       `json:"pid"`
		NodeID   int       `json:"nodeId"`
		LogDirs  []string  `json:"logDirs"`
		Writable bool      `json:"writable"`
		Started  time.Time `json:"started"`
		// Isolation and OnCorrupt are the mount's flags with these names.
		Isolation  string `json:"isolation"`
		OnCorrupt  string `json:"onCorrupt"`
		Topics     int    `json:"topics"`
		Partitions int    `json:"partitions"`
		usage
		// Recovering is the number of partitions that are still being read after a start,
		// Recovery the progress.
		Recovering int                 `json:"recovering"`
		Recovery   *partition.Progress `json:"recovery,omitempty"`
		// Warming is the progress of loading the logs into the page cache.
		Warming *partition.Progress `json:"warming,omitempty"`
		// Sizing is the progress of measuring the sizes of all views.
		Sizing *partition.Progress `json:"sizing,omitempty"`
		// Measuring lists the views that klogfs has been measuring for over a second.
		Measuring []measurement `json:"measuring,omitempty"`
		// Ignored lists the entries of the log directories that the mount doesn't show.
		Ignored []logstore.Ignored `json:"ignored"`
		// Retention is the last retention pass.
		Retention *logstore.RetentionPass `json:"retention,omitempty"`
		// Compaction is the last compaction that was requested.
		Compaction *clean.Summary `json:"compaction,omitempty"`
		// Mirror tells how far a mirror is behind its cluster.
		Mirror *status.Summary `json:"mirror,omitempty"`
		// Cluster describes the cluster that is mounted.
		Cluster *remote.Status `json:"cluster,omitempty"`
	}{
		PID: os.Getpid(), NodeID: -1, LogDirs: m.store.LogDirs(), Writable: m.store.Writable(), Started: m.started,
		Topics: len(firstPartitions(parts)), Partitions: len(parts), usage: usage{Offline: offline(parts)},
		Measuring: m.measuring.longWaits(nil),
	}
	st.Isolation, st.OnCorrupt = "read_uncommitted", "stop"
	if m.store.ReadsCommitted() {
		st.Isolation = "read_committed"
	}
	if m.store.SkipsCorrupt() {
		st.OnCorrupt = "skip"
	}
	if m.monitor.mirror != nil {
		st.Mirror = &m.monitor.mirror.Read().Summary
	}
	if m.remote != nil {
		st.Cluster, st.LogDirs, st.Ignored = new(m.remote.Status()), []string{}, []logstore.Ignored{}
	}
	if s, ok := m.store.(storeStatus); ok {
		for _, dir := range s.Usage() {
			st.Segments += dir.Segments
			st.Bytes += dir.Bytes
			st.CorruptBatches += dir.CorruptBatches
		}
		st.NodeID, st.Warming, st.Ignored, st.Retention, st.Compaction = s.NodeID(), s.Warming(), s.Ignored(), s.LastRetention(), s.LastCompaction()
		st.Sizing = s.Sizing()
		var read partition.Progress
		if st.Recovering, read = s.Recovery(); st.Recovering > 0 {
			st.Recovery = &read
		}
	}
	return m.json(st, m.started)
}

// topicStatus returns status.json of a topic.
func (m *Mount) topicStatus(ctx context.Context, name string) (content, error) {
	t, err := m.store.Topic(ctx, name)
	if err != nil {
		return content{}, err
	}
	log, err := m.store.TopicLog(ctx, name)
	if err != nil {
		return content{}, err
	}
	var parts []Partition
	for _, number := range t.Partitions {
		if p, err := m.store.Partition(ctx, logstore.TopicPartition{Topic: name, Partition: number}); err == nil { // else it was deleted just now
			_ = p.Refresh() // its status has the error
			parts = append(parts, p)
		}
	}
	st := struct {
		logstore.Topic
		usage
		// Effective is the value that applies for each key, and who set it. It is unknown for
		// a broker's topic.
		Effective map[string]config.Value `json:"effective,omitempty"`
		// ConfigError is the reason if a cluster hasn't told the configuration.
		ConfigError string `json:"configError,omitempty"`
		// Refused is the last line that a writer to the topic refused.
		Refused *partition.RefusedLine `json:"refused,omitempty"`
		// Keys is the progress of reading the keys of a compacted topic.
		Keys *keys.Status `json:"keys,omitempty"`
	}{Topic: t, usage: usage{Offline: offline(parts)}, Refused: log.Refused()}
	for _, p := range parts {
		if p, ok := p.(storedPartition); ok {
			st.Segments += int64(p.SegmentCount())
			st.Bytes += p.Bytes()
			st.CorruptBatches += p.CorruptBatches()
		}
	}
	const patience = 2 * time.Second // people read a status to find out what is wrong
	ctx, cancel := context.WithTimeout(ctx, timelimit.Of(patience))
	defer cancel()
	if st.Config, err = m.store.TopicConfig(ctx, name); err == nil {
		st.Effective, err = m.store.EffectiveConfig(ctx, name)
	}
	if errors.Is(err, remote.ErrDenied) || errors.Is(err, remote.ErrTimeout) {
		st.ConfigError = err.Error()
	} else if err != nil {
		return content{}, err
	}
	if log, ok := compacted(log); ok {
		st.Keys = log.KeysStatus()
	}
	return m.json(st, m.started)
}

// partitionStatus returns status.json of a partition.
func (m *Mount) partitionStatus(ctx context.Context, p Partition) (content, error) {
	_ = p.Refresh() // the status has the error, too
	st := struct {
		partition.Status
		// ExactSizes tells which views have an exact size even for ls.
		ExactSizes map[string]bool `json:"exactSizes,omitempty"`
		// Measuring is like that of the root.
		Measuring []measurement `json:"measuring,omitempty"`
		// Passthrough reports whether the kernel can read sealed segments without klogfs.
		Passthrough bool `json:"passthrough"`
		// ResidentBytes is how much of the log is in the page cache.
		ResidentBytes *int64 `json:"residentBytes,omitempty"`
		// Mirror tells how far the partition is behind its leader, if a mirror copies it.
		Mirror *status.Partition `json:"mirror,omitempty"`
	}{Status: p.Status(ctx), ExactSizes: m.exactSizes(ctx, p), Measuring: m.measuring.longWaits(p)}
	if m.monitor.mirror != nil {
		if copied, ok := m.monitor.mirror.Read().Partitions[p.Name()]; ok {
			st.Mirror = &copied
		}
	}
	if p, ok := p.(storedPartition); ok {
		st.Passthrough = m.passthrough(p.LogDir())
		if bytes, ok := p.ResidentBytes(); ok {
			st.ResidentBytes = &bytes
		}
	}
	return m.json(st, p.ModTime())
}

// exactSizes returns which views of a partition have an exact size, or nil if the log can't be read.
func (m *Mount) exactSizes(ctx context.Context, p Partition) map[string]bool {
	exact := map[string]bool{}
	for name, f := range map[string]logstore.Format{
		nameValues: logstore.FormatValues, nameJSONL: logstore.FormatJSONL, nameTSV: logstore.FormatTSV, nameDecoded: logstore.FormatDecoded,
	} {
		is, err := abandonable(ctx, m, p.Select(f, logstore.Everything()).IsExact) // saved sizes may wait for their schemas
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
