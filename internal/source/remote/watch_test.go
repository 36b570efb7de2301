package remote

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

func (c *fakeCluster) Ends(_ context.Context, _ cluster.Broker, replicas []cluster.Replica, at int64) (map[naming.TopicPartition]cluster.End, error) {
	end := cluster.End{Err: c.lock(replicas[0])}
	defer c.mu.Unlock()
	if end.Offset = c.end() - c.lag; replicas[0].Committed {
		end.Offset -= c.unstable
	}
	if at == cluster.Earliest {
		end.Offset = c.start
	}
	if end.Err == nil {
		end.Err = c.endErr
	}
	return map[naming.TopicPartition]cluster.End{{Topic: "t"}: end}, nil
}

func (c *fakeCluster) LogSizes(context.Context, cluster.Broker, ...cluster.Replica) (map[naming.TopicPartition]int64, error) {
	return nil, cluster.ErrDenied
}

func endOf(t *testing.T, p *Partition) tree.End { return p.s.ends(t.Context(), []*Partition{p})[0] }

func checkEnd(t *testing.T, p *Partition, offset int64, truncations ...int64) {
	t.Helper()
	if got := endOf(t, p); got.Error != "" || got.Offset != offset || !slices.Equal(got.Truncations, truncations) {
		t.Errorf("got %+v, want offset %d and the truncations %v", got, offset, truncations)
	}
}

func TestEndsAfterElections(t *testing.T) {
	c := newFakeCluster()
	p := c.open(t, source.Options{})
	checkEnd(t, p, 0)
	c.fill(5, 10)
	checkEnd(t, p, 50)
	elect := func(batches int) {
		t.Helper()
		c.elect(batches)
		if got := endOf(t, p); !got.Temporary { // this call finds the new leader
			t.Errorf("the old leader's answer is %+v, want a temporary error", got)
		}
	}

	elect(5)
	c.lag = 20 // a high watermark that is behind is no truncation
	checkEnd(t, p, 50)
	c.lag = 0

	elect(3)
	checkEnd(t, p, 30, 30)

	elect(1)
	c.fill(9, 10) // now only the leader epoch shows the loss
	checkEnd(t, p, 100, 30, 10)
	header, batches, err := p.Fetch(t.Context(), 15, 1)
	if want := (tree.FetchHeader{TopicID: layout.ParseUUID(c.topicID), Truncations: 2, Next: 20, Size: int64(len(c.log[1])), LogStart: 0}); err != nil || header != want || !slices.Equal(batches, c.log[1]) {
		t.Errorf("Fetch = %+v, %d bytes, %v; want %+v", header, len(batches), err, want)
	}
}

func TestEndsWithErrors(t *testing.T) {
	c := newFakeCluster()
	c.fill(1, 10)
	p := c.open(t, source.Options{})
	for err, temporary := range map[error]bool{kerr.OffsetNotAvailable: true, kerr.NetworkException: true, cluster.ErrDenied: false} {
		c.endErr = err
		if got := endOf(t, p); got.Error != err.Error() || got.Temporary != temporary {
			t.Errorf("got %+v, want the error %q, and Temporary %v", got, err, temporary)
		}
	}
	c.endErr, c.start = nil, 4
	if got := endOf(t, p); got.Error != "" || got.Start != 4 || got.Offset != 10 {
		t.Errorf("got %+v, want the offsets from 4 to 10", got)
	}
}

// A search ends at the last stable offset, but klogfs top shows the high watermark.
func TestEndsWithOpenTransaction(t *testing.T) {
	c := newFakeCluster()
	c.fill(3, 10)
	c.unstable = 10
	checkEnd(t, c.open(t, source.Options{Options: logstore.Options{Isolation: txn.ReadUncommitted}}), 30)
	p := c.open(t, source.Options{})
	checkEnd(t, p, 20)
	if got := p.s.describeLogs(t.Context(), []*Partition{p})[0]; got.End != 30 {
		t.Errorf("describeLogs = %+v, want the end 30", got)
	}
}

func TestTopicEndsOfRecreatedTopic(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		c.fill(3, 10)
		p := c.open(t, source.Options{})
		checkEnd(t, p, 30)
		timelimit.Sleep(t.Context(), metadataAge/2)
		c.topicID, c.log = layout.NewUUID(), c.log[:1]
		if got, err := p.s.topicEnds(t.Context(), "t"); err != nil || len(got) != 1 || got[0].TopicID != c.topicID || got[0].Offset != 10 {
			t.Errorf("got %+v, %v; want the new topic with the end 10", got, err)
		}
	})
}
