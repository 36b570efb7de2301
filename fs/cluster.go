//nolint:revive // the interfaces in store.go document these methods
package fs

import (
	"context"

	"klogfs/internal/source/remote"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/produce"
	"klogfs/logstore/textfile"
)

// Cluster returns a cluster as a Store. Most methods are those of remote; the types in this file only convert what the
// others return.
func Cluster(store *remote.Store) Store { return clusterStore{store} }

// remoteStore is a Store whose operations wait for a cluster, and may do so for long.
type remoteStore interface{ Status() remote.Status }

var (
	_ remoteStore  = clusterStore{}
	_ remoteTarget = clusterTopic{}
	_ remoteTarget = clusterPartition{}
	_ endsFinder   = clusterStore{}
	_ fetcher      = clusterPartition{}

	_ defaultsFinder      = clusterStore{}
	_ identifiedPartition = clusterPartition{}
	_ measurableText      = clusterText{}
	_ numberedText        = clusterText{}
)

type clusterStore struct{ *remote.Store }

func (clusterStore) LogDirs() []string { return nil }

func (clusterStore) AwaitGroups(context.Context) error { return nil }

func (clusterStore) SyncOffsets(string) error { return nil }

func (s clusterStore) Partition(ctx context.Context, tp logstore.TopicPartition) (Partition, error) {
	p, err := s.Store.Partition(ctx, tp)
	return clusterPartition{p, s.Writable()}, err
}

func (s clusterStore) Partitions(ctx context.Context) (all []Partition) {
	for _, t := range s.Topics(ctx) {
		all = append(all, clusterTopic{t, s.Writable()}.Partitions()...)
	}
	return all
}

func (s clusterStore) TopicLog(ctx context.Context, name string) (TopicLog, error) {
	t, err := s.Store.Topic(ctx, name)
	return clusterTopic{t, s.Writable()}, err
}

func (s clusterStore) Topic(ctx context.Context, name string) (logstore.Topic, error) {
	t, err := s.Store.Topic(ctx, name)
	if err != nil {
		return logstore.Topic{}, err
	}
	return t.Describe(), nil
}

func (s clusterStore) TopicConfig(ctx context.Context, name string) (map[string]string, error) {
	t, err := s.Store.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	return t.OwnConfig(ctx)
}

func (s clusterStore) EffectiveConfig(ctx context.Context, name string) (map[string]config.Value, error) {
	t, err := s.Store.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	return t.EffectiveConfig(ctx)
}

func (s clusterStore) TopicDefaults(ctx context.Context, name string) (config.Server, error) {
	t, err := s.Store.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	return t.Defaults(ctx)
}

func (s clusterStore) CheckConfig(ctx context.Context, name string, change config.Change) error {
	t, err := s.Store.Topic(ctx, name)
	if err != nil {
		return err
	}
	return t.CheckConfig(ctx, change)
}

func (s clusterStore) Configure(ctx context.Context, name string, change config.Change) error {
	t, err := s.Store.Topic(ctx, name)
	if err != nil {
		return err
	}
	return t.Configure(ctx, change)
}

func (s clusterStore) GroupPosition(ctx context.Context, group string, tp logstore.TopicPartition) (groups.Position, error) {
	p, err := s.Store.Partition(ctx, tp)
	if err != nil {
		return groups.Position{}, err
	}
	return p.GroupPosition(ctx, group)
}

func (s clusterStore) OpenGroup(ctx context.Context, group string, tp logstore.TopicPartition, f logstore.Format) (GroupReader, error) {
	p, err := s.Store.Partition(ctx, tp)
	if err != nil {
		return nil, err
	}
	r, err := p.OpenGroup(ctx, group, f)
	return groupReader{r}, err
}

type clusterTopic struct {
	*remote.Topic
	writable bool
}

func (t clusterTopic) Writable() bool { return t.writable }

func (clusterTopic) Sync() error { return nil }

func (t clusterTopic) Partitions() (all []Partition) {
	for _, p := range t.Topic.Partitions() {
		all = append(all, clusterPartition{p, t.writable})
	}
	return all
}

func (t clusterTopic) NewLineWriter(f logstore.Format) Writer {
	return produce.NewLineWriter(t.Topic, f)
}

func (t clusterTopic) NewValueWriter(key []byte) ValueWriter {
	return produce.NewValueWriter(t.Topic, key)
}

// clusterPartition has nothing to wait for, refresh or sync: each operation asks the cluster.
type clusterPartition struct {
	*remote.Partition
	writable bool
}

func (p clusterPartition) Writable() bool { return p.writable }

func (p clusterPartition) identity() string { return p.TopicID() }

func (clusterPartition) Sync() error { return nil }

func (clusterPartition) Refresh() error { return nil }

func (clusterPartition) AwaitReady(context.Context) error { return nil }

func (clusterPartition) AwaitTransactions(context.Context) error { return nil }

func (p clusterPartition) NewLineWriter(f logstore.Format) Writer {
	return produce.NewLineWriter(p.Partition, f)
}

func (p clusterPartition) NewValueWriter(key []byte) ValueWriter {
	return produce.NewValueWriter(p.Partition, key)
}

func (p clusterPartition) Locate(ctx context.Context, offset int64) (Record, error) {
	r, err := p.Partition.Locate(ctx, offset)
	return clusterRecord{r}, err
}

func (p clusterPartition) Offsets(from int64) Offsets { return p.Partition.Offsets(from) }

func (p clusterPartition) Select(f logstore.Format, only logstore.Selection) Text {
	return clusterText{p.Partition.Select(f, only)}
}

func (p clusterPartition) Follow(ctx context.Context, f logstore.Format) (Follower, error) {
	r, err := p.Partition.Follow(ctx, f)
	return follower{r}, err
}

type clusterRecord struct{ *remote.Record }

func (clusterRecord) Stale() bool { return false }

func (r clusterRecord) WithSchemas(ctx context.Context, schemas format.Schemas) (Record, error) {
	with, err := r.Record.WithSchemas(ctx, schemas)
	return clusterRecord{with}, err
}

func (r clusterRecord) locateNear(ctx context.Context, offset int64) (Record, error) {
	near, err := r.LocateNear(ctx, offset)
	return clusterRecord{near}, err
}

type clusterText struct{ *remote.Text }

func (t clusterText) Announce(ctx context.Context) (int64, bool, error) {
	size, err := t.Text.Announce(ctx)
	return size.Bytes, size.Exact, err
}

func (t clusterText) Open() TextReader { return textReader{textfile.OpenText(t.Text)} }
