package bucket_test

import (
	"fmt"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/bucket"
	"klogfs/internal/bucket/spool"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/s3test"
	"klogfs/logstore"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// requestsTest has a mirror with one topic in a bucket.
type requestsTest struct {
	*testing.T
	store  *s3test.Memory
	spool  *spool.Spool
	mirror *logstore.Mirror
}

func (t *requestsTest) ok(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (t *requestsTest) startMirror() {
	var err error
	t.spool, err = spool.Open(t.Context(), spool.Options{Store: t.store, Dir: t.TempDir(), Limit: 1 << 30, History: new(time.Hour)})
	t.ok(err)
	t.mirror, err = logstore.OpenMirror(t.spool.Dir(), logstore.MirrorOptions{ClusterID: "c", Disk: t.spool})
	t.ok(err)
}

func (t *requestsTest) stopMirror() {
	t.ok(t.mirror.Close())
	t.ok(t.spool.Close())
}

func (t *requestsTest) commit() {
	var snapshot *spool.Snapshot
	t.ok(t.mirror.Freeze(func() { snapshot = t.spool.Snapshot(false) }))
	t.ok(t.spool.Commit(t.Context(), snapshot))
}

func (t *requestsTest) append(log *partition.Log, batches int) {
	var data []byte
	for i := range int64(batches) {
		var b batch.Builder
		b.Begin(nil, batch.BuilderOptions{Producer: &batch.Producer{ID: i % 3}})
		b.Append(1e12+log.EndOffset()+i, nil, fmt.Append(nil, log.Name(), i), nil)
		raw, err := b.Finish()
		t.ok(err)
		batch.SetBaseOffset(raw, log.EndOffset()+i)
		batch.SetPartitionLeaderEpoch(raw, 0)
		data = append(data, raw...)
	}
	var f partition.Fetched
	t.ok(f.Parse(data))
	t.ok(log.AppendFetched(&f))
}

func (t *requestsTest) wantAtMost(what string, requests int) {
	t.Helper()
	counts := t.store.Counts()
	t.store.ResetCounts()
	t.Logf("%s: %+v", what, counts)
	if counts.Requests > requests {
		t.Errorf("%s takes %d requests, want at most %d", what, counts.Requests, requests)
	}
}

func TestRequestsOfEngine(test *testing.T) {
	const partitions, batches = 200, 400
	const shards = partitions/32 + 1
	t := &requestsTest{T: test, store: s3test.NewMemory()}
	t.startMirror()
	logs, err := t.mirror.AddTopic("t", "AAAAAAAAAAAAAAAAAAAAAg", partitions, map[string]string{"index.interval.bytes": "1"})
	t.ok(err)
	for _, log := range logs {
		t.append(log, batches)
		t.ok(log.Roll())
		t.append(log, batches)
	}
	t.commit()
	t.stopMirror()
	t.store.ResetCounts()

	t.startMirror()
	defer t.stopMirror()
	t.wantAtMost("starting the mirror", 10+shards)
	for _, log := range t.mirror.Logs("t") {
		_, err := t.mirror.KeptFrom(log, log.EndOffset())
		t.ok(err)
		t.append(log, 1)
	}
	t.commit()
	t.wantAtMost("appending to all partitions", 5)

	d, err := bucket.OpenStore(t.Context(), t.store, bucket.Options{})
	t.ok(err)
	defer func() { t.ok(d.Close()) }()
	s, err := logstore.Open([]string{d.Dir()}, logstore.Options{Disk: d, ReadOnly: true, Isolation: txn.ReadCommitted})
	t.ok(err)
	defer func() { t.ok(s.Close()) }()
	p, err := s.Partition(naming.TopicPartition{Topic: "t", Partition: partitions / 2})
	t.ok(err)
	_, err = p.Locate(batches / 2)
	t.ok(err)
	t.wantAtMost("one record", 8)
	_, err = p.Locate(batches + batches/2)
	t.ok(err)
	t.wantAtMost("another record", 2)
	for _, p := range s.Partitions() {
		if end, err := p.ReadableEnd(); end != 2*batches+1 {
			t.Fatalf("%s ends at %d: %v", p.Name(), end, err)
		}
	}
	t.wantAtMost("the ends of all partitions", 2*shards)
}
