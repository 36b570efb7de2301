package logstore_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

const bucketDir = "/bucket"

// fakeBucket is a disk that claims to be a bucket, and records what would cost requests there.
type fakeBucket struct {
	*memdisk.Disk
	mu sync.Mutex
	// costly has the reads and the large writes, and touched the directories of partitions that were used.
	costly  []string
	touched map[string]bool
	// fail returns the error of a read.
	fail func(name string, from, to int64) error
}

func newFakeBucket(d *memdisk.Disk) *fakeBucket {
	return &fakeBucket{Disk: d, touched: map[string]bool{}}
}

func (b *fakeBucket) InBucket(name string) bool { return strings.HasPrefix(name, bucketDir) }

// clone returns the present state as another bucket.
func (b *fakeBucket) clone() *fakeBucket { return newFakeBucket(b.Kill()) }

// take returns what was costly since the last call.
func (b *fakeBucket) take() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	costly := b.costly
	b.costly = nil
	return costly
}

func (b *fakeBucket) touch(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if parts := strings.Split(name, "/"); len(parts) > 2 {
		if _, err := layout.ParseTopicPartition(parts[2]); err == nil {
			b.touched[parts[2]] = true
		}
	}
}

func (b *fakeBucket) List(name string) ([]disk.Info, error) {
	b.touch(name)
	return b.Disk.List(name)
}

func (b *fakeBucket) Stat(name string) (disk.Info, error) {
	b.touch(name)
	return b.Disk.Stat(name)
}

func (b *fakeBucket) Open(name string) (disk.File, error)   { return b.wrap(name, b.Disk.Open) }
func (b *fakeBucket) Edit(name string) (disk.File, error)   { return b.wrap(name, b.Disk.Edit) }
func (b *fakeBucket) Create(name string) (disk.File, error) { return b.wrap(name, b.Disk.Create) }

func (b *fakeBucket) wrap(name string, open func(string) (disk.File, error)) (disk.File, error) {
	b.touch(name)
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	return &bucketFile{f, b, name}, nil
}

type bucketFile struct {
	disk.File
	b    *fakeBucket
	name string
}

// ReadAt takes all logs and indexes for costly, except the last entry of a time index.
func (f *bucketFile) ReadAt(p []byte, off int64) (int, error) {
	suffix := filepath.Ext(strings.TrimSuffix(f.name, layout.SuffixSwap))
	if suffix != layout.SuffixLog && suffix != layout.SuffixOffset && (suffix != layout.SuffixTime || len(p) <= 12) {
		return f.File.ReadAt(p, off)
	}
	f.b.mu.Lock()
	f.b.costly = append(f.b.costly, fmt.Sprintf("read %d at %d of %s", len(p), off, f.name))
	fail := f.b.fail
	f.b.mu.Unlock()
	if fail != nil {
		if err := fail(f.name, off, off+int64(len(p))); err != nil {
			return 0, err
		}
	}
	return f.File.ReadAt(p, off)
}

func orFail(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// bucketMirror is a mirror with the topic t.
type bucketMirror struct {
	*logstore.Mirror
	t      *testing.T
	bucket *fakeBucket
}

func openBucketMirror(t *testing.T, b *fakeBucket) *bucketMirror {
	t.Helper()
	m, err := logstore.OpenMirror(bucketDir, logstore.MirrorOptions{ClusterID: "c", Disk: b})
	orFail(t, err)
	t.Cleanup(func() { _ = m.Close() }) // tests that depend on Close call it themselves
	return &bucketMirror{m, t, b}
}

func (m *bucketMirror) addTopic(partitions int32, settings map[string]string) {
	m.t.Helper()
	_, err := m.AddTopic("t", "AAAAAAAAAAAAAAAAAAAAAg", partitions, settings)
	orFail(m.t, err)
}

func (m *bucketMirror) log() *partition.Log { return m.Logs("t")[0] }

// state returns what a commit would have.
func (m *bucketMirror) state() (b *fakeBucket) {
	m.t.Helper()
	orFail(m.t, m.Freeze(func() { b = m.bucket.clone() }))
	return b
}

func appendFetched(t *testing.T, log *partition.Log, data []byte) {
	t.Helper()
	var f partition.Fetched
	orFail(t, f.Parse(data))
	orFail(t, log.AppendFetched(&f))
}

// openBucketReader opens a bucket whose mirror runs.
func openBucketReader(t *testing.T, d disk.FS) *logstore.Store {
	t.Helper()
	return openBucketState(t, d, true)
}

func openBucketState(t *testing.T, d disk.FS, hasWriter bool) *logstore.Store {
	t.Helper()
	s, err := logstore.Open([]string{bucketDir}, logstore.Options{Disk: d, ReadOnly: true, HasWriter: func(string) bool { return hasWriter }})
	orFail(t, err)
	t.Cleanup(func() { orFail(t, s.Close()) })
	return s
}

func firstPartition(t *testing.T, s *logstore.Store) *logstore.Partition {
	t.Helper()
	p, err := s.Partition(naming.TopicPartition{Topic: "t"})
	orFail(t, err)
	return p
}

func wantNoDamage(t *testing.T, d disk.FS) {
	t.Helper()
	_, err := check.Run(t.Context(), []string{bucketDir}, check.Options{Disk: d, Found: func(f check.Finding) {
		if f.Damage {
			t.Errorf("check: %+v", f)
		}
	}})
	orFail(t, err)
}

// leader makes the batches of a partition.
type leader struct {
	rng       *rand.Rand
	producers int64 // none if 0
	epoch     int32
	now       int64
	open      map[int64]bool
}

func newLeader(seed uint64, producers int64) *leader {
	return &leader{rng: rand.New(rand.NewPCG(seed, 0)), producers: producers, now: time.Now().Add(-time.Hour).UnixMilli(), open: map[int64]bool{}}
}

// batches returns n batches from an offset on. Producers with odd IDs use transactions.
func (l *leader) batches(offset int64, n int) (data []byte) {
	for range n {
		var opts batch.BuilderOptions
		if l.producers > 0 {
			id := l.rng.Int64N(l.producers)
			opts.Producer = &batch.Producer{ID: id, BaseSequence: int32(offset)}
			opts.Transactional = id%2 == 1
			opts.Control = l.open[id] && l.rng.IntN(3) > 0
			l.open[id] = opts.Transactional && !opts.Control
		}
		l.now += l.rng.Int64N(10) - 3
		var b batch.Builder
		if opts.Control {
			opts.Producer.BaseSequence = -1
			b.Begin(nil, opts)
			kinds := []batch.ControlType{batch.ControlAbort, batch.ControlCommit}
			b.Append(l.now, kinds[l.rng.IntN(2)].Key(), make([]byte, 6), nil)
		} else {
			b.Begin(nil, opts)
			for range 1 + l.rng.IntN(3) {
				b.Append(l.now, fmt.Append(nil, l.rng.IntN(20)), fmt.Appendf(nil, "%0*d", l.rng.IntN(100), l.rng.Int()), nil)
			}
		}
		count := b.Count()
		raw, err := b.Finish()
		if err != nil {
			panic(err)
		}
		batch.SetBaseOffset(raw, offset)
		batch.SetPartitionLeaderEpoch(raw, l.epoch)
		data = append(data, raw...)
		offset += int64(count)
	}
	return data
}
