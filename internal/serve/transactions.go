package serve

import (
	"cmp"
	"errors"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/serve/transactions"
	"klogfs/logstore/groups"
)

// The version of a request tells the transaction protocol. In protocol 2 (KIP-890), Produce 12 and TxnOffsetCommit 5 add
// their partitions to the transaction, and EndTxn 5 raises the epoch.

var errNoTransactions = &refusal{kerr.TransactionalIDAuthorizationFailed, readOnly}

// withFenced has the first version of each request that has its own code for a producer that is fenced.
var withFenced = map[kmsg.Key]int16{kmsg.InitProducerID: 4, kmsg.AddPartitionsToTxn: 2, kmsg.AddOffsetsToTxn: 2, kmsg.EndTxn: 2}

// withAbortable has the first version of each request that gets TRANSACTION_ABORTABLE for a partition outside the transaction.
var withAbortable = map[kmsg.Key]int16{kmsg.Produce: 12, kmsg.AddPartitionsToTxn: 5, kmsg.TxnOffsetCommit: 4}

// isFrom reports whether a request is in a table of first versions, and has at least that version.
func isFrom(first map[kmsg.Key]int16, req kmsg.Request) bool {
	version, ok := first[kmsg.Key(req.Key())]
	return ok && req.GetVersion() >= version
}

// transactionCode makes a call of the coordinator, if there is one, and returns its code.
func (c *conn) transactionCode(req kmsg.Request, call func() error) int16 {
	var err error = errNoTransactions
	if c.writer != nil {
		err = call()
	}
	switch code, _ := c.outcome(req, err); {
	case isFailure(code), code == kerr.UnknownTopicOrPartition.Code: // these are about the coordinator's own log
		return kerr.CoordinatorNotAvailable.Code
	case code == kerr.InvalidProducerEpoch.Code && isFrom(withFenced, req):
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
	resp.ErrorCode = c.transactionCode(req, func() (err error) {
		if req.TransactionalID == nil {
			p.ID, err = c.transactions.NewProducerID()
			return err
		}
		known := transactions.Producer{TransactionalID: *req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}
		p, err = c.transactions.Init(known, req.TransactionTimeoutMillis)
		return err
	})
	resp.ProducerID, resp.ProducerEpoch = answeredProducer(p, resp.ErrorCode)
	return resp
}

// answeredProducer returns the producer ID and the epoch for a response with a code.
func answeredProducer(p transactions.Producer, code int16) (id int64, epoch int16) {
	if code != 0 {
		return -1, -1
	}
	return p.ID, p.Epoch
}

// within calls write if a partition is in a producer's open transaction.
func (c *conn) within(req kmsg.Request, producer transactions.Producer, tp naming.TopicPartition, write func() error) error {
	err := c.transactions.Within(producer, tp, write)
	if errors.Is(err, transactions.ErrNotAdded) && isFrom(withAbortable, req) {
		return &refusal{kerr.TransactionAbortable, err.Error()}
	}
	return err
}

func (c *conn) txnOffsetCommit(req *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	const withTopicIDs = 6
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	commits := c.newCommits()
	for i, t := range req.Topics {
		topic := findTopic(commits.topics, t.Topic, t.TopicID, req.Version >= withTopicIDs)
		req.Topics[i].Topic = topic.name // for the group's coordinator
		answered := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, want := range t.Partitions {
			commit := groups.Committed{Offset: want.Offset, LeaderEpoch: want.LeaderEpoch, Metadata: text(want.Metadata)}
			p := kmsg.TxnOffsetCommitResponseTopicPartition{Partition: want.Partition, ErrorCode: commits.add(topic, want.Partition, commit)}
			answered.Partitions = append(answered.Partitions, p)
		}
		resp.Topics = append(resp.Topics, answered)
	}
	code := c.commitInTransaction(req, commits)
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			t.Partitions[i].ErrorCode = cmp.Or(t.Partitions[i].ErrorCode, code)
		}
	}
	return resp
}

func (c *conn) commitInTransaction(req *kmsg.TxnOffsetCommitRequest, commits newCommits) int16 {
	const withAdding = 5
	producer := transactions.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}
	if req.Version >= withAdding { // before the group is locked, because it waits for the disk
		if code := c.addOffsets(req, producer, req.Group); code != 0 {
			return code
		}
	}
	var stored int16
	code := c.groups.CommitInTransaction(req, func() {
		stored = c.transactionCode(req, func() error { return c.storeInTransaction(req, producer, commits) })
	})
	if code == 0 && stored == 0 && len(commits.valid) > 0 { // the group exists, whatever becomes of the transaction
		c.groups.Keep(req.Group)
	}
	if stored == kerr.MessageTooLarge.Code {
		stored = kerr.InvalidCommitOffsetSize.Code
	}
	return cmp.Or(code, stored)
}

func (c *conn) storeInTransaction(req *kmsg.TxnOffsetCommitRequest, producer transactions.Producer, commits newCommits) error {
	offsets := c.writer.GroupCoordinator()
	tp, err := offsets.PartitionOf(req.Group)
	if err != nil || len(commits.valid) == 0 {
		return err
	}
	return c.within(req, producer, tp, func() error {
		return offsets.RecordInTransaction(req.ProducerID, req.ProducerEpoch, req.Group, commits.valid)
	})
}

func (c *conn) endTxn(req *kmsg.EndTxnRequest) kmsg.Response {
	const withEpoch = 5
	resp := kmsg.NewPtrEndTxnResponse()
	p := transactions.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}
	resp.ErrorCode = c.transactionCode(req, func() (err error) {
		if req.Version < withEpoch {
			return c.transactions.End(p, req.Commit)
		}
		p, err = c.transactions.EndEpoch(p, req.Commit)
		return err
	})
	resp.ProducerID, resp.ProducerEpoch = answeredProducer(p, resp.ErrorCode)
	return resp
}
