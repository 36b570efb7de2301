package verdict

import (
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

func TestMain(m *testing.M) { fixture.Main(m) }

const (
	clusterID = "AAAAAAAAAAAAAAAAAAAAAQ"
	topicID   = "AAAAAAAAAAAAAAAAAAAAAg"
	otherID   = "AAAAAAAAAAAAAAAAAAAAAw"
	someTime  = 1_797_512_400_000
)

// testTopic is a topic with one partition, on either side.
type testTopic struct {
	id       string
	settings map[string]string
	start    int64
	batches  [][]byte
	aborted  []cluster.Aborted
}

func topicOf(batches ...[]byte) *testTopic {
	return &testTopic{id: topicID, settings: map[string]string{}, batches: batches}
}

func compactedOf(batches ...[]byte) *testTopic {
	return &testTopic{id: topicID, settings: map[string]string{"cleanup.policy": "compact"}, batches: batches}
}

func (t *testTopic) from(start int64) *testTopic {
	t.start = start
	return t
}

func (t *testTopic) end() int64 {
	end := t.start
	for h := range batch.All(slices.Concat(t.batches...)) {
		end = h.NextOffset()
	}
	return end
}

// records returns a batch at an offset. A record is KEY=VALUE, or KEY for a tombstone.
func records(t *testing.T, base int64, texts ...string) []byte {
	return testbatch.At(t, base, batch.BuilderOptions{}, func(b *batch.Builder) {
		for _, text := range texts {
			key, value, ok := strings.Cut(text, "=")
			if ok {
				b.Append(someTime, []byte(key), []byte(value), nil)
			} else {
				b.Append(someTime, []byte(key), nil, nil)
			}
		}
	})
}

// keeping returns what a cleaner leaves of a batch.
func keeping(t *testing.T, raw []byte, offsets ...int64) []byte {
	keep := func(r *batch.Record) bool { return slices.Contains(offsets, r.Offset) }
	cleaned, _, err := new(batch.Filter).Append(nil, raw, &batch.Retention{Keep: keep, KeepEmpty: true, Horizon: someTime + 1})
	if err != nil {
		t.Fatal(err)
	}
	return cleaned
}

// testMirror is the content of a mirror that has caught up.
type testMirror struct {
	topics map[string]*testTopic
	// groups has offsets for partition t-0.
	groups   map[string]int64
	settings cluster.Settings
	change   func(*status.Status)
}

// write writes the mirror to a new directory.
func (m testMirror) write(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "mirror")
	if err := m.open(t, dir).Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func (m testMirror) open(t *testing.T, dir string) *logstore.Mirror {
	store, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: clusterID})
	must(t, err)
	now := time.Now()
	s := status.Status{Summary: status.Summary{Updated: now, UpToDate: now, Selection: &status.Selection{}, PollsGroups: true}}
	d := backup.Description{Settings: m.settings, Topics: map[string]backup.TopicDescription{}}
	for name, topic := range m.topics {
		addTopic(t, store, name, topic)
		d.Topics[name] = backup.TopicDescription{ID: topic.id, Partitions: 1, Config: topic.settings}
	}
	commits := topicOf()
	for group, offset := range m.groups {
		c := coordinator.OffsetCommit{Group: group, Topic: "t", Offset: offset}
		commits.batches = append(commits.batches, testbatch.At(t, commits.end(), batch.BuilderOptions{}, func(b *batch.Builder) {
			b.Append(someTime, c.Key(), c.LastingValue(), nil)
		}))
	}
	if m.groups != nil {
		addTopic(t, store, naming.GroupsTopic, commits)
	}
	if m.change != nil {
		m.change(&s)
	}
	for name, content := range map[string]any{layout.MirrorStatusFile: s, layout.ClusterFile: d} {
		file, err := json.Marshal(content)
		must(t, err)
		must(t, store.ReplaceFile(name, file))
	}
	return store
}

