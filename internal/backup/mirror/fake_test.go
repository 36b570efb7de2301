package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/quota"
	"klogfs/logstore/layout"
)

// fakeCluster answers like three brokers. The tests in internal/test/interop use real ones; this one lets a week pass in
// a moment.
type fakeCluster struct {
	mu      sync.Mutex
	changed chan struct{}
	id      string
	topics  map[string]*fakeTopic
	// down has the errors of the brokers that don't answer. Broker 0 is the one that answers Metadata.
	down     map[int32]error
	settings cluster.Settings
	quotas   quota.List
	// withholdsACLs makes ReadSettings wait until its context ends.
	withholdsACLs bool
	// throttled leaves all fetches empty.
	throttled bool
	// fillsFetches makes a fetch take all that fits of one partition before the next. Otherwise each gets a little.
	fillsFetches bool
	// hidesTiers keeps the brokers from telling fakeLog.localStart.
	hidesTiers bool
	// brokers is the number of brokers in the metadata, if it isn't three.
	brokers int32
	fakeGroups
}

type fakeTopic struct {
	id     string
	config map[string]string
	logs   []*fakeLog
	// hidden is the error that broker 0 has for the topic.
	hidden error
	// configErr is the error for its configuration.
	configErr error
}

type fakeLog struct {
	leader     cluster.Leader
	epochs     []layout.Epoch
	batches    []fakeBatch
	start, end int64
	cleaned    int // the number of batches at the last cleaning
	err        error
	// withheld is the number of offsets after the high watermark. If mute is set, fetches return no batches.
	withheld int64
	mute     bool
	// A fetch below localStart reads from tiered storage.
	localStart int64
}

type fakeBatch struct {
	batch.Header
	raw        []byte
	key, value string
	cleaned    bool
	horizon    time.Time // from when on the cleaner removes a tombstone
}

// change calls a function that changes the cluster.
func (c *fakeCluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	close(c.changed)
	c.changed = make(chan struct{})
}

// create creates a topic, or replaces it, and returns its first partition. config has keys and values.
func (c *fakeCluster) create(name string, config ...string) *fakeLog {
	t := &fakeTopic{id: layout.NewUUID(), config: map[string]string{"segment.bytes": "600"}, logs: []*fakeLog{newFakeLog()}}
	for pair := range slices.Chunk(config, 2) {
		t.config[pair[0]] = pair[1]
	}
	c.topics[name] = t
	return t.logs[0]
}

func newFakeLog() *fakeLog { return &fakeLog{epochs: []layout.Epoch{{}}} }

func (l *fakeLog) append(raw []byte, key, value string) {
	batch.SetBaseOffset(raw, l.end)
	batch.SetPartitionLeaderEpoch(raw, l.leader.Epoch)
	h, _ := batch.ParseHeader(raw)
	l.batches, l.end = append(l.batches, fakeBatch{Header: h, raw: raw, key: key, value: value}), h.NextOffset()
}

// elect makes the next broker the leader. It lacks some of the last batches, but none that were cleaned.
func (l *fakeLog) elect(lacks int) {
	if keep := max(len(l.batches)-lacks, l.cleaned); keep < len(l.batches) {
		l.batches, l.end = l.batches[:keep], 0
		if keep > 0 {
			l.end = l.batches[keep-1].NextOffset()
		}
	}
	l.start = min(l.start, l.end)
	l.leader = cluster.Leader{ID: (l.leader.ID + 1) % 3, Epoch: l.leader.Epoch + 1}
	l.epochs = slices.DeleteFunc(l.epochs, func(e layout.Epoch) bool { return e.StartOffset >= l.end })
	l.epochs = append(l.epochs, layout.Epoch{Epoch: l.leader.Epoch, StartOffset: l.end})
}

// clean removes the older records of each key. As in Kafka, a tombstone stays for delete.retention.ms after its first
// cleaning, whatever its timestamp is (KIP-534).
func (l *fakeLog) clean() {
	seen := map[string]bool{}
	l.cleaned = len(l.batches)
	for i, b := range slices.Backward(l.batches) {
		if b.horizon.IsZero() {
			l.batches[i].horizon = time.Now().Add(day)
		}
		expired := b.value == "" && time.Now().After(l.batches[i].horizon) && i < len(l.batches)-1
		l.batches[i].cleaned, seen[b.key] = b.ProducerID < 0 && (seen[b.key] || expired), true
	}
}

