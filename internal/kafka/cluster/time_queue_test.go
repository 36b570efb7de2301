package cluster

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/wire"
	"klogfs/internal/test/fixture"
)

// TestTimeSearchesShareRequests: each search gets its own answer or error, also if another one is for the same partition.
func TestTimeSearchesShareRequests(t *testing.T) {
	const searches, partitions, failing = 400, 200, 7
	var requests atomic.Int32
	allWait := make(chan struct{})
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		list, ok := req.(*kmsg.ListOffsetsRequest)
		if !ok {
			return true
		}
		<-allWait
		requests.Add(1)
		answers := kmsg.ListOffsetsResponseTopic{Topic: list.Topics[0].Topic}
		for i, p := range list.Topics[0].Partitions {
			answer := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: 1000*int64(p.Partition) + p.Timestamp}
			if p.Partition == failing {
				answer.ErrorCode = kerr.NotLeaderForPartition.Code
			}
			isSame := func(other kmsg.ListOffsetsResponseTopicPartition) bool { return other.Partition == p.Partition }
			if i >= mostTimeSearches || slices.ContainsFunc(answers.Partitions, isSame) {
				t.Errorf("partition %d is number %d of a request, or is there twice", p.Partition, i)
			}
			answers.Partitions = append(answers.Partitions, answer)
		}
		resp.(*kmsg.ListOffsetsResponse).Topics = []kmsg.ListOffsetsResponseTopic{answers}
		return true
	})
	release := sync.OnceFunc(func() { close(allWait) })
	defer release()
	c := b.dial(login.Config{})
	var all sync.WaitGroup
	for i := range searches {
		all.Go(func() {
			partition := i / (searches / partitions)
			offset, _, err := c.ListOffset(t.Context(), b.replica(partition), int64(i))
			if partition == failing && !errors.Is(err, kerr.NotLeaderForPartition) || partition != failing && offset != int64(1000*partition+i) {
				t.Errorf("search %d: offset %d, %v", i, offset, err)
			}
		})
	}
	fixture.Eventually(t, func() bool { return queuedSearches(c, b) == searches })
	release()
	all.Wait()
	if requests.Load() > searches/10 {
		t.Errorf("%d requests for %d searches", requests.Load(), searches)
	}
}

func queuedSearches(c *Client, b *testBroker) int {
	found, ok := c.queues.Load(queueKey{address: b.Address, kind: wire.Quick})
	if !ok {
		return 0
	}
	q := found.(*queue[timeSearch])
	q.mu.Lock()
	defer q.mu.Unlock()
	count := len(q.waiting)
	for _, r := range q.sent {
		count += len(r.parts)
	}
	return count
}
