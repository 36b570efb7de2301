package serve

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"runtime"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// mostListedRecords limits the refused records that a response lists.
const mostListedRecords = 5000

// produce appends one batch to each partition. It returns nil for acks=0, and if the answer must wait for a sync.
func (c *conn) produce(req *kmsg.ProduceRequest) kmsg.Response {
	resp := kmsg.NewPtrProduceResponse()
	resp.Topics = make([]kmsg.ProduceResponseTopic, len(req.Topics))
	c.listedRecords.Store(0)
	var syncing sync.WaitGroup
	var unsynced []unsyncedBatch
	awaited := false
	topics := c.source.Catalog(false)
	notAdded := c.addProduced(req, topics)
	for i := range req.Topics {
		t, answered := &req.Topics[i], &resp.Topics[i]
		topic := findTopic(topics, t.Topic, t.TopicID, req.Version >= produceWithTopicIDs)
		answered.Topic = t.Topic
		answered.TopicID = t.TopicID
		answered.Partitions = make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))
		for j := range whileWanted(c, t.Partitions) {
			sent, answer := &t.Partitions[j], &answered.Partitions[j]
			answer.Default()
			answer.Partition, answer.BaseOffset = sent.Partition, -1
			p, err := c.producedTo(req, topic, sent.Partition)
			err = cmp.Or(err, notAdded)
			switch {
			case err != nil:
				c.refuseBatch(req, err, answer)
			case c.mustSync(req, p):
				awaited = awaited || p.Awaited()
				end := c.appendBatch(req, p, sent.Records, answer)
				if answer.ErrorCode == 0 {
					unsynced = append(unsynced, unsyncedBatch{p.Log, end, answer})
				}
			case p.Env.Config.Load().FlushMessages < math.MaxInt64 && (len(req.Topics) > 1 || len(t.Partitions) > 1):
				if !c.syncing.await(c.ctx) {
					break
				}
				syncing.Go(func() { // so the partitions share the wait for the disk
					defer c.syncing.end()
					defer c.survive(c.cancel)
					c.appendBatch(req, p, sent.Records, answer)
				})
			default:
				awaited = awaited || p.Awaited()
				c.appendBatch(req, p, sent.Records, answer)
			}
		}
	}
	syncing.Wait()
	if awaited {
		runtime.Gosched() // so a waiting fetch runs on this thread, and doesn't wait for another one to wake up
	}
	if len(unsynced) > 0 {
		resp.SetVersion(req.Version)
		c.answerAfterSync(resp, unsynced)
		return nil
	}
	if req.Acks != 0 {
		return resp
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 { // such a producer notices only that its connection closes
				c.cancel(fmt.Errorf("%w: %s", errRefusedWrite, text(p.ErrorMessage)))
			}
		}
	}
	return nil
}

// producedTo returns the partition for a batch of a request.
func (c *conn) producedTo(req *kmsg.ProduceRequest, topic namedTopic, number int32) (*logstore.Partition, error) {
	if err := cmp.Or(c.mayChange(topic.name), topic.checkID()); err != nil {
		return nil, err
	}
	if req.Acks < -1 || req.Acks > 1 {
		return nil, refuse(kerr.InvalidRequiredAcks, "acks is %d, but must be all, 1 or 0", req.Acks)
	}
	p, err := c.writer.FindPartition(naming.TopicPartition{Topic: topic.name, Partition: number})
	if err == nil && topic.byID && c.source.Catalog(false).ByID[topic.stored.ID] == nil {
		return nil, kerr.UnknownTopicID // the partition is of a new topic with the same name
	}
	return p, err
}

// appendBatch appends the batch of a client, and fills in the answer. It returns the offset after the batch.
func (c *conn) appendBatch(req *kmsg.ProduceRequest, p *logstore.Partition, sent []byte, answer *kmsg.ProduceResponseTopicPartition) int64 {
	var info partition.AppendInfo
	h, err := checkSent(req.Version, sent)
	write := func() (err error) {
		if err := checkFirstBatch(req.Version, p, &h); err != nil {
			return err
		}
		info, err = c.appendSent(p, &h, sent)
		return err
	}
	switch {
	case err != nil:
	case h.Attributes.Transactional():
		err = c.within(req, producerOf(req, h), p.TopicPartition(), write)
	default:
		err = write()
	}
	if err != nil {
		c.refuseBatch(req, err, answer)
		return 0
	}
	answer.BaseOffset, answer.LogStartOffset = info.FirstOffset, p.LogStartOffset()
	if info.LogAppendTime != 0 {
		answer.LogAppendTime = info.LogAppendTime
	}
	if !info.Duplicate {
		c.counted.producedRecords.Add(int64(h.Count))
	}
	return info.LastOffset + 1
}

// checkSent refuses what a log would take, but not from a client. The log checks the rest.
func checkSent(version int16, sent []byte) (batch.Header, error) {
	const withZstd = 7
	h, err := batch.ParseHeader(sent)
	switch {
	case err != nil:
		return h, refuse(kerr.InvalidRecord, "the records are not a record batch: %v", err)
	case h.Magic != batch.Magic:
		return h, refuse(kerr.UnsupportedForMessageFormat, "message format %d is too old: use a client for Kafka 0.11 or later", h.Magic)
	case h.Size() > len(sent), len(sent)-h.Size() >= batch.HeaderSize: // a broker ignores some more bytes, and these have no record
		return h, refuse(kerr.InvalidRecord, "a partition takes one whole batch in each request: it has %d bytes, but the records have %d", h.Size(), len(sent))
	case h.Attributes.Control():
		return h, refuse(kerr.InvalidRecord, "clients can't write control batches")
	case h.Attributes.Codec() == batch.CodecZstd && version < withZstd:
		return h, refuse(kerr.UnsupportedCompressionType, "zstd needs version %d of Produce", withZstd)
	}
	return h, nil
}

func (c *conn) refuseBatch(req *kmsg.ProduceRequest, err error, answer *kmsg.ProduceResponseTopicPartition) {
	c.counted.refusedBatches.Add(1)
	if answer.ErrorCode, answer.ErrorMessage = c.outcome(req, err); errors.Is(err, batch.ErrCRC) {
		answer.ErrorCode = kerr.CorruptMessage.Code // the network may have damaged it, so the client tries again
	}
	refused, _ := errors.AsType[produce.RecordErrors](err)
	for _, r := range refused {
		// Small batches in many partitions could otherwise make a huge response.
		if c.listedRecords.Add(1) <= mostListedRecords {
			answer.ErrorRecords = append(answer.ErrorRecords, kmsg.ProduceResponseTopicPartitionErrorRecord{RelativeOffset: r.Index, ErrorMessage: new(r.Err.Error())})
		}
	}
}
