package serve

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/source"
)

// producerBytes is about how much memory a producer takes while a response is built.
const producerBytes = 128

type activeProducer = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

// describeProducers isn't a listing, because it may read logs for long, and would hold up Metadata meanwhile.
func (c *conn) describeProducers(req *kmsg.DescribeProducersRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeProducersResponse()
	topics := c.source.Catalog(false)
	room := c.Memory / 8
	for _, t := range req.Topics {
		answered := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, number := range whileWanted(c, distinct(t.Partitions, itself)) {
			p := kmsg.DescribeProducersResponseTopicPartition{Partition: number}
			var err error = kerr.NotLeaderForPartition // without room, clients ask again for the other partitions
			if room > 0 {
				p.ActiveProducers, err = c.producersOf(topics.ByName[t.Topic], number)
			}
			if c.ctx.Err() != nil {
				return nil
			}
			p.ErrorCode = c.code(err)
			room -= producerBytes * int64(len(p.ActiveProducers))
			answered.Partitions = append(answered.Partitions, p)
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return resp
}

// producersOf returns the producers of a partition of a topic, which may be nil.
func (c *conn) producersOf(t *source.StoredTopic, partition int32) ([]activeProducer, error) {
	log, err := findLog(t, partition)
	if err != nil {
		return nil, err
	}
	entries, err := log.Producers(c.ctx)
	if err != nil || len(entries) == 0 {
		return nil, err
	}
	if err := c.memory.take(c, producerBytes*int64(len(entries))); err != nil {
		c.cancel(err)
		return nil, err
	}
	producers := make([]activeProducer, len(entries))
	for i, e := range entries {
		producers[i] = activeProducer{
			ProducerID: e.ProducerID, ProducerEpoch: int32(e.ProducerEpoch), LastSequence: e.LastSequence, LastTimestamp: e.Timestamp,
			CoordinatorEpoch: e.CoordinatorEpoch, CurrentTxnStartOffset: e.CurrentTxnFirstOffset,
		}
	}
	return producers, nil
}
