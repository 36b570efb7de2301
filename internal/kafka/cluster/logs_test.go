package cluster

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// testLogs are the partitions of a testBroker. Each batch has one offset.
type testLogs struct {
	mu      sync.Mutex
	batches map[int32][][]byte
	// widest is the largest number of partitions in a request, by its key. polls counts the fetches that are waiting.
	widest           map[kmsg.Key]int
	polls, mostPolls int
}

func newTestLogs() *testLogs {
	return &testLogs{batches: map[int32][][]byte{}, widest: map[kmsg.Key]int{}}
}

// testBatch returns bytes with the length field of a batch, which tell their partition and offset.
func testBatch(partition, offset, size int) []byte {
	b := make([]byte, size)
	binary.BigEndian.PutUint32(b, uint32(partition))
	binary.BigEndian.PutUint32(b[4:], uint32(offset))
	binary.BigEndian.PutUint32(b[8:], uint32(size-12))
	return b
}

// handle is a handler.
func (l *testLogs) handle(req kmsg.Request, resp kmsg.Response) bool {
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		l.produce(req, resp.(*kmsg.ProduceResponse))
	case *kmsg.FetchRequest:
		l.poll(req, resp.(*kmsg.FetchResponse))
	}
	return true
}

func (l *testLogs) produce(req *kmsg.ProduceRequest, resp *kmsg.ProduceResponse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	resp.Topics = nil
	for _, t := range req.Topics {
		topic := kmsg.ProduceResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			stored := kmsg.ProduceResponseTopicPartition{Partition: p.Partition, BaseOffset: int64(len(l.batches[p.Partition]))}
			topic.Partitions = append(topic.Partitions, stored)
			l.batches[p.Partition] = append(l.batches[p.Partition], p.Records)
		}
		resp.Topics = append(resp.Topics, topic)
		l.widest[kmsg.Produce] = max(l.widest[kmsg.Produce], len(t.Partitions))
	}
}

// poll answers a fetch when it has a batch, or its time is over.
func (l *testLogs) poll(req *kmsg.FetchRequest, resp *kmsg.FetchResponse) {
	end := time.Now().Add(time.Duration(req.MaxWaitMillis) * time.Millisecond)
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.fetch(req, resp) && time.Now().Before(end) {
		l.polls++
		l.mostPolls = max(l.mostPolls, l.polls)
		l.mu.Unlock()
		time.Sleep(time.Millisecond)
		l.mu.Lock()
		l.polls--
	}
}

// fetch returns one batch for each partition. As in Kafka, only the first one may be larger than was asked for.
func (l *testLogs) fetch(req *kmsg.FetchRequest, resp *kmsg.FetchResponse) (found bool) {
	resp.Topics = nil
	for _, t := range req.Topics {
		topic := kmsg.FetchResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			log := l.batches[p.Partition]
			answer := kmsg.NewFetchResponseTopicPartition()
			answer.Partition = p.Partition
			answer.HighWatermark = int64(len(log))
			if p.FetchOffset < answer.HighWatermark {
				answer.RecordBatches = log[p.FetchOffset]
				if found {
					answer.RecordBatches = answer.RecordBatches[:min(len(answer.RecordBatches), int(p.PartitionMaxBytes))]
				}
				found = true
			}
			topic.Partitions = append(topic.Partitions, answer)
		}
		resp.Topics = append(resp.Topics, topic)
		l.widest[kmsg.Fetch] = max(l.widest[kmsg.Fetch], len(t.Partitions))
	}
	return found
}

func (l *testLogs) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}