// read follows Partition.readRecords.
func (l *fakeLog) read(broker int32, at cluster.Position, maxBytes int) cluster.Answer {
	a := cluster.Answer{Asked: at, LogStart: l.start, HighWatermark: l.end - l.withheld, Err: l.err}
	end := cluster.EpochEnd{LeaderEpoch: at.LastEpoch, EndOffset: l.end}
	for _, e := range slices.Backward(l.epochs) {
		if e.Epoch <= at.LastEpoch {
			end.LeaderEpoch = e.Epoch
			break
		}
		end.EndOffset = e.StartOffset
	}
	switch {
	case a.Err != nil:
	case l.leader.ID != broker, l.leader.Epoch != at.LeaderEpoch && !at.ByName:
		a.Err = cluster.ErrNoLeader
	case at.Offset < l.start, at.LastEpoch > l.leader.Epoch, at.LastEpoch < 0 && at.Offset > l.end:
		a.Err = cluster.ErrOutOfRange
	case at.LastEpoch >= 0 && (end.LeaderEpoch < at.LastEpoch || end.EndOffset < at.Offset):
		a.Diverging = &end
	case l.mute:
	case at.Peek && l.end%2 == 0: // only one partition of an answer gets a batch that is above the limit
	default:
		for _, b := range l.batches {
			if !b.cleaned && b.LastOffset() >= at.Offset && b.LastOffset() < a.HighWatermark && len(a.Batches) < maxBytes {
				if a.Batches == nil {
					maxBytes = max(maxBytes, len(b.raw))
				}
				a.Batches = append(a.Batches, b.raw[:min(len(b.raw), maxBytes-len(a.Batches))]...)
			}
		}
	}
	return a
}

func (*fakeCluster) ID() string { return "fake" }

func (t *fakeTopic) describe() cluster.Topic {
	described := cluster.Topic{ID: t.id, ReplicationFactor: 3}
	for _, l := range t.logs {
		described.Leaders = append(described.Leaders, l.leader)
	}
	return described
}

func (c *fakeCluster) Metadata(context.Context) (cluster.Metadata, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := cluster.Metadata{Brokers: map[int32]cluster.Broker{}, Topics: map[string]cluster.Topic{}}
	if c.id != c.ID() {
		return m, cluster.ErrOtherCluster
	}
	for id := range cmp.Or(c.brokers, 3) {
		m.Brokers[id] = cluster.Broker{ID: id, Address: fmt.Sprint("broker", id)}
	}
	for name, t := range c.topics {
		if t.hidden == nil {
			m.Topics[name] = t.describe()
		}
	}
	return m, c.down[0]
}

func (c *fakeCluster) FindTopics(_ context.Context, b cluster.Broker, names []string) (map[string]cluster.Topic, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := map[string]cluster.Topic{}
	for _, name := range names {
		switch t := c.topics[name]; {
		case t == nil:
			found[name] = cluster.Topic{Err: cluster.ErrUnknownTopic}
		case t.hidden != nil && (b.ID == 0 || !cluster.IsTemporary(t.hidden)):
			found[name] = cluster.Topic{Err: t.hidden}
		default:
			found[name] = t.describe()
		}
	}
	return found, c.down[b.ID]
}

func (c *fakeCluster) TopicConfigs(_ context.Context, names []string, found func(string, cluster.TopicConfig)) error {
	for _, name := range names {
		config := cluster.TopicConfig{Err: cluster.ErrUnknownTopic}
		c.mu.Lock()
		if t := c.topics[name]; t != nil {
			config = cluster.TopicConfig{Own: maps.Clone(t.config), Err: t.configErr}
		}
		c.mu.Unlock()
		found(name, config)
	}
	return nil
}

func (c *fakeCluster) ReadSettings(ctx context.Context, s *cluster.Settings, failed map[string]error) {
	if c.withholdsACLs {
		<-ctx.Done()
		failed["acls"] = ctx.Err()
		return
	}
	*s = c.settings
}

func (c *fakeCluster) LogEnds(_ context.Context, b cluster.Broker, epochs map[naming.TopicPartition]int32) map[naming.TopicPartition]cluster.LogEnd {
	c.mu.Lock()
	defer c.mu.Unlock()
	ends := map[naming.TopicPartition]cluster.LogEnd{}
	for tp, epoch := range epochs {
		switch t := c.topics[tp.Topic]; {
		case t == nil || int(tp.Partition) >= len(t.logs):
			ends[tp] = cluster.LogEnd{Err: cluster.ErrUnknownTopic}
		case epoch < 0:
			ends[tp] = cluster.LogEnd{Offset: -1}
		case t.logs[tp.Partition].leader != cluster.Leader{ID: b.ID, Epoch: epoch}:
			ends[tp] = cluster.LogEnd{Err: cluster.ErrNoLeader}
		default:
			ends[tp] = cluster.LogEnd{Offset: t.logs[tp.Partition].end, Err: c.down[b.ID]}
		}
	}
	return ends
}

