package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/spool"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// bucketWorld is a world whose mirror writes to a bucket in memory.
type bucketWorld struct {
	*world
	objects *s3test.Bucket
	spool   spool.Options
	// client is that of the last mirror. hook is for the next one.
	client *s3test.Memory
	hook   requestHook
	// down makes all requests fail.
	down atomic.Bool
	// checked is the number of the last state that checkStates has seen.
	checked int64
}

type requestHook func(ctx context.Context, r s3test.Request, do func() error) error

func simulateBucket(t *testing.T, test func(*bucketWorld)) {
	spoolDir := t.TempDir()
	// All tests share the channels of zstd, so these must not be made within one that simulates time.
	object, _ := format.Codec{}.SealState(&format.State{Backup: "x", Number: 1})
	if _, err := (format.Codec{}).OpenState(1, object); err != nil {
		t.Fatal(err)
	}
	simulate(t, func(w *world) {
		test(&bucketWorld{world: w, objects: s3test.NewBucket(), spool: spool.Options{Dir: spoolDir, Limit: 1 << 20, Log: w.opts.Log}})
	})
}

func (w *bucketWorld) newClient() *s3test.Memory {
	client := s3test.NewMemory()
	client.Bucket = w.objects
	return client
}

// openBucket opens the bucket as a new process does.
func (w *bucketWorld) openBucket(ctx context.Context) (*Bucket, error) {
	w.client = w.newClient()
	hook := w.hook
	w.client.Hook = func(ctx context.Context, r s3test.Request, do func() error) error {
		switch {
		case w.down.Load():
			return fmt.Errorf("%w: connection refused", objects.ErrUnavailable)
		case hook != nil:
			return hook(ctx, r, do)
		}
		return do()
	}
	opts := w.spool
	opts.Store = w.client
	return OpenBucket(ctx, opts)
}

// tryStart starts a mirror on an empty machine.
func (w *bucketWorld) tryStart() error {
	b, err := w.openBucket(w.t.Context())
	if err != nil {
		return err
	}
	store, err := logstore.OpenMirror(b.Dir(), logstore.MirrorOptions{ClusterID: w.ID(), Keep: w.keep, Disk: b.Disk(), Log: w.opts.Log})
	if err != nil {
		return errors.Join(err, b.Close())
	}
	opts := w.opts
	opts.Bucket = b
	ctx, cancel := context.WithCancel(context.Background())
	m := New(w.fakeCluster, store, opts)
	ended := make(chan error, 1)
	w.m, w.cancel, w.ended = m, cancel, ended
	go func() {
		err := m.Run(ctx)
		if errors.Is(err, context.Canceled) {
			err = nil
		}
		store.Close()
		ended <- errors.Join(err, b.Close())
	}()
	return nil
}

func (w *bucketWorld) start() {
	w.t.Helper()
	w.must(w.tryStart())
}

func (w *bucketWorld) once() error {
	w.opts.Once = true
	defer func() { w.opts.Once = false }()
	if err := w.tryStart(); err != nil {
		return err
	}
	return w.wait()
}

var errKilled = fmt.Errorf("%w: killed", objects.ErrUnavailable)

// killAt returns a hook after whose request with a number nothing reaches the bucket. That one does, but gets no answer.
func killAt(number int, killed *atomic.Bool) requestHook {
	return func(_ context.Context, r s3test.Request, do func() error) error {
		if r.Number < number {
			return do()
		}
		if r.Number == number {
			do()
		}
		killed.Store(true)
		return errKilled
	}
}

// fill appends batches with one record of random bytes each. With keys above 0, they have that many keys.
func (w *world) fill(l *fakeLog, batches, size, keys int) {
	for range batches {
		value := make([]byte, size)
		for i := range value {
			value[i] = byte(fixture.SharedRand.Uint32())
		}
		var key []byte
		if keys > 0 {
			key = fmt.Append(nil, l.end%int64(keys))
		}
		raw := testbatch.New(w.t, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(time.Now().UnixMilli(), key, value, nil) })
		l.append(raw, string(key), "random")
	}
}

// createWide creates a topic with several partitions, which all brokers lead.
func (w *world) createWide(name string, partitions int, config ...string) []*fakeLog {
	w.create(name, config...)
	t := w.topics[name]
	for number := 1; number < partitions; number++ {
		l := newFakeLog()
		l.leader.ID = int32(number % 3)
		t.logs = append(t.logs, l)
	}
	return t.logs
}

// statesUpTo is a bucket as it was when a state was the newest.
type statesUpTo struct {
	objects.Store
	last int64
}

func (s statesUpTo) List(ctx context.Context, prefix string, page int) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		for info, err := range s.Store.List(ctx, prefix, page) {
			if number, ok := format.ParseStateKey(info.Key); (!ok || number <= s.last) && !yield(info, err) {
				return
			}
		}
	}
}

