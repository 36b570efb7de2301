package serve

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/test/teststore"
)

func (s *testServer) topicID(name string) [16]byte { return s.source.Catalog(true).ByName[name].ID }

// checkValues checks the values of all fields of a response that have a name.
func checkValues(t *testing.T, resp kmsg.Response, field, want string) {
	t.Helper()
	if got := fmt.Sprint(valuesOf(reflect.ValueOf(resp), field)); got != want {
		t.Errorf("%s: %s is %s, want %s", kmsg.NameForKey(resp.Key()), field, got, want)
	}
}

// writeByID is like write, in the version that adds the partition to the transaction.
func (p *transactional) writeByID(topic [16]byte, value string) int16 {
	req := produceRequest("", -1, sent(p.tb, &batch.Producer{ID: p.id, Epoch: p.epoch}, true, value))
	req.Version = 13
	req.TransactionID = &p.name
	req.Topics[0].TopicID = topic
	return p.produce(req).ErrorCode
}

func (p *transactional) commitOffsetByID(topic [16]byte, offset int64) int16 {
	req := &kmsg.TxnOffsetCommitRequest{Version: 6, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: "g", Generation: -1}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{TopicID: topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}}}
	return ask[*kmsg.TxnOffsetCommitResponse](p.wire, req).Topics[0].Partitions[0].ErrorCode
}

func (p *transactional) endEpoch(commit bool) int16 {
	req := &kmsg.EndTxnRequest{Version: 5, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commit}
	resp := ask[*kmsg.EndTxnResponse](p.wire, req)
	if resp.ErrorCode == 0 {
		p.id = resp.ProducerID
		p.epoch = resp.ProducerEpoch
	}
	return resp.ErrorCode
}

func TestTransactionProtocol2(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	id := s.topicID("t")
	checkValues(t, ask[kmsg.Response](s.dial(), &kmsg.ApiVersionsRequest{Version: 5}), "MaxVersionLevel", "[2]")
	p := s.transactional("p", time.Minute)
	late := *p
	checkCode(t, "an unknown topic", p.writeByID([16]byte{9}, "x"), kerr.UnknownTopicID)
	checkCode(t, "its offset", p.commitOffsetByID([16]byte{9}, 1), kerr.UnknownTopicID)
	checkCode(t, "a commit", cmp.Or(p.writeByID(id, "a"), p.commitOffsetByID(id, 1), p.endEpoch(true)), nil)
	checkCode(t, "a late batch", late.writeByID(id, "late"), kerr.InvalidProducerEpoch)
	checkCode(t, "a late offset", late.commitOffsetByID(id, 7), kerr.InvalidProducerEpoch)
	checkCode(t, "an abort", cmp.Or(p.writeByID(id, "b"), p.commitOffsetByID(id, 2), p.endEpoch(false)), nil)
	checkCode(t, "an open one", p.writeByID(id, "c"), nil)
	s = s.restart()
	p.wire = s.dial()
	checkCode(t, "its commit", p.endEpoch(true), nil)
	s.checkCommitted("t", "a c")
	fetch := &kmsg.OffsetFetchRequest{Version: 10, RequireStable: true, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1}}}
	checkValues(t, ask[kmsg.Response](p.wire, fetch), "Offset", "[1]")
}

// The first batch may have failed in the coordinator, while the second one was in flight.
func TestNoBatchOvertakesTheFirstOfATransaction(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	p := s.transactional("p", time.Minute)
	write := func(sequence int32, value string) int16 {
		req := produceRequest("t", -1, sent(t, &batch.Producer{ID: p.id, Epoch: p.epoch, BaseSequence: sequence}, true, value))
		req.Version = 12
		req.TransactionID = &p.name
		return p.produce(req).ErrorCode
	}
	checkCode(t, "the second batch", write(1, "b"), kerr.OutOfOrderSequenceNumber)
	checkCode(t, "both again", cmp.Or(write(0, "a"), write(1, "b"), write(1, "b"), p.endEpoch(true)), nil)
	s.checkCommitted("t", "a b")
}

