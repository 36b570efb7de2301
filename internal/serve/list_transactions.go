package serve

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
)

// A source that is only read has no coordinator, and so no transactions.

func (c *conn) listTransactions(req *kmsg.ListTransactionsRequest) kmsg.Response {
	resp, now := kmsg.NewPtrListTransactionsResponse(), time.Now().UnixMilli()
	if c.writer == nil {
		return resp
	}
	producers := map[int64]bool{}
	for _, id := range req.ProducerIDFilters {
		producers[id] = true
	}
	for _, id := range c.transactions.IDs() {
		s, ok := c.transactions.State(id)
		if ok && passes(req.StateFilters, s.StatusName()) && (len(producers) == 0 || producers[s.ProducerID]) && (req.DurationFilterMillis < 0 || now-s.Started > req.DurationFilterMillis) {
			resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{TransactionalID: id, ProducerID: s.ProducerID, TransactionState: s.StatusName()})
		}
	}
	return resp
}

func (c *conn) describeTransactions(req *kmsg.DescribeTransactionsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	for _, id := range distinct(req.TransactionalIDs, itself) {
		described := kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: id, ErrorCode: kerr.TransactionalIDNotFound.Code}
		if s, ok := c.transactionState(id); ok {
			described = kmsg.DescribeTransactionsResponseTransactionState{
				TransactionalID: id, State: s.StatusName(), TimeoutMillis: s.Timeout, StartTimestamp: s.Started, ProducerID: s.ProducerID, ProducerEpoch: s.Epoch,
			}
			for _, t := range s.Topics {
				described.Topics = append(described.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: t.Topic, Partitions: t.Partitions})
			}
		}
		resp.TransactionStates = append(resp.TransactionStates, described)
	}
	return resp
}

func (c *conn) transactionState(id string) (s coordinator.TransactionState, ok bool) {
	if c.writer == nil {
		return s, false
	}
	return c.transactions.State(id)
}
