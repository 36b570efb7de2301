package verdict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/backup"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// fetchMemory limits the bytes of all fetches that are in flight or being compared.
const fetchMemory = 32 << 20

// comparison compares a backup with a cluster once.
type comparison struct {
	*remote
	*findings
	backup *examined
	opts   Options
	result *Comparison
	// common has the topics that are the same on both sides, as the cluster has them.
	common map[string]cluster.Topic
	// memory has fetchMemory, and readers a place for each goroutine that may read the backup.
	memory  *semaphore.Weighted
	readers chan struct{}
	// mirrorRuns looks at the backup at its first call.
	mirrorRuns func() bool
}

// compare adds the differences to a verdict. only is as for look.
func compare(ctx context.Context, b *examined, v *Verdict, opts Options, only map[string]bool) error {
	if id := opts.Cluster.ID(); len(b.ClusterIDs) > 0 && !slices.Contains(b.ClusterIDs, id) {
		v.add(Problem{Kind: Differs, Text: fmt.Sprintf("the backup is of cluster %s, but this is cluster %s: check the address", v.ClusterID, id), key: "cluster"})
		return nil
	}
	c := &comparison{
		remote: newRemote(opts.Cluster, opts.Timeout), findings: &v.findings, backup: b, opts: opts,
		result: &Comparison{LeftOut: []string{}}, common: map[string]cluster.Topic{},
		memory: semaphore.NewWeighted(fetchMemory), readers: make(chan struct{}, runtime.GOMAXPROCS(0)),
		mirrorRuns: sync.OnceValue(b.mirrorRuns),
	}
	meta, err := c.readMetadata(ctx)
	if err != nil {
		return err
	}
	c.compareTopics(meta)
	c.explainUnlisted(ctx, meta)
	var groups, settings findings
	var others sync.WaitGroup
	if b.Kind != backup.KindSetAside { // it has only a part of these
		others.Go(func() { c.compareGroups(ctx, &groups) })
	}
	if b.Kind != backup.KindSetAside && len(b.only) == 0 {
		others.Go(func() { c.compareClusterSettings(ctx, &settings) })
	}
	compacted := c.compareTopicSettings(ctx)
	if b.HasDeletedEarly(b.store.LogDirs()[0]) {
		c.note("the records aren't compared, because the cluster has deleted them")
	} else {
		c.comparePartitions(ctx, c.pairs(compacted, only))
	}
	others.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	v.Problems = append(v.Problems, slices.Concat(groups.Problems, settings.Problems)...)
	v.Notes = append(v.Notes, slices.Concat(groups.Notes, settings.Notes)...)
	v.Comparison = c.result
	return nil
}

// compareTopics finds the common topics, and reports the cluster's others.
func (c *comparison) compareTopics(meta *cluster.Metadata) {
	for _, name := range slices.Sorted(maps.Keys(meta.Topics)) {
		theirs := meta.Topics[name]
		own := c.backup.topics[name]
		switch {
		case !c.backup.selects(name):
		case name == naming.GroupsTopic && (own == nil || c.backup.pollsGroups()): // the groups themselves are compared
		case !c.backup.follows(name):
			c.leaveOut(name)
		case theirs.Err != nil:
			c.notCompared("topic "+name, theirs.Err)
		case own == nil && name == naming.TransactionsTopic: // the first transaction has created it, so it is new records
			c.note("the backup has no %s yet", name)
		case own == nil:
			c.differs("topic "+name, "topic", "the backup lacks it%s", c.adviseOfNewTopic())
		case own.LogID != "" && theirs.ID != "" && own.LogID != theirs.ID && !backup.IsMadeUp(own.LogID):
			c.differs("topic "+name, "topic", "it was created again: the backup has the one with ID %s, the cluster %s", own.LogID, theirs.ID)
		default:
			c.common[name] = theirs
			c.comparePartitionNumbers(name)
		}
	}
	c.noteNames("the mirror was told to leave out %s", c.result.LeftOut)
}

func (c *comparison) leaveOut(topic string) {
	if c.backup.Kind == backup.KindMirror {
		c.result.LeftOut = append(c.result.LeftOut, topic)
	}
}

// adviseOfNew returns what to do about something that only the cluster has. The cluster doesn't tell since when.
func (c *comparison) adviseOfNew() string {
	if c.backup.Kind == backup.KindMirror {
		return "; if it is newer than the backup, run the mirror again"
	}
	return "; if it is newer than the backup, make a new one"
}

func (c *comparison) adviseOfNewTopic() string {
	if m := c.backup.Mirror; m != nil && m.Status != nil && m.Status.Selection == nil {
		return "; if it is newer than the backup, or you have left it out, run the mirror again, which also records --topic and --exclude"
	}
	return c.adviseOfNew()
}

func (c *comparison) comparePartitionNumbers(name string) {
	own := c.backup.topics[name]
	partitions := int32(len(c.common[name].Leaders))
	var lacking []string
	for number := range partitions {
		if own.Logs[number] == nil {
			lacking = append(lacking, naming.TopicPartition{Topic: name, Partition: number}.String())
		}
	}
	if lacking != nil && c.backup.Kind != backup.KindSetAside { // the topic may have grown since
		c.differs("topic "+name, "partitions", "the backup lacks %s", usertext.Summary(lacking))
	}
	if own.Partitions > partitions {
		c.differs("topic "+name, "partitions", "the backup has %d partitions, but the cluster only %d", own.Partitions, partitions)
	}
}

// explainUnlisted finds out why the cluster doesn't list topics of the backup. It also hides those without an ACL.
func (c *comparison) explainUnlisted(ctx context.Context, meta *cluster.Metadata) {
	names := slices.DeleteFunc(c.backup.topicNames(), func(name string) bool {
		_, listed := meta.Topics[name]
		return listed || !c.backup.follows(name) || name == naming.GroupsTopic
	})
	if len(names) == 0 {
		return
	}
	found, err := c.findTopics(ctx, names)
	var deleted []string
	for _, name := range names {
		if errors.Is(found[name].Err, cluster.ErrUnknownTopic) {
			deleted = append(deleted, name)
		} else {
			c.notCompared("topic "+name, cmp.Or(err, found[name].Err, errors.New("only some brokers list it: try again")))
		}
	}
	c.noteNames("the cluster no longer has these topics of the backup: %s", deleted)
}

// findTopics asks any broker for some topics.
func (r *remote) findTopics(ctx context.Context, names []string) (found map[string]cluster.Topic, _ error) {
	err := r.retry(ctx, func(ctx context.Context) error {
		err := cluster.ErrNoLeader
		for _, b := range r.leaders.Known().Brokers {
			if found, err = r.FindTopics(ctx, b, names); err == nil {
				break
			}
		}
		return err
	})
	return found, err
}

// pairs returns the partitions whose records to compare, in order.
func (c *comparison) pairs(compacted, only map[string]bool) (pairs []*pair) {
	for _, name := range slices.Sorted(maps.Keys(c.common)) {
		t := c.common[name]
		for number := range int32(len(t.Leaders)) {
			logs := c.backup.topics[name].Logs[number]
			if logs == nil || only != nil && !only[logs[0].Name()] {
				continue
			}
			p := &pair{TopicPartition: logs[0].TopicPartition(), topicID: t.ID, log: logs[0], compacted: compacted[name]}
			p.backupEnd = p.log.EndOffset()
			if err := p.log.CheckUsable(); err != nil {
				p.err = localError{err}
			}
			pairs = append(pairs, p)
		}
	}
	return pairs
}