func TestAddPartitionsOfSeveralTransactions(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	req := &kmsg.AddPartitionsToTxnRequest{Version: 5}
	for _, step := range []struct {
		name   string
		verify bool
	}{{"p", false}, {"q", true}} {
		p := s.transactional(step.name, time.Minute)
		req.Transactions = append(req.Transactions, kmsg.AddPartitionsToTxnRequestTransaction{
			TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, VerifyOnly: step.verify,
			Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "t", Partitions: []int32{0}}},
		})
	}
	for range 2 {
		checkValues(t, ask[kmsg.Response](s.dial(), req), "ErrorCode", fmt.Sprint([]int16{0, 0, kerr.TransactionAbortable.Code}))
		req.Transactions[0].VerifyOnly = true
	}
}

func TestOffsetsByTopicID(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	w := s.dial()
	id := s.topicID("t")
	for i, group := range []string{"g", "h"} {
		partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: int64(5 + i)}}
		req := &kmsg.OffsetCommitRequest{Version: 10, Group: group, Generation: -1}
		req.Topics = []kmsg.OffsetCommitRequestTopic{{TopicID: id, Partitions: partitions}, {TopicID: [16]byte{9}, Partitions: partitions}}
		checkValues(t, ask[kmsg.Response](w, req), "ErrorCode", fmt.Sprint([]int16{0, kerr.UnknownTopicID.Code}))
	}
	named := []kmsg.OffsetFetchRequestGroupTopic{
		{Topic: "t", TopicID: id, Partitions: []int32{0, 0}}, {Topic: "none", TopicID: [16]byte{9}, Partitions: []int32{0}},
	}
	req := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{
		{Group: "g", MemberEpoch: -1}, {Group: "h", MemberEpoch: -1, Topics: named}, {Group: "none", MemberEpoch: -1},
	}}
	for req.Version = 8; req.Version <= 10; req.Version++ {
		resp := ask[*kmsg.OffsetFetchResponse](w, req)
		checkValues(t, resp, "Offset", "[5 6 -1]")
		if req.Version == 10 {
			checkCode(t, "an unknown ID", resp.Groups[1].Topics[1].Partitions[0].ErrorCode, kerr.UnknownTopicID)
			checkValues(t, resp, "TopicID", fmt.Sprint([][16]byte{id, id, {9}}))
		}
	}
}

func TestProduceToAnEarlierTopic(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	req := produceRequest("", -1, sent(t, nil, false, "a"))
	req.Version = 13
	req.Topics[0].TopicID = s.topicID("t")
	checkCode(t, "by its ID", s.dial().produce(req).ErrorCode, nil)
	if err := s.writer.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	s.createTopic("t", 1)
	checkCode(t, "by the old ID", s.dial().produce(req).ErrorCode, kerr.UnknownTopicID)
	s.checkCommitted("t", "")
}

func TestOffsetsOfTiers(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	teststore.Produce(t, s.partition("t-0"), "a")
	for at, want := range map[int64]string{-4: "[0]", latestTiered: "[-1]", earliestPendingUpload: "[-1]"} {
		req := &kmsg.ListOffsetsRequest{Version: 11}
		req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: at}}}}
		resp := ask[kmsg.Response](s.dial(), req)
		checkValues(t, resp, "Offset", want)
		checkValues(t, resp, "ErrorCode", "[0]")
		req.Version = 7
		checkValues(t, ask[kmsg.Response](s.dial(), req), "ErrorCode", fmt.Sprint([]int16{kerr.UnsupportedVersion.Code}))
	}
}

