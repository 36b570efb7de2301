package remote

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

// sizeCounter counts the requests for the sizes of logs.
type sizeCounter struct {
	wideCluster
	asked *atomic.Int32
}

func (c sizeCounter) LogSizes(ctx context.Context, b cluster.Broker, only ...cluster.Replica) (map[naming.TopicPartition]int64, error) {
	c.asked.Add(1)
	return c.wideCluster.LogSizes(ctx, b, only...)
}

// After an empty topic, an open asks for sizes only if it finds records.
func TestOpenAfterEmptyTopic(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := sizeCounter{wideCluster{newFakeCluster(), 2}, new(atomic.Int32)}
		s, err := Open(t.Context(), c, source.Options{Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		open := func() source.Bounds {
			all, err := s.topicBounds(t.Context(), "t", false, true)
			if err != nil {
				t.Fatal(err)
			}
			return all[0]
		}
		for range 5 {
			open()
		}
		if c.asked.Load() != 1 {
			t.Errorf("five opens have asked for the sizes %d times", c.asked.Load())
		}
		c.fill(3, 10)
		if log := open(); log.End != 30 || log.Bytes == 0 {
			t.Errorf("the log ends at %d, and has %d bytes", log.End, log.Bytes)
		}
	})
}
