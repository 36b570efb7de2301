package serve

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
)

// transactional sends the requests of a transactional producer, for partition 0 of each topic.
type transactional struct {
	wire
	name     string
	id       int64
	epoch    int16
	sequence map[string]int32
}

func (s *testServer) transactional(name string, timeout time.Duration) *transactional {
	s.tb.Helper()
	p := &transactional{wire: s.dial(), name: name, id: -1, epoch: -1}
	checkCode(s.tb, "InitProducerID", p.init(timeout), nil)
	return p
}

func (p *transactional) init(timeout time.Duration) int16 {
	req := &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: &p.name, TransactionTimeoutMillis: int32(timeout.Milliseconds()), ProducerID: p.id, ProducerEpoch: p.epoch}
	resp := ask[*kmsg.InitProducerIDResponse](p.wire, req)
	if resp.ErrorCode == 0 {
		p.id, p.epoch, p.sequence = resp.ProducerID, resp.ProducerEpoch, map[string]int32{}
	}
	return resp.ErrorCode
}

func (p *transactional) add(topics ...string) int16 {
	req := &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: name, Partitions: []int32{0}})
	}
	return ask[*kmsg.AddPartitionsToTxnResponse](p.wire, req).Topics[0].Partitions[0].ErrorCode
}

func (p *transactional) write(topic, value string) int16 {
	req := produceRequest(topic, -1, sent(p.tb, &batch.Producer{ID: p.id, Epoch: p.epoch, BaseSequence: p.sequence[topic]}, true, value))
	req.TransactionID = &p.name
	code := p.produce(req).ErrorCode
	if code == 0 {
		p.sequence[topic]++
	}
	return code
}

// commitOffset commits an offset of the topic t.
func (p *transactional) commitOffset(group string, generation int32, offset int64) int16 {
	add := &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: group}
	req := &kmsg.TxnOffsetCommitRequest{Version: 3, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: group, Generation: generation}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}}}
	return cmp.Or(ask[*kmsg.AddOffsetsToTxnResponse](p.wire, add).ErrorCode, ask[*kmsg.TxnOffsetCommitResponse](p.wire, req).Topics[0].Partitions[0].ErrorCode)
}

func (p *transactional) end(commit bool) int16 {
	return ask[*kmsg.EndTxnResponse](p.wire, &kmsg.EndTxnRequest{Version: 3, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commit}).ErrorCode
}

// committed returns the values that a consumer with read_committed gets from a topic now.
func (s *testServer) committed(topic string) string {
	s.tb.Helper()
	var values []string
	for next, end := int64(0), int64(1); next < end; {
		req := fetchRequest(topic, next)
		req.IsolationLevel = readCommitted
		answer := s.dial().fetch(req)
		var got kgo.FetchPartition
		got, next = kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: next, IsolationLevel: kgo.ReadCommitted()}, &answer, kgo.DefaultDecompressor(), nil)
		if end = answer.LastStableOffset; got.Err != nil {
			s.tb.Fatal(got.Err)
		}
		for _, r := range got.Records {
			values = append(values, string(r.Value))
		}
	}
	return strings.Join(values, " ")
}

func (s *testServer) checkCommitted(topic, want string) {
	s.tb.Helper()
	if got := s.committed(topic); got != want {
		s.tb.Errorf("%s has the committed values %q, want %q", topic, got, want)
	}
}

func TestTransactions(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	s.createTopic("u", 1)
	p := s.transactional("p", time.Minute)
	checkCode(t, "a commit of nothing", p.end(true), kerr.InvalidTxnState)
	checkCode(t, "with an unknown topic", p.add("t", "none"), kerr.OperationNotAttempted)
	checkCode(t, "an internal topic", p.add(naming.GroupsTopic), kerr.TopicAuthorizationFailed)
	checkCode(t, "before the transaction", p.write("t", "early"), kerr.InvalidTxnState)
	checkCode(t, "the first one", cmp.Or(p.add("t"), p.write("t", "a")), nil)
	checkCode(t, "another partition", p.write("u", "outside"), kerr.InvalidTxnState)
	checkCode(t, "more", cmp.Or(p.add("u"), p.write("u", "b")), nil)
	s.checkCommitted("t", "")

	listed, err := kadm.NewClient(s.client()).DescribeTransactions(t.Context())
	if got := listed["p"]; err != nil || got.State != "Ongoing" || got.ProducerID != p.id || len(got.Topics) != 2 || s.transactions.Open() != 1 {
		t.Errorf("described: %+v, %v", listed, err)
	}

	checkCode(t, "a commit, twice", cmp.Or(p.end(true), p.end(true)), nil)
	checkCode(t, "then an abort", p.end(false), kerr.InvalidTxnState)
	checkCode(t, "after the marker", p.write("t", "late"), kerr.InvalidTxnState)
	checkCode(t, "an abort", cmp.Or(p.add("t", "u"), p.write("t", "aborted"), p.end(false), p.end(false)), nil)
	checkCode(t, "a deleted topic", cmp.Or(p.add("t", "u"), p.write("t", "c")), nil)
	s.checkCommitted("u", "b")
	if err := errors.Join(s.writer.DeleteTopic("u"), s.writer.AlterTopicConfig("t", map[string]string{"max.message.bytes": "1"})); err != nil {
		t.Fatal(err)
	}
	checkCode(t, "its commit", p.end(true), nil)
	s.checkCommitted("t", "a c")
	fixture.Eventually(t, func() bool { return s.transactions.Open() == 0 })
}