func TestListTransactionsFilters(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	s.transactional("a", time.Minute)
	checkCode(t, "a transaction", s.transactional("ab", time.Minute).add("t"), nil)
	list := func(pattern string, states ...string) kmsg.Response {
		req := &kmsg.ListTransactionsRequest{Version: 2, DurationFilterMillis: -1, TransactionalIDPattern: &pattern, StateFilters: states}
		return ask[kmsg.Response](s.dial(), req)
	}
	for pattern, want := range map[string]string{"": "[a ab]", "a": "[a]", "a|ab": "[a ab]", "b": "[]", ".b": "[ab]"} {
		checkValues(t, list(pattern), "TransactionalID", want)
	}
	checkValues(t, list("a)|(b"), "ErrorCode", fmt.Sprint([]int16{kerr.InvalidRegularExpression.Code}))
	checkValues(t, list("", "Ongoing", "Odd"), "TransactionalID", "[ab]")
	checkValues(t, list("", "Ongoing", "Odd"), "UnknownStateFilters", "[[Odd]]")
}

func TestDescribeProducers(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 2, "segment.bytes=1048576")
	done := s.transactional("done", time.Minute)
	open := s.transactional("open", time.Minute)
	large := string(make([]byte, 600<<10)) // so a snapshot has the first producer
	checkCode(t, "a commit", cmp.Or(done.writeByID(s.topicID("t"), large), done.endEpoch(true)), nil)
	checkCode(t, "an open one", cmp.Or(open.add("t"), open.write("t", large), open.write("t", "b")), nil)
	check := func(s *testServer) {
		t.Helper()
		req := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0, 1, 2}}}}
		resp := ask[kmsg.Response](s.dial(), req)
		checkValues(t, resp, "ErrorCode", fmt.Sprint([]int16{0, 0, kerr.UnknownTopicOrPartition.Code}))
		checkValues(t, resp, "ProducerID", fmt.Sprint([]int64{done.id, open.id}))
		checkValues(t, resp, "ProducerEpoch", "[1 0]")
		checkValues(t, resp, "LastSequence", "[-1 1]")
		checkValues(t, resp, "CurrentTxnStartOffset", "[-1 2]")
	}
	check(s)
	s.close()
	check(start(t, Options{}, s.source.Info().LogDirs...))
}

func TestDescribeTopicPartitionsInPages(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("b", 3)
	s.createTopic("a", 2)
	w := s.dial()
	pages := func(limit int32, names ...string) (all []string) {
		req := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: limit}
		for _, name := range names {
			req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
		}
		for len(all) < 10 {
			resp := ask[*kmsg.DescribeTopicPartitionsResponse](w, req)
			described := reflect.ValueOf(resp.Topics)
			all = append(all, fmt.Sprint(valuesOf(described, "Topic"), valuesOf(described, "Partition")))
			if resp.NextCursor == nil {
				break
			}
			req.Cursor = (*kmsg.DescribeTopicPartitionsRequestCursor)(resp.NextCursor)
		}
		return all
	}
	for _, test := range []struct{ got, want []string }{
		{pages(2000), []string{"[a b] [0 1 0 1 2]"}},
		{pages(2), []string{"[a] [0 1]", "[b] [0 1]", "[b] [2]"}},
		{pages(3, "b", "a", "b", "none"), []string{"[a b] [0 1 0]", "[b none] [1 2]"}},
	} {
		if !slices.Equal(test.got, test.want) {
			t.Errorf("got the pages %q, want %q", test.got, test.want)
		}
	}
	req := &kmsg.DescribeTopicPartitionsRequest{Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "none"}}}
	checkValues(t, ask[kmsg.Response](w, req), "ErrorCode", fmt.Sprint([]int16{kerr.UnknownTopicOrPartition.Code}))
	req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: "a"}
	checkValues(t, ask[kmsg.Response](w, req), "ErrorCode", fmt.Sprint([]int16{kerr.InvalidRequest.Code}))
	checkValues(t, ask[kmsg.Response](w, &kmsg.ListConfigResourcesRequest{Version: 1}), "Name", "[1 a b]")
}
