package promises

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

// producer is what one of Kafka's producers remembers while a server restarts.
type producer struct {
	// TransactionalID is nil if the producer is only idempotent.
	TransactionalID *string `json:"transactionalId"`
	ID              int64   `json:"id"`
	Epoch           int16   `json:"epoch"`
}

// transactionTimeout is the longest one that a store allows by default.
const transactionTimeout = 15 * time.Minute

// newProducer registers a producer. With a transactional ID, it fences the earlier one.
func (s *server) newProducer(transactionalID *string) producer {
	s.t.Helper()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = transactionalID
	req.TransactionTimeoutMillis = int32(transactionTimeout.Milliseconds())
	resp, err := req.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(resp.ErrorCode))
	return producer{transactionalID, resp.ProducerID, resp.ProducerEpoch}
}

// send sends a batch to partition 0 of a topic, and returns its offset. The value of its only record is a text and the
// sequence number.
func (s *server) send(p producer, topic string, sequence int32, text string) (int64, error) {
	s.t.Helper()
	opts := batch.BuilderOptions{Transactional: p.TransactionalID != nil, Producer: &batch.Producer{ID: p.ID, Epoch: p.Epoch, BaseSequence: sequence}}
	records := testbatch.New(s.t, opts, func(b *batch.Builder) {
		b.AppendValue(longAgo.UnixMilli(), fmt.Appendf(nil, "%s %d", text, sequence))
	})
	req := &kmsg.ProduceRequest{TransactionID: p.TransactionalID, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}},
	}}
	resp, err := req.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	answer := resp.Topics[0].Partitions[0]
	return answer.BaseOffset, kerr.ErrorForCode(answer.ErrorCode)
}

// mustSend is like send for a batch that must be accepted.
func (s *server) mustSend(p producer, topic string, sequence int32, text string) int64 {
	s.t.Helper()
	offset, err := s.send(p, topic, sequence, text)
	if err != nil {
		s.t.Fatalf("send %q with the sequence number %d to %s: %v", text, sequence, topic, err)
	}
	return offset
}

// addPartition adds partition 0 of a topic to a producer's transaction.
func (s *server) addPartition(p producer, topic string) error {
	s.t.Helper()
	req := &kmsg.AddPartitionsToTxnRequest{TransactionalID: *p.TransactionalID, ProducerID: p.ID, ProducerEpoch: p.Epoch}
	req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	resp, err := req.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// commitInTransaction commits an offset in partition 0 of a topic, as a part of a producer's transaction.
func (s *server) commitInTransaction(p producer, group, topic string, offset int64) {
	s.t.Helper()
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: *p.TransactionalID, ProducerID: p.ID, ProducerEpoch: p.Epoch, Group: group}
	added, err := add.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(added.ErrorCode))

	commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: *p.TransactionalID, ProducerID: p.ID, ProducerEpoch: p.Epoch, Group: group, Generation: -1}
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
	resp, err := commit.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

// endTransaction commits or aborts a producer's transaction.
func (s *server) endTransaction(p producer, kind batch.ControlType) error {
	s.t.Helper()
	req := &kmsg.EndTxnRequest{TransactionalID: *p.TransactionalID, ProducerID: p.ID, ProducerEpoch: p.Epoch, Commit: kind == batch.ControlCommit}
	resp, err := req.RequestWith(s.t.Context(), s.broker)
	check(s.t, err)
	return kerr.ErrorForCode(resp.ErrorCode)
}

func checkRefused(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