// states returns the numbers of the states in order.
func (w *bucketWorld) states() (numbers []int64) {
	for _, key := range w.objects.Keys() {
		if number, ok := format.ParseStateKey(key); ok {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// state is a state as a reader sees it.
type state struct {
	*logstore.Store
	disk   *bucket.Disk
	number int64
	status *status.Status
}

func (w *bucketWorld) readState(number int64, f func(*state)) {
	w.t.Helper()
	d, err := bucket.OpenStore(w.t.Context(), statesUpTo{w.newClient(), number}, bucket.Options{})
	w.must(err)
	defer d.Close()
	s := &state{disk: d, number: number}
	s.Store, err = logstore.Open([]string{d.Dir()}, logstore.Options{Disk: d, ReadOnly: true, ByHand: true, Isolation: txn.ReadUncommitted})
	w.must(err)
	defer s.Close()
	s.status, err = status.Read(d, d.Dir())
	w.must(err)
	f(s)
}

func (w *bucketWorld) readNewest(f func(*state)) {
	w.t.Helper()
	w.readState(slices.Max(w.states()), f)
}

// ahead returns the commits that are beyond the end of a log, as group:partition=offset.
func (w *bucketWorld) ahead(s *state) (commits []string) {
	groups, err := s.GroupOffsets()
	w.must(err)
	for group, offsets := range groups {
		for tp, offset := range offsets {
			if p, err := s.Partition(tp); err == nil && offset > p.EndOffset() {
				commits = append(commits, fmt.Sprintf("%s:%s=%d", group, tp, offset))
			}
		}
	}
	slices.Sort(commits)
	return commits
}

// checkStates checks the states since its last call: they have no damage and no group ahead, and their status has their ends.
func (w *bucketWorld) checkStates() {
	w.t.Helper()
	for _, number := range w.states() {
		if number > w.checked {
			w.readState(number, w.checkState)
			w.checked = number
		}
	}
}

func (w *bucketWorld) checkState(s *state) {
	w.t.Helper()
	if ahead := w.ahead(s); ahead != nil {
		w.t.Errorf("state %d has groups ahead: %s", s.number, ahead)
	}
	w.checkFiles(s)
}

func (w *bucketWorld) checkFiles(s *state) {
	w.t.Helper()
	_, err := check.Run(w.t.Context(), []string{s.disk.Dir()}, check.Options{Disk: s.disk, Found: func(f check.Finding) {
		if f.Damage {
			w.t.Errorf("state %d: %s: %s", s.number, f.Path(), f.Problem)
		}
	}})
	w.must(err)
	for _, p := range s.Partitions() {
		if said, ok := s.status.Partitions[p.Name()]; ok && said.LogEndOffset != p.EndOffset() {
			w.t.Errorf("state %d: %s ends at %d, but the status says %d", s.number, p.Name(), p.EndOffset(), said.LogEndOffset)
		}
	}
}

// checkComplete checks that the newest state has the cluster's records and groups. Of compacted logs it checks the last record.
func (w *bucketWorld) checkComplete() {
	w.t.Helper()
	w.readNewest(func(s *state) {
		for name, t := range w.topics {
			for number, l := range t.logs {
				tp := naming.TopicPartition{Topic: name, Partition: int32(number)}
				if w.opts.Topics.Has(name) {
					w.checkLog(s, tp, l, t.config["cleanup.policy"] == "compact")
				}
			}
		}
		offsets, err := s.GroupOffsets()
		w.must(err)
		for name, g := range w.groups {
			for tp, c := range g.commits {
				if got := offsets[name][tp]; got != c.Offset {
					w.t.Errorf("%s has the offset %d in %s, want %d", name, got, tp, c.Offset)
				}
			}
		}
	})
}

func (w *bucketWorld) checkLog(s *state, tp naming.TopicPartition, l *fakeLog, compacted bool) {
	w.t.Helper()
	p, err := s.Partition(tp)
	w.must(err)
	if p.EndOffset() != l.end {
		w.t.Fatalf("%s ends at %d, want %d", tp, p.EndOffset(), l.end)
	}
	var got, want []byte
	for _, segment := range p.Segments() {
		content, err := layout.ReadFile(s.disk, segment.Path(layout.SuffixLog))
		w.must(err)
		got = append(got, content...)
	}
	for i, b := range l.batches {
		if b.BaseOffset >= l.start && (!compacted || i == len(l.batches)-1) {
			want = append(want, b.raw...)
		}
	}
	if !bytes.HasSuffix(got, want) {
		w.t.Errorf("%s differs from the leader's log", tp)
	}
}

// offsetOf returns the offset that the newest state has for a group in the first partition of a topic, or 0.
func (w *bucketWorld) offsetOf(group, topic string) (offset int64) {
	w.t.Helper()
	w.readNewest(func(s *state) {
		offsets, err := s.GroupOffsets()
		w.must(err)
		offset = offsets[group][naming.TopicPartition{Topic: topic}]
	})
	return offset
}
