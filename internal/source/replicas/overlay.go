package replicas

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

// overlay has the commits for directories that are only read. They hide those in the directories.
//
// A state directory has a store for each cluster, so that no commit applies to another cluster's topic. The store has
// only __consumer_offsets, with one partition.
type overlay struct {
	mu      sync.Mutex
	commits map[string]map[logstore.TopicPartition]coordinator.OffsetCommit
	bytes   int // about how much memory they take
	// store and log are nil without a state directory.
	store *logstore.Store
	log   *logstore.Partition
}

// mostOverlay limits the memory for commits.
const mostOverlay = 256 << 20

func newOverlay() *overlay {
	return &overlay{commits: map[string]map[logstore.TopicPartition]coordinator.OffsetCommit{}}
}

// open reads the commits in a state directory, and returns the path of their store.
func (o *overlay) open(stateDir, clusterID string, log *slog.Logger) (dir string, err error) {
	name, ok := tree.Escape(clusterID)
	if !ok {
		name = layout.FormatUUID(derivedID(clusterID))
	}
	if dir, err = filepath.Abs(filepath.Join(stateDir, name)); err == nil {
		err = os.MkdirAll(stateDir, 0o700)
	}
	if err == nil {
		o.store, err = logstore.Open([]string{dir}, logstore.Options{Log: slog.New(problems{log.Handler()}).With(slog.String("state-dir", stateDir)), Config: config.Server{
			config.OffsetsPartitions: "1", config.OffsetsSegmentBytes: "4194304", config.CleanerDedupeBuffer: "4194304",
		}})
	}
	if err == nil {
		err = o.load()
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w", source.ErrStateDir, err)
	}
	return dir, nil
}

// problems passes on only warnings and errors. A message such as "topic created" would seem to be about a served directory.
type problems struct{ slog.Handler }

// Enabled implements slog.Handler.
func (p problems) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && p.Handler.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (p problems) WithAttrs(attrs []slog.Attr) slog.Handler {
	return problems{p.Handler.WithAttrs(attrs)}
}

func (o *overlay) load() (err error) {
	if _, unknown := o.store.Topic(layout.GroupsTopic); unknown != nil {
		if err := o.store.CreateTopic(layout.GroupsTopic, 0, nil); err != nil {
			return err
		}
	}
	if o.log, err = o.store.Partition(logstore.TopicPartition{Topic: layout.GroupsTopic}); err != nil {
		return err
	}
	for r, err := range o.log.Records(0) {
		if err != nil {
			return err
		}
		if c, ok := coordinator.ParseOffsetCommit(r.Key, r.Value); ok {
			o.set(c)
		}
	}
	return nil
}

func sizeOf(c *coordinator.OffsetCommit) int {
	if c.Group == "" {
		return 0
	}
	return 256 + len(c.Group) + len(c.Metadata)
}

// set replaces a commit in memory. The caller must hold mu.
func (o *overlay) set(c coordinator.OffsetCommit) {
	tp := logstore.TopicPartition{Topic: c.Topic, Partition: c.Partition}
	old := o.commits[c.Group][tp]
	o.bytes -= sizeOf(&old)
	if c.Tombstone { // of klogfs groups --delete
		if delete(o.commits[c.Group], tp); len(o.commits[c.Group]) == 0 {
			delete(o.commits, c.Group)
		}
		return
	}
	if o.commits[c.Group] == nil {
		o.commits[c.Group] = map[logstore.TopicPartition]coordinator.OffsetCommit{}
	}
	o.commits[c.Group][tp] = c
	o.bytes += sizeOf(&c)
}

func (o *overlay) commit(group string, topics *source.Catalog, commits map[logstore.TopicPartition]groups.Committed) error {
	if err := groups.ValidateName(group); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	var changed []coordinator.OffsetCommit
	var records []logstore.ProducerRecord
	bytes := o.bytes
	for tp, c := range commits {
		old := o.commits[group][tp]
		now := coordinator.OffsetCommit{
			Group: group, Topic: tp.Topic, Partition: tp.Partition, Offset: c.Offset, LeaderEpoch: c.LeaderEpoch, Metadata: c.Metadata,
			CommitTimestamp: old.CommitTimestamp,
		}
		if t := topics.ByName[tp.Topic]; t != nil {
			now.TopicID = t.ID
		}
		if now == old { // consumers commit every few seconds, also at the end of a log
			continue
		}
		now.CommitTimestamp = time.Now().UnixMilli()
		changed, bytes = append(changed, now), bytes+sizeOf(&now)-sizeOf(&old)
		if o.log != nil {
			records = append(records, logstore.ProducerRecord{Timestamp: -1, Key: now.Key(), Value: now.Value()})
		}
	}
	if bytes > max(mostOverlay, o.bytes) {
		return fmt.Errorf("new commits take more than %d MiB of memory: %w", mostOverlay>>20, logstore.ErrTooLarge)
	}
	if len(records) > 0 {
		if _, err := o.log.Append(records...); err != nil {
			return err
		}
	}
	for _, c := range changed {
		o.set(c)
	}
	return nil
}

// apply replaces the commits of a group by newer ones. It ignores those for a deleted topic with the name of a current one.
func (o *overlay) apply(group string, topics *source.Catalog, commits map[logstore.TopicPartition]groups.Committed) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for tp, c := range o.commits[group] {
		if t := topics.ByName[tp.Topic]; t != nil && t.ID == c.TopicID {
			commits[tp] = groups.Committed{Offset: c.Offset, LeaderEpoch: c.LeaderEpoch, Metadata: c.Metadata, Timestamp: c.CommitTimestamp}
		}
	}
}

func (o *overlay) groups() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.commits))
}

func (o *overlay) close() error {
	if o.store == nil {
		return nil
	}
	return o.store.Close()
}