func TestFencing(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	old := s.transactional("p", time.Minute)
	checkCode(t, "the first producer", cmp.Or(old.add("t"), old.write("t", "old"), old.commitOffset("g", -1, 1)), nil)
	p := s.transactional("p", time.Minute)
	if p.id != old.id || p.epoch <= old.epoch {
		t.Errorf("producer %d with epoch %d follows %d with %d", p.id, p.epoch, old.id, old.epoch)
	}
	checkCode(t, "the second producer", cmp.Or(p.add("t"), p.write("t", "new")), nil)
	checkCode(t, "Produce", old.write("t", "zombie"), kerr.InvalidProducerEpoch)
	for name, code := range map[string]int16{"add": old.add("t"), "offsets": old.commitOffset("g", -1, 1), "commit": old.end(true), "abort": old.end(false), "init": old.init(time.Minute)} {
		checkCode(t, name, code, kerr.ProducerFenced)
	}
	checkCode(t, "the commit", p.end(true), nil)
	s.checkCommitted("t", "new")
	if names, err := s.source.Groups(); len(names) > 0 || err != nil {
		t.Errorf("groups: %v, %v", names, err)
	}
	missed := *p
	checkCode(t, "an answer that is lost", cmp.Or(p.init(time.Minute), missed.init(time.Minute)), nil)
	if missed.epoch != p.epoch {
		t.Errorf("the second try gets epoch %d, but the first one %d", missed.epoch, p.epoch)
	}
	checkCode(t, "a long timeout", p.init(time.Hour), kerr.InvalidTransactionTimeout)
	p.name = ""
	checkCode(t, "no name", p.init(time.Minute), kerr.InvalidRequest)
}

func TestTransactionTimesOut(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	p := s.transactional("p", time.Millisecond)
	for p.add("t") != 0 || p.write("t", "slow") != 0 { // it may time out even before that
		checkCode(t, "InitProducerID", p.init(200*time.Millisecond), nil)
	}
	teststore.Produce(t, s.partition("t-0"), "later")
	fixture.Eventually(t, func() bool { return s.committed("t") == "later" })
	s.awaitLog("longer than its transaction.timeout.ms")
	checkCode(t, "the commit", p.end(true), kerr.ProducerFenced)
	checkCode(t, "its recovery", cmp.Or(p.init(time.Minute), p.add("t"), p.write("t", "again"), p.end(true)), nil)
	s.checkCommitted("t", "later again")
}

func TestOffsetsInTransactions(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	teststore.Produce(t, s.partition("t-0"), strings.Split("abcdefghij", "")...)
	check := func(group string, stable bool, want string) {
		t.Helper()
		req := &kmsg.OffsetFetchRequest{Version: 7, Group: group, RequireStable: stable, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
		p := ask[*kmsg.OffsetFetchResponse](s.dial(), req).Topics[0].Partitions[0]
		if got := fmt.Sprint(p.Offset, kerr.TypedErrorForCode(p.ErrorCode) == kerr.UnstableOffsetCommit); got != want {
			t.Errorf("%s, stable=%v: got %s, want %s", group, stable, got, want)
		}
	}
	p, other := s.transactional("p", time.Minute), s.transactional("other", time.Minute)
	checkCode(t, "a generation without members", p.commitOffset("g", 3, 1), kerr.UnknownMemberID)
	checkCode(t, "two commits", cmp.Or(p.commitOffset("g", -1, 1), p.commitOffset("g", -1, 2), p.end(true)), nil)
	check("g", true, "2 false")
	checkCode(t, "an open one", p.commitOffset("g", -1, 5), nil)
	checkCode(t, "another group", cmp.Or(other.commitOffset("h", -1, 7), other.end(true)), nil)
	for range 2 {
		check("g", false, "2 false")
		check("g", true, "-1 true")
		check("h", true, "7 false")
		s = s.restart()
	}
	p.wire = s.dial()
	checkCode(t, "its commit after a restart", p.end(true), nil)
	check("g", true, "5 false")
	checkCode(t, "an abort", cmp.Or(p.commitOffset("g", -1, 9), p.end(false)), nil)
	check("g", true, "5 false")
}
