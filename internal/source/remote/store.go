package remote

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/batch"
	"klogfs/internal/base/lasting"
	"klogfs/internal/base/lru"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/fetched"
	"klogfs/internal/source/tree"
	"klogfs/logstore/keys"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// Store is a cluster. It is a source.Source and a source.Store.
type Store struct {
	*activity.Monitor
	nothingPending

	can     source.Abilities
	client  Client
	opts    source.Options
	started time.Time
	// ctx ends when the store is closed.
	ctx   context.Context
	close context.CancelFunc

	catalog    catalog
	conditions lasting.Tracker

	// cachingHead is locked while a head is written to the cache, so that a slow disk holds up the next one.
	cachingHead sync.Mutex
	cache       *ring
	budget      *batch.Budget
	indexes     lru.Cache[indexKey, *index]
	// located has the batches of the record that was looked up last in each partition, by its ID. They are read next.
	located lru.Cache[uint32, extent]
	// fetchRoom is for the batches that readers fetch ahead, and decodeRoom for their text.
	fetchRoom, decodeRoom allowance
	// nextRoom is for fetchNext.
	nextRoom     *semaphore.Weighted
	searchWindow *searchWindow
	// keyed has each *Topic with indexes of keys. They share keyBudget.
	keyed     sync.Map
	keyBudget *keys.Budget

	fetches, fetchedBytes, producedBatches atomic.Int64
	// searchedBytes is the total for the trafficShare of each fetcher.
	searchedBytes atomic.Int64
	// replaced has the time at which a topic without an ID was last found to have other records, by its name.
	replaced sync.Map
	// polled has the IDs of the leaders that pollEnds has just asked.
	polled sync.Map
	// wasEmpty is set if the last call of surveyUnlessEmpty has found no records.
	wasEmpty atomic.Bool
	// isKafka is set once the only broker has turned out not to be klogfs serve.
	isKafka atomic.Bool
	// fetchesByID is Fetched.ByID of the last fetch.
	fetchesByID atomic.Bool
	// deniedGroups has the groups whose offsets were denied, and deniedSizes the brokers that denied their logs' sizes.
	deniedGroups, deniedSizes denials
}

// Without these lines, a renamed method would silently change a mount.
var (
	_, _ source.PreparedTarget   = (*Topic)(nil), (*Partition)(nil)
	_    source.FetchedPartition = (*Partition)(nil)
)

// Limits of the memory of a store.
const (
	indexesMemory = 16 << 20
	locatedMemory = 16 << 20
	fetchMemory   = 56 << 20
	nextMemory    = 96 << 20
	// decodePerCore is for decoding ahead. All cores together get at most an eighth of the memory for decoding.
	decodePerCore = 3 << 20
)

// smallReads is source.Info.SmallReads.
const smallReads = 2048

// Open reads the topics of a cluster. It closes the client with the store, or if it fails.
func Open(ctx context.Context, client Client, opts source.Options) (*Store, error) {
	opts.Log, opts.DecodeBudget = cmp.Or(opts.Log, slog.New(slog.DiscardHandler)), cmp.Or(opts.DecodeBudget, batch.DefaultMaxBytes)
	s := &Store{
		client: client, opts: opts, started: time.Now(), budget: batch.NewBudget(opts.DecodeBudget),
		catalog: catalog{peers: cluster.NewPeers(client.Seeds()), topics: map[string]*Topic{}, deleted: map[string]time.Time{}},
		indexes: lru.NewShared[indexKey, *index](indexesMemory), located: lru.NewShared[uint32, extent](locatedMemory),
		nextRoom: semaphore.NewWeighted(nextMemory), searchWindow: newSearchWindow(),
		keyBudget: keys.NewBudget(cmp.Or(opts.KeyMemory, keyMemory), nil, ""),
	}
	s.fetchRoom.left.Store(fetchMemory)
	s.decodeRoom.left.Store(min(decodePerCore*int64(runtime.GOMAXPROCS(0)), opts.DecodeBudget/8))
	var err error
	if s.cache, err = newRing(opts.CacheDir, opts.CacheBytes); err != nil {
		client.Close()
		return nil, err
	}
	s.Monitor = &activity.Monitor{Started: s.started, Logs: s.sampleLogs, Commits: s.groupOffsets}
	s.can = source.Abilities{
		Describe: func(st *tree.Status) { st.Cluster = new(s.status()) }, Metrics: s.collect,
		TopicEnds: s.topicEnds, GroupState: s.groupState, GroupExpires: s.GroupExpires, AfterTopicChange: s.catalog.afterDeletion.Add,
		ListedSize: s.listedSize, IsJustAnnounced: isJustAnnounced, KnownEnd: knownEnd, PollEnds: s.pollEnds, Monitor: s.Monitor,
		WholeTopics: &source.WholeTopics{
			Bounds: s.topicBounds, NewReader: s.newReader, Offsets: offsetsOf, Unmeasured: unmeasured, Size: textSize, TextPerByte: textPerByte,
		},
	}
	s.ctx, s.close = context.WithCancel(context.Background())
	if err = s.readFirstTopics(ctx); err == nil {
		err = s.checkAdvertised(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Close makes all operations fail with ErrClosed, and removes the cache.
func (s *Store) Close() error {
	s.close()
	defer s.client.Close()
	return s.cache.close()
}

// Info implements source.Source.
func (s *Store) Info() source.Info {
	return source.Info{
		Name: s.Name(), What: "a Kafka cluster", SkipCorrupt: s.opts.SkipCorrupt, Timeout: s.opts.Timeout, Volatile: true, Readers: fetched.Readers(),
		Partitioner: s.opts.Partitioner, ClusterID: s.client.ID(), SmallReads: smallReads,
	}
}

// LogDirs returns none.
func (*Store) LogDirs() []string { return nil }

// Name returns the address of the cluster.
func (s *Store) Name() string {
	var addresses []string
	for _, b := range s.client.Seeds() {
		addresses = append(addresses, b.Address)
	}
	return cluster.Scheme + strings.Join(addresses, ",")
}

// Writable reports whether changes are sent to the cluster, which may still refuse them.
func (s *Store) Writable() bool { return !s.opts.ReadOnly }

// ReadsCommitted reports whether readers get only committed records.
func (s *Store) ReadsCommitted() bool { return s.opts.Isolation == txn.ReadCommitted }

// SkipsCorrupt reports whether views skip damaged batches.
func (s *Store) SkipsCorrupt() bool { return s.opts.SkipCorrupt }

func (s *Store) checkWritable() error {
	if s.opts.ReadOnly {
		return partition.ErrReadOnly
	}
	return nil
}

// newDecoding returns memory to decode batches. The caller must release it.
func (s *Store) newDecoding(ctx context.Context) *batch.Decoding {
	d := batch.NewDecodingFor(ctx)
	d.Decoder.Budget, d.Decoder.Expect = s.budget, 0
	return d
}

// Abilities implements source.Store.
func (s *Store) Abilities() *source.Abilities { return &s.can }
