package replicas

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/system"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

// overlay has the commits for directories that are only read. They hide those in the directories.
//
// A state directory has a store for each cluster, so that no commit applies to another cluster's topic. The store has
// only __consumer_offsets, with one partition.
type overlay struct {
	mu     sync.Mutex
	byName map[string]*overlayGroup
	bytes  int // about how much memory the groups take
	limit  int
	// store and log are nil without a state directory.
	store *logstore.Store
	log   *logstore.Partition
}

type overlayGroup struct {
	commits map[naming.TopicPartition]*coordinator.OffsetCommit
	text    int // the sum of coordinator.CommitText
}

func newOverlay() *overlay {
	return &overlay{byName: map[string]*overlayGroup{}, limit: coordinator.MostCommitBytes}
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
		err = checkExactName(stateDir, name)
	}
	if err == nil {
		o.store, err = logstore.Open([]string{dir}, logstore.Options{
			Disk: stateDisk{},
			Log:  slog.New(problems{log.Handler()}).With(slog.String("state-dir", stateDir)),
			Config: config.Server{
				config.OffsetsPartitions: "1", config.OffsetsSegmentBytes: "4194304", config.CleanerDedupeBuffer: "4194304",
			},
		})
	}
	if err == nil {
		err = o.load()
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w", source.ErrStateDir, err)
	}
	return dir, nil
}

// checkExactName returns an error if a name leads to the store of another cluster, because the file system ignores case.
func checkExactName(stateDir, name string) error {
	if _, err := os.Lstat(filepath.Join(stateDir, name)); err != nil {
		return layout.IgnoreMissing(err)
	}
	entries, err := os.ReadDir(stateDir)
	if err != nil || slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == name }) {
		return err
	}
	return fmt.Errorf("%s has the commits of a cluster whose ID differs from %s only in case, which its file system ignores", stateDir, name)
}

// stateDisk lets every system write a state directory. If commits are lost, consumers only read records again.
type stateDisk struct {
	disk.OS
	system.Expendable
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
	if _, unknown := o.store.Topic(naming.GroupsTopic); unknown != nil {
		if err := o.store.CreateTopic(naming.GroupsTopic, 0, nil); err != nil {
			return err
		}
	}
	if o.log, err = o.store.Partition(naming.TopicPartition{Topic: naming.GroupsTopic}); err != nil {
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

// group returns a group, which is empty if it has no commits. The caller must hold mu.
func (o *overlay) group(name string) overlayGroup {
	if g := o.byName[name]; g != nil {
		return *g
	}
	return overlayGroup{}
}

// set replaces a commit in memory. The caller must hold mu.
func (o *overlay) set(c coordinator.OffsetCommit) {
	g := o.byName[c.Group]
	if g == nil {
		g = &overlayGroup{commits: map[naming.TopicPartition]*coordinator.OffsetCommit{}}
		o.byName[c.Group] = g
		o.bytes += coordinator.GroupBytes
	}
	tp := naming.TopicPartition{Topic: c.Topic, Partition: c.Partition}
	if old := g.commits[tp]; old != nil {
		o.count(g, old, -1)
		delete(g.commits, tp)
	}
	if !c.Tombstone { // klogfs groups --delete writes them
		g.commits[tp] = &c
		o.count(g, &c, 1)
	}
	if len(g.commits) == 0 {
		delete(o.byName, c.Group)
		o.bytes -= coordinator.GroupBytes
	}
}

// count adds a commit to the sizes, or subtracts it with −1.
func (o *overlay) count(g *overlayGroup, c *coordinator.OffsetCommit, sign int) {
	text := coordinator.CommitText(c.Group, c.Topic, len(c.Metadata))
	g.text += sign * text
	o.bytes += sign * coordinator.CommitBytes(text)
}

// checkRoom returns coordinator.ErrNoRoom if a group can't add commits. The caller must hold mu.
func (o *overlay) checkRoom(group string, commits map[naming.TopicPartition]groups.Committed) error {
	has := o.group(group)
	var growth coordinator.Growth
	for tp, c := range commits {
		before := -1
		if old := has.commits[tp]; old != nil {
			before = len(old.Metadata)
		}
		growth.Add(group, tp.Topic, len(c.Metadata), before)
	}
	spare := o.limit / 4 // for the metadata of existing offsets
	if growth.New && o.bytes >= o.limit || growth.Longer && o.bytes >= o.limit+spare {
		return coordinator.CommitsFull("start klogfs again, and delete unused groups from its --state-dir if it has one")
	}
	return growth.Check(has.text)
}

func (o *overlay) commit(group string, topics *source.Catalog, commits map[naming.TopicPartition]groups.Committed) error {
	if err := groups.ValidateName(group); err != nil && group != "" { // a broker takes commits for the empty name
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.checkRoom(group, commits); err != nil {
		return fmt.Errorf("commit for group %.200q: %w", group, err)
	}
	var changed []coordinator.OffsetCommit
	var records []format.ProducerRecord
	has := o.group(group)
	for tp, c := range commits {
		old := cmp.Or(has.commits[tp], &coordinator.OffsetCommit{})
		now := coordinator.OffsetCommit{
			Group: group, Topic: tp.Topic, Partition: tp.Partition, Offset: c.Offset, LeaderEpoch: c.LeaderEpoch, Metadata: c.Metadata,
			CommitTimestamp: old.CommitTimestamp,
		}
		if t := topics.ByName[tp.Topic]; t != nil {
			now.TopicID = t.ID
		}
		if now == *old { // consumers commit every few seconds, also at the end of a log
			continue
		}
		now.CommitTimestamp = time.Now().UnixMilli()
		changed = append(changed, now)
		if o.log != nil {
			records = append(records, format.ProducerRecord{Timestamp: -1, Key: now.Key(), Value: now.Value()})
		}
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
func (o *overlay) apply(group string, topics *source.Catalog, commits map[naming.TopicPartition]groups.Committed) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for tp, c := range o.group(group).commits {
		if t := topics.ByName[tp.Topic]; t != nil && t.ID == c.TopicID {
			commits[tp] = groups.Committed{Offset: c.Offset, LeaderEpoch: c.LeaderEpoch, Metadata: c.Metadata, Timestamp: c.CommitTimestamp}
		}
	}
}

func (o *overlay) groups() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.byName))
}

func (o *overlay) close() error {
	if o.store == nil {
		return nil
	}
	return o.store.Close()
}
