package serve

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/serve/transactions"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/txn"
)

func (c *conn) addPartitionsToTxn(req *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	const withTransactions = 4
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	if req.Version >= withTransactions {
		for _, want := range req.Transactions {
			resp.Transactions = append(resp.Transactions, c.addPartitions(req, want))
		}
		return resp
	}
	want := kmsg.AddPartitionsToTxnRequestTransaction{
		TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch,
	}
	for _, t := range req.Topics {
		want.Topics = append(want.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic(t))
	}
	for _, t := range c.addPartitions(req, want).Topics {
		answered := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			answered.Partitions = append(answered.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition(p))
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return resp
}

// addPartitions adds all partitions to a transaction, or none. With VerifyOnly, it only reports which ones the transaction has.
func (c *conn) addPartitions(req kmsg.Request, want kmsg.AddPartitionsToTxnRequestTransaction) kmsg.AddPartitionsToTxnResponseTransaction {
	producer := transactions.Producer{TransactionalID: want.TransactionalID, ID: want.ProducerID, Epoch: want.ProducerEpoch}
	answered := kmsg.AddPartitionsToTxnResponseTransaction{TransactionalID: want.TransactionalID}
	topics := c.source.Catalog(false)
	var added []naming.TopicPartition
	var code int16
	for _, t := range want.Topics {
		topic := kmsg.AddPartitionsToTxnResponseTransactionTopic{Topic: t.Topic}
		for _, number := range t.Partitions {
			tp := naming.TopicPartition{Topic: t.Topic, Partition: number}
			p := kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{Partition: number, ErrorCode: c.code(c.mayAdd(topics, tp))}
			switch {
			case p.ErrorCode != 0:
				code = kerr.OperationNotAttempted.Code
			case want.VerifyOnly:
				p.ErrorCode = c.transactionCode(req, func() error { return c.within(req, producer, tp, func() error { return nil }) })
			}
			topic.Partitions = append(topic.Partitions, p)
			added = append(added, tp)
		}
		answered.Topics = append(answered.Topics, topic)
	}
	if code == 0 && !want.VerifyOnly {
		code = c.transactionCode(req, func() error { return c.transactions.Add(producer, added) })
	}
	for _, t := range answered.Topics {
		for i := range t.Partitions {
			t.Partitions[i].ErrorCode = cmp.Or(t.Partitions[i].ErrorCode, code)
		}
	}
	return answered
}

// mayAdd returns an error if a client can't add a partition to a transaction.
func (c *conn) mayAdd(topics *source.Catalog, tp naming.TopicPartition) error {
	if c.mayChange(tp.Topic) != nil {
		return kerr.TopicAuthorizationFailed // as a broker answers for an internal topic
	}
	_, err := findLog(topics.ByName[tp.Topic], tp.Partition)
	return err
}

// produceWithAdding is the first version of Produce that adds its partitions to the transaction.
const produceWithAdding = 12

// addProduced adds the partitions of a Produce to its transaction, in the versions that imply it. They share one sync.
func (c *conn) addProduced(req *kmsg.ProduceRequest, topics *source.Catalog) error {
	if req.Version < produceWithAdding || req.TransactionID == nil {
		return nil
	}
	var producer transactions.Producer
	var added []naming.TopicPartition
	for _, t := range req.Topics {
		topic := findTopic(topics, t.Topic, t.TopicID, req.Version >= produceWithTopicIDs)
		for _, sent := range t.Partitions {
			tp := naming.TopicPartition{Topic: topic.name, Partition: sent.Partition}
			h, err := batch.ParseHeader(sent.Records)
			if err != nil || !h.Attributes.Transactional() || c.mayAdd(topics, tp) != nil {
				continue // produce tells what is wrong
			}
			if len(added) == 0 {
				producer = producerOf(req, h)
			}
			if producerOf(req, h) == producer {
				added = append(added, tp)
			}
		}
	}
	if len(added) == 0 {
		return nil
	}
	return c.transactions.Add(producer, added)
}

// checkFirstBatch keeps a batch from overtaking the first one of its transaction. If the partition couldn't be added for
// that one, the log has never seen it, and would let a new producer begin with any sequence number.
func checkFirstBatch(version int16, p *logstore.Partition, h *batch.Header) error {
	if version < produceWithAdding || !h.Attributes.Transactional() || h.BaseSequence <= 0 {
		return nil
	}
	// A log that isn't usable knows no producers. It may end its recovery, or go offline, between these calls.
	log := p.Log
	if err := log.CheckUsable(); err != nil {
		return err
	}
	if log.NextSequence(h.ProducerID, h.ProducerEpoch) != 0 {
		return nil
	}
	if err := log.CheckUsable(); err != nil {
		return err
	}
	return fmt.Errorf("%w: a transaction of producer %d begins with %d in %s, but must begin with 0",
		txn.ErrOutOfOrderSequence, h.ProducerID, h.BaseSequence, p.TopicPartition())
}

func producerOf(req *kmsg.ProduceRequest, h batch.Header) transactions.Producer {
	return transactions.Producer{TransactionalID: text(req.TransactionID), ID: h.ProducerID, Epoch: h.ProducerEpoch}
}

func (c *conn) addOffsetsToTxn(req *kmsg.AddOffsetsToTxnRequest) kmsg.Response {
	producer := transactions.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}
	return &kmsg.AddOffsetsToTxnResponse{ErrorCode: c.addOffsets(req, producer, req.Group)}
}

// addOffsets adds a group's partition of __consumer_offsets to a transaction.
func (c *conn) addOffsets(req kmsg.Request, producer transactions.Producer, group string) int16 {
	return c.transactionCode(req, func() error {
		tp, err := c.writer.GroupCoordinator().PartitionOf(group)
		if err != nil {
			return err
		}
		return c.transactions.Add(producer, []naming.TopicPartition{tp})
	})
}
