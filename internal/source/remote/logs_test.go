package remote

import (
	"context"
	"errors"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
)

// describing is a fakeCluster with fixed answers about its logs.
type describing struct {
	*fakeCluster
	ends              map[naming.TopicPartition]cluster.End
	endsErr, sizesErr error
	sizeRequests      int
}

func (c *describing) Ends(context.Context, cluster.Broker, []cluster.Replica, int64) (map[naming.TopicPartition]cluster.End, error) {
	return c.ends, c.endsErr
}

func (c *describing) LogSizes(context.Context, cluster.Broker, ...cluster.Replica) (map[naming.TopicPartition]int64, error) {
	if c.sizeRequests++; c.sizesErr != nil {
		return nil, c.sizesErr
	}
	return map[naming.TopicPartition]int64{{Topic: "t"}: 500}, nil
}

func TestDescribeLogs(t *testing.T) {
	type ends = map[naming.TopicPartition]cluster.End
	tp, failure := naming.TopicPartition{Topic: "t"}, errors.New("failure")
	for name, test := range map[string]struct {
		cluster      describing
		end, bytes   int64
		sizeRequests int
	}{
		"answers":         {describing{ends: ends{tp: {Offset: 7}}}, 7, 500, 2},
		"denies sizes":    {describing{ends: ends{tp: {Offset: 7}}, sizesErr: cluster.ErrDenied}, 7, -1, 1},
		"fails for sizes": {describing{ends: ends{tp: {Offset: 7}}, sizesErr: failure}, 7, -1, 2},
		"isn't leader":    {describing{ends: ends{tp: {Err: failure}}}, -1, 500, 2},
		"leaves it out":   {describing{}, -1, 500, 2},
		"is down":         {describing{endsErr: failure}, -1, -1, 0},
	} {
		c := &test.cluster
		c.fakeCluster = newFakeCluster()
		s, err := Open(t.Context(), c, source.Options{Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			got := s.describeLogs(t.Context(), s.topics(t.Context())[0].partitions())[0]
			if got.End != test.end || got.Bytes != test.bytes || (got.Err != nil) != (test.end < 0) {
				t.Errorf("a broker that %s: %+v", name, got)
			}
		}
		if s.Close(); c.sizeRequests != test.sizeRequests {
			t.Errorf("a broker that %s got %d requests for sizes, want %d", name, c.sizeRequests, test.sizeRequests)
		}
	}
}