func (c *fakeCluster) NewSession(b cluster.Broker) cluster.Session {
	return &fakeSession{c, b.ID, map[cluster.Partition]cluster.Position{}, map[cluster.Partition][2]int64{}, 0}
}

type fakeSession struct {
	c         *fakeCluster
	broker    int32
	positions map[cluster.Partition]cluster.Position
	// told has the last log start offset and high watermark that were sent.
	told map[cluster.Partition][2]int64
	// turn counts the calls of Reorder.
	turn int
}

func (s *fakeSession) Set(p cluster.Partition, at cluster.Position) { s.positions[p] = at }
func (s *fakeSession) Remove(p cluster.Partition)                   { delete(s.positions, p) }
func (s *fakeSession) Reset()                                       { clear(s.told) }
func (*fakeSession) Recycle()                                       {}
func (s *fakeSession) Reorder()                                     { s.turn++ }
func (s *fakeSession) Close()                                       {}

func (s *fakeSession) Fetch(ctx context.Context, maxBytes int) ([]cluster.Answer, error) {
	for timeout := time.After(500 * time.Millisecond); ; {
		answers, changed, err := s.read(maxBytes)
		if len(answers) > 0 || err != nil {
			sleep(ctx, time.Millisecond, nil) // the cluster can change meanwhile
			return answers, err
		}
		select {
		case <-changed:
		case <-timeout:
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (s *fakeSession) read(maxBytes int) (answers []cluster.Answer, changed <-chan struct{}, err error) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if s.c.throttled {
		return nil, nil, cluster.ErrThrottled
	}
	if err := s.c.down[s.broker]; err != nil {
		s.Reset()
		return nil, nil, err
	}
	if !s.c.fillsFetches {
		maxBytes = min(maxBytes, 1000)
	}
	starved := s.starved()
	for p, at := range s.positions {
		a := cluster.Answer{Asked: at, Err: cluster.ErrUnknownTopic}
		if t := s.c.topics[at.Topic]; t != nil && (at.ByName || layout.ParseUUID(t.id) == p.TopicID) {
			a = t.logs[p.Number].read(s.broker, at, maxBytes)
		}
		if starved[p] {
			a.Batches = nil
		}
		if s.c.fillsFetches {
			maxBytes -= len(a.Batches)
		}
		a.Partition = p
		offsets := [2]int64{a.LogStart, a.HighWatermark}
		if told, ok := s.told[p]; !ok || told != offsets || a.Err != nil || a.Diverging != nil || a.Batches != nil {
			answers, s.told[p] = append(answers, a), offsets
		}
	}
	return answers, s.c.changed, nil
}

// localStart returns that of a partition's log. The caller must hold the cluster's lock.
func (s *fakeSession) localStart(p cluster.Partition) int64 {
	if t := s.c.topics[s.positions[p].Topic]; t != nil && int(p.Number) < len(t.logs) {
		return t.logs[p.Number].localStart
	}
	return 0
}

func (s *fakeSession) LocalStarts(_ context.Context, partitions []cluster.Partition) map[cluster.Partition]int64 {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	starts := map[cluster.Partition]int64{}
	for _, p := range partitions {
		if !s.c.hidesTiers {
			starts[p] = s.localStart(p)
		}
	}
	return starts
}

// starved returns the partitions after the first one that is read from tiered storage, which takes the whole limit.
func (s *fakeSession) starved() map[cluster.Partition]bool {
	isTiered := func(p cluster.Partition) bool { return s.positions[p].Offset < s.localStart(p) }
	order := slices.Collect(maps.Keys(s.positions))
	if !slices.ContainsFunc(order, isTiered) {
		return nil
	}
	slices.SortFunc(order, func(a, b cluster.Partition) int {
		return cmp.Or(cmp.Compare(s.positions[a].Topic, s.positions[b].Topic), cmp.Compare(a.Number, b.Number))
	})
	first := s.turn % len(order)
	order = slices.Concat(order[first:], order[:first])
	starved := map[cluster.Partition]bool{}
	for _, p := range order[slices.IndexFunc(order, isTiered)+1:] {
		starved[p] = true
	}
	return starved
}
