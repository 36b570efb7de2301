package restore_test

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
)

const largeBatches, largeBatchBytes = 6, 1_048_000

// large returns a backup of p-0 whose batches have two records each. They fit into a topic, but not into a request.
func large(t *testing.T) string {
	var log []byte
	for i := range int64(largeBatches) {
		log = append(log, testbatch.At(t, 2*i, batch.BuilderOptions{}, func(b *batch.Builder) {
			b.AppendValue(1, bytes.Repeat([]byte{byte(i)}, largeBatchBytes/2))
			b.AppendValue(1, bytes.Repeat([]byte{byte(i)}, largeBatchBytes/2))
		})...)
	}
	return testbatch.Broker(t, map[int64][]byte{0: log})
}

// A batch that doesn't fit into a request is split.
func TestIntoClusterSplitsForRequests(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.restore(large(t), attempt{})
	batches := s.batches("p-0")
	if len(batches) != 2*largeBatches || slices.ContainsFunc(batches, func(b []byte) bool { return len(b) > s.MaxBatchBytes("p") }) {
		t.Errorf("got %d batches, want %d that fit into a request", len(batches), 2*largeBatches)
	}
}

// watched is a cluster that counts sessions, and whose single fetches fail from an offset on.
type watched struct {
	replay.Cluster
	failFrom int64
	sessions atomic.Int32
}

func (w *watched) NewSession(b cluster.Broker) cluster.Session {
	w.sessions.Add(1)
	return w.Cluster.NewSession(b)
}

func (w *watched) Fetch(ctx context.Context, r cluster.Replica, offset int64, maxBytes int, wait time.Duration) (cluster.Fetched, error) {
	if offset >= w.failFrom {
		return cluster.Fetched{}, cluster.ErrNoLeader
	}
	return w.Cluster.Fetch(ctx, r, offset, maxBytes, wait)
}

// A large partition is read back while it is sent, also across segments and records of others. After an error, a session reads
// the rest.
func TestIntoClusterReadsBehind(t *testing.T) {
	t.Parallel()
	backup := large(t)
	for failFrom, sessions := range map[int64]int32{1000: 0, 1: 1} {
		s := newServer(t)
		p := teststore.NewTopic(t, s.store, "p", map[string]string{"segment.bytes": "1500000"})
		shared := &flaky{Cluster: s, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
			defer teststore.Produce(t, p, "other")
			return send(appends)
		}}
		w := &watched{Cluster: shared, failFrom: failFrom}
		o := s.restore(backup, via(w))
		o.names("otherProducers", "p")
		if got := w.sessions.Load(); got != sessions || o.RunningReport.Topics[0].Restored != 2*largeBatches {
			t.Errorf("with errors from offset %d on: %d sessions, want %d, and %+v", failFrom, got, sessions, o.RunningReport.Topics[0])
		}
	}
}

// overlapping is a cluster that notes whether a batch was sent behind one in flight.
type overlapping struct {
	replay.Cluster
	rounds, followers int
}

func (o *overlapping) SendMany(ctx context.Context, appends []cluster.Append) [][]cluster.Sending {
	o.rounds++
	if appends[0].After != nil {
		o.followers++
	}
	return o.Cluster.SendMany(ctx, appends)
}

// The first batch goes alone, because the leader doesn't know the producer yet. Later rounds don't wait for each other.
func TestIntoClusterKeepsRoundsInFlight(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	o := &overlapping{Cluster: s}
	s.restore(large(t), via(o))
	if o.rounds < 3 || o.followers != o.rounds-2 {
		t.Errorf("%d of %d rounds followed one in flight, want all but the first two", o.followers, o.rounds)
	}
}