func addTopic(t *testing.T, store *logstore.Mirror, name string, topic *testTopic) {
	logs, err := store.AddTopic(name, topic.id, 1, maps.Clone(topic.settings))
	must(t, err)
	if topic.start > 0 {
		must(t, logs[0].StartAt(topic.start))
	}
	for _, raw := range topic.batches {
		var fetched partition.Fetched
		must(t, fetched.Parse(raw))
		must(t, logs[0].AppendFetched(&fetched))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeCluster implements Cluster with one broker.
type fakeCluster struct {
	id       string
	topics   map[string]*testTopic
	groups   map[string]int64
	settings cluster.Settings

	mu sync.Mutex
	// before, if set, is called with the name of each method. Its error fails the request.
	before func(request string) error
}

// begin locks the cluster for a request.
func (c *fakeCluster) begin(request string) (end func(), _ error) {
	c.mu.Lock()
	if c.before == nil {
		return c.mu.Unlock, nil
	}
	return c.mu.Unlock, c.before(request)
}

func (c *fakeCluster) ID() string {
	if c.id == "" {
		return clusterID
	}
	return c.id
}

func (c *fakeCluster) Metadata(context.Context) (cluster.Metadata, error) {
	end, err := c.begin("Metadata")
	defer end()
	m := cluster.Metadata{Brokers: map[int32]cluster.Broker{0: {Address: "broker"}}, Topics: map[string]cluster.Topic{}}
	for name, t := range c.topics {
		m.Topics[name] = cluster.Topic{ID: t.id, Leaders: make([]cluster.Leader, 1)}
	}
	return m, err
}

func (c *fakeCluster) FindTopics(_ context.Context, _ cluster.Broker, names []string) (map[string]cluster.Topic, error) {
	end, err := c.begin("FindTopics")
	defer end()
	if err == nil {
		err = cluster.ErrUnknownTopic
	}
	return map[string]cluster.Topic{names[0]: {Err: err}}, nil
}

func (c *fakeCluster) TopicConfigs(_ context.Context, names []string, found func(string, cluster.TopicConfig)) error {
	end, err := c.begin("TopicConfigs")
	defer end()
	for _, name := range names {
		found(name, cluster.TopicConfig{Own: c.topics[name].settings, Inherited: map[string]string{"retention.ms": "604800000"}, Err: err})
	}
	return nil
}

func (c *fakeCluster) ReadSettings(_ context.Context, s *cluster.Settings, failed map[string]error) {
	end, err := c.begin("ReadSettings")
	defer end()
	*s = c.settings
	if err != nil {
		failed["acls"] = err
	}
}

func (c *fakeCluster) Ends(_ context.Context, _ cluster.Broker, replicas []cluster.Replica, at int64) (map[naming.TopicPartition]cluster.End, error) {
	end, err := c.begin("Ends")
	defer end()
	ends := map[naming.TopicPartition]cluster.End{}
	for _, r := range replicas {
		offset := c.topics[r.Topic].start
		if at == cluster.Latest {
			offset = c.topics[r.Topic].end()
		}
		ends[naming.TopicPartition{Topic: r.Topic}] = cluster.End{Offset: offset, Err: err}
	}
	return ends, nil
}

func (c *fakeCluster) LogEnds(context.Context, cluster.Broker, map[naming.TopicPartition]int32) map[naming.TopicPartition]cluster.LogEnd {
	return nil
}

// Fetch returns one batch at a time.
func (c *fakeCluster) Fetch(_ context.Context, r cluster.Replica, offset int64, _ int, _ time.Duration) (cluster.Fetched, error) {
	end, err := c.begin("Fetch")
	defer end()
	t := c.topics[r.Topic]
	switch {
	case err != nil:
		return cluster.Fetched{}, err
	case t == nil:
		return cluster.Fetched{}, cluster.ErrUnknownTopic
	case offset < t.start:
		return cluster.Fetched{}, cluster.ErrOutOfRange
	}
	f := cluster.Fetched{LogStart: t.start, End: t.end(), Aborted: t.aborted}
	for h, raw := range batch.All(slices.Concat(t.batches...)) {
		if h.LastOffset() >= offset {
			f.Batches = raw
			break
		}
	}
	return f, nil
}

func (c *fakeCluster) VisibleGroups(context.Context) ([]string, error) {
	end, err := c.begin("VisibleGroups")
	defer end()
	return slices.Collect(maps.Keys(c.groups)), err
}

func (c *fakeCluster) CommitsOfEach(_ context.Context, groups []string) map[string]cluster.GroupCommits {
	end, err := c.begin("CommitsOfEach")
	defer end()
	answers := map[string]cluster.GroupCommits{}
	for _, name := range groups {
		commits := map[naming.TopicPartition]cluster.Commit{}
		if offset, ok := c.groups[name]; ok {
			commits[naming.TopicPartition{Topic: "t"}] = cluster.Commit{Offset: offset}
		}
		answers[name] = cluster.GroupCommits{Commits: commits, Err: err}
	}
	return answers
}

// expect returns the verdict on a directory, after it has checked that its problems begin with some texts.
func expect(t *testing.T, dir string, opts Options, want ...string) *Verdict {
	t.Helper()
	if opts.Timeout == 0 {
		opts.Timeout = time.Minute
	}
	v, err := Reach(t.Context(), []string{dir}, opts)
	must(t, err)
	if !slices.EqualFunc(v.Problems, want, func(p Problem, start string) bool { return strings.HasPrefix(p.String(), start) }) {
		t.Errorf("got the problems %q, want %q", v.Problems, want)
	}
	return v
}

func onlyT(t *testTopic) map[string]*testTopic { return map[string]*testTopic{"t": t} }
