package serve

import (
	"cmp"
	"math"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/serve/transactions"
	"klogfs/logstore"
	"klogfs/logstore/groups"
)

// The server lists no feature transaction.version, so clients add each partition to their transaction themselves.

var errNoTransactions = &refusal{kerr.TransactionalIDAuthorizationFailed, readOnly}

// transactionCode makes a call of the coordinator, and returns its code. From a version on, a request has a code of its
// own for a producer that is fenced.
func (c *conn) transactionCode(req kmsg.Request, withFenced int16, call func(*transactions.Coordinator) error) int16 {
	var err error = errNoTransactions
	if c.writer != nil {
		err = call(c.transactions)
	}
	switch code, _ := c.outcome(req, err); {
	case isFailure(code), code == kerr.UnknownTopicOrPartition.Code: // these are about the coordinator's own log
		return kerr.CoordinatorNotAvailable.Code
	case code == kerr.InvalidProducerEpoch.Code && req.GetVersion() >= withFenced:
		return kerr.ProducerFenced.Code
	default:
		return code
	}
}

func (c *conn) initProducerID(req *kmsg.InitProducerIDRequest) kmsg.Response {
	resp := kmsg.NewPtrInitProducerIDResponse()
	if c.writer == nil && req.TransactionalID == nil { // so the producer learns the reason when it sends a record
		resp.ProducerID = rand.Int64()
		return resp
	}
	var p transactions.Producer
	resp.ErrorCode = c.transactionCode(req, 4, func(all *transactions.Coordinator) (err error) {
		if req.TransactionalID == nil {
			p.ID, err = all.NewProducerID()
			return err
		}
		p, err = all.Init(transactions.Producer{TransactionalID: *req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}, req.TransactionTimeoutMillis)
		return err
	})
	if resp.ProducerID, resp.ProducerEpoch = p.ID, p.Epoch; resp.ErrorCode != 0 {
		resp.ProducerID, resp.ProducerEpoch = -1, -1
	}
	return resp
}

// addPartitionsToTxn adds all partitions, or none.
func (c *conn) addPartitionsToTxn(req *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	resp, topics := kmsg.NewPtrAddPartitionsToTxnResponse(), c.source.Catalog(false)
	var added []logstore.TopicPartition
	var code int16
	for _, t := range req.Topics {
		answered := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, number := range t.Partitions {
			p := kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: number}
			_, err := findLog(topics.ByName[t.Topic], number)
			if c.mayChange(t.Topic) != nil {
				err = kerr.TopicAuthorizationFailed // as a broker answers for an internal topic
			}
			if p.ErrorCode = c.code(err); err != nil {
				code = kerr.OperationNotAttempted.Code
			}
			answered.Partitions, added = append(answered.Partitions, p), append(added, logstore.TopicPartition{Topic: t.Topic, Partition: number})
		}
		resp.Topics = append(resp.Topics, answered)
	}
	if code == 0 {
		code = c.transactionCode(req, 2, func(all *transactions.Coordinator) error {
			return all.Add(transactions.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}, added)
		})
	}
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			t.Partitions[i].ErrorCode = cmp.Or(t.Partitions[i].ErrorCode, code)
		}
	}
	return resp
}

// produceInTransaction calls write if a batch may be appended to a partition in its producer's transaction.
func (c *conn) produceInTransaction(req *kmsg.ProduceRequest, h batch.Header, tp logstore.TopicPartition, write func() error) error {
	producer := transactions.Producer{TransactionalID: text(req.TransactionID), ID: h.ProducerID, Epoch: h.ProducerEpoch}
	return c.transactions.Within(producer, tp, write)
}

func (c *conn) addOffsetsToTxn(req *kmsg.AddOffsetsToTxnRequest) kmsg.Response {
	return &kmsg.AddOffsetsToTxnResponse{ErrorCode: c.transactionCode(req, 2, func(all *transactions.Coordinator) error {
		tp, err := c.writer.GroupCoordinator().PartitionOf(req.Group)
		if err != nil {
			return err
		}
		return all.Add(transactions.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}, []logstore.TopicPartition{tp})
	})}
}

func (c *conn) txnOffsetCommit(req *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	resp, commits := kmsg.NewPtrTxnOffsetCommitResponse(), c.newCommits()
	for _, t := range req.Topics {
		answered := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic}
		for _, want := range t.Partitions {
			code := commits.add(findTopic(commits.topics, t.Topic, t.TopicID, false), want.Partition, groups.Committed{Offset: want.Offset, LeaderEpoch: want.LeaderEpoch, Metadata: text(want.Metadata)})
			answered.Partitions = append(answered.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: want.Partition, ErrorCode: code})
		}
		resp.Topics = append(resp.Topics, answered)
	}
	var stored int16
	code := c.groups.CommitInTransaction(req, func() {
		stored = c.transactionCode(req, math.MaxInt16, func(all *transactions.Coordinator) error { return c.commitInTransaction(req, all, commits) })
	})
	if stored == kerr.MessageTooLarge.Code {
		stored = kerr.InvalidCommitOffsetSize.Code
	}
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			t.Partitions[i].ErrorCode = cmp.Or(t.Partitions[i].ErrorCode, code, stored)
		}
	}
	return resp
}

func (c *conn) commitInTransaction(req *kmsg.TxnOffsetCommitRequest, all *transactions.Coordinator, commits newCommits) error {
	offsets := c.writer.GroupCoordinator()
	tp, err := offsets.PartitionOf(req.Group)
	if err != nil || len(commits.valid) == 0 {
		return err
	}
	return all.Within(transactions.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}, tp, func() error {
		return offsets.RecordInTransaction(req.ProducerID, req.ProducerEpoch, req.Group, commits.valid)
	})
}

func (c *conn) endTxn(req *kmsg.EndTxnRequest) kmsg.Response {
	resp := kmsg.NewPtrEndTxnResponse()
	resp.ErrorCode = c.transactionCode(req, 2, func(all *transactions.Coordinator) error {
		return all.End(transactions.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}, req.Commit)
	})
	return resp
}
