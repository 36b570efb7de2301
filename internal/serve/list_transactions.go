package serve

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
)

// A source that is only read has no coordinator, and so no transactions.

func (c *conn) listTransactions(req *kmsg.ListTransactionsRequest) kmsg.Response {
	filter, err := newTransactionFilter(req)
	if err != nil {
		return c.refuseAll(req, err)
	}
	resp := kmsg.NewPtrListTransactionsResponse()
	resp.UnknownStateFilters = slices.DeleteFunc(distinct(req.StateFilters, itself), coordinator.IsStatusName)
	if c.writer == nil {
		return resp
	}
	for _, id := range whileWanted(c, c.transactions.IDs()) {
		s, ok := c.transactions.State(id)
		if ok && filter.passes(id, s) {
			listed := kmsg.ListTransactionsResponseTransactionState{TransactionalID: id, ProducerID: s.ProducerID, TransactionState: s.StatusName()}
			resp.TransactionStates = append(resp.TransactionStates, listed)
		}
	}
	return resp
}

// A transactionFilter has the filters of a ListTransactions. Those that are empty let all pass.
type transactionFilter struct {
	// states has names in lower case.
	states        map[string]bool
	producers     map[int64]bool
	startedBefore int64
	pattern       *regexp.Regexp
}

// longestPattern limits the memory and the time that a client's regular expression takes.
const longestPattern = 1000

func newTransactionFilter(req *kmsg.ListTransactionsRequest) (f transactionFilter, err error) {
	f = transactionFilter{states: map[string]bool{}, producers: map[int64]bool{}, startedBefore: math.MaxInt64}
	for _, name := range req.StateFilters {
		f.states[strings.ToLower(name)] = true
	}
	for _, id := range req.ProducerIDFilters {
		f.producers[id] = true
	}
	if req.DurationFilterMillis >= 0 {
		f.startedBefore = time.Now().UnixMilli() - req.DurationFilterMillis
	}
	pattern := text(req.TransactionalIDPattern)
	if len(pattern) > longestPattern {
		return f, refuse(kerr.InvalidRegularExpression, "the pattern for transactional IDs has more than %d bytes", longestPattern)
	}
	if pattern == "" {
		return f, nil
	}
	f.pattern, err = regexp.Compile(pattern)
	if err != nil {
		return f, refuse(kerr.InvalidRegularExpression, "the pattern for transactional IDs: %v", err)
	}
	f.pattern.Longest() // it must match a whole ID
	return f, nil
}

func (f *transactionFilter) passes(id string, s coordinator.TransactionState) bool {
	return (len(f.states) == 0 || f.states[strings.ToLower(s.StatusName())]) &&
		(len(f.producers) == 0 || f.producers[s.ProducerID]) &&
		s.Started < f.startedBefore &&
		(f.pattern == nil || f.pattern.FindString(id) == id)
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
