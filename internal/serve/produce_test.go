package serve

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// createTopic creates a topic in the store. Each setting is key=value.
func (s *testServer) createTopic(name string, partitions int32, settings ...string) {
	s.tb.Helper()
	own := map[string]string{}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		own[key] = value
	}
	if err := s.writer.CreateTopic(name, partitions, own); err != nil {
		s.tb.Fatal(err)
	}
}

func (s *testServer) partition(name string) *logstore.Partition {
	s.tb.Helper()
	p, err := s.writer.FindPartition(teststore.ParsePartition(s.tb, name))
	if err != nil {
		s.tb.Fatal(err)
	}
	return p
}

// sent returns a batch of values without keys. The producer may be nil.
func sent(tb testing.TB, producer *batch.Producer, transactional bool, values ...string) []byte {
	tb.Helper()
	return testbatch.New(tb, batch.BuilderOptions{Producer: producer, Transactional: transactional}, func(b *batch.Builder) {
		for _, value := range values {
			b.AppendValue(time.Now().UnixMilli(), []byte(value))
		}
	})
}

// produceRequest returns a request for partition 0 of a topic.
func produceRequest(topic string, acks int16, records []byte) *kmsg.ProduceRequest {
	partitions := []kmsg.ProduceRequestTopicPartition{{Records: records}}
	return &kmsg.ProduceRequest{Version: 11, Acks: acks, Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: partitions}}}
}

func (w wire) produce(req *kmsg.ProduceRequest) kmsg.ProduceResponseTopicPartition {
	w.tb.Helper()
	return ask[*kmsg.ProduceResponse](w, req).Topics[0].Partitions[0]
}

func TestProduceWithEachCodec(t *testing.T) {
	s := startStore(t, Options{})
	var want []string
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		value := strings.Repeat(strconv.Itoa(i), 1000)
		r := &kgo.Record{Topic: "new", Key: []byte("k"), Value: []byte(value), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}}}
		if err := s.client(kgo.AllowAutoTopicCreation(), kgo.ProducerBatchCompression(codec)).ProduceSync(t.Context(), r).FirstErr(); err != nil || r.Offset != int64(i) {
			t.Fatalf("codec %d: offset %d, %v", i, r.Offset, err)
		}
		want = append(want, value+"\n")
	}
	if got := teststore.Text(t, s.partition("new-0"), format.Values); got != strings.Join(want, "") {
		t.Errorf("the values are %q", got)
	}
	producers := map[int64]bool{}
	for i, r := range consume(t, s.client(kgo.ConsumeTopics("new")), len(want)) {
		if producers[r.ProducerID] = true; int(r.Attrs.CompressionType()) != i || string(r.Key) != "k" || len(r.Headers) != 1 {
			t.Errorf("record %d has codec %d, key %q and headers %v", i, r.Attrs.CompressionType(), r.Key, r.Headers)
		}
	}
	if len(producers) != len(want) || s.counted.producedRecords.Load() != int64(len(want)) {
		t.Errorf("the producers are %v, and %d records were counted", producers, s.counted.producedRecords.Load())
	}
}

func TestRefusedBatches(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1, "max.message.bytes=1000")
	good, w := sent(t, nil, false, "a"), s.dial()
	changed := func(at int, to byte) []byte {
		b := slices.Clone(good)
		b[at] = to
		return b
	}
	old := produceRequest("t", 1, testbatch.New(t, batch.BuilderOptions{Codec: batch.CodecZstd}, testbatch.Keyed(1, strings.Repeat("a", 500))))
	old.Version = 6
	for name, test := range map[string]struct {
		req  *kmsg.ProduceRequest
		want *kerr.Error
	}{
		"unknown topic":       {produceRequest("other", 1, good), kerr.UnknownTopicOrPartition},
		"commits":             {produceRequest(naming.GroupsTopic, 1, good), kerr.InvalidTopicException},
		"transactions":        {produceRequest(naming.TransactionsTopic, 1, good), kerr.InvalidTopicException},
		"metadata":            {produceRequest(layout.MetadataTopic, 1, good), kerr.InvalidTopicException},
		"acks":                {produceRequest("t", 2, good), kerr.InvalidRequiredAcks},
		"no records":          {produceRequest("t", 1, nil), kerr.InvalidRecord},
		"cut":                 {produceRequest("t", 1, good[:len(good)-1]), kerr.InvalidRecord},
		"two batches":         {produceRequest("t", 1, slices.Concat(good, good)), kerr.InvalidRecord},
		"flipped":             {produceRequest("t", 1, changed(len(good)-2, 'b')), kerr.CorruptMessage},
		"format 1":            {produceRequest("t", 1, changed(16, 1)), kerr.UnsupportedForMessageFormat},
		"marker":              {produceRequest("t", 1, testbatch.Ended(t, batch.ControlCommit, 1, 0, 0, 1)), kerr.InvalidRecord},
		"without transaction": {produceRequest("t", 1, sent(t, &batch.Producer{ID: 1}, true, "a")), kerr.InvalidProducerIDMapping},
		"large":               {produceRequest("t", 1, sent(t, nil, false, strings.Repeat("a", 1000))), kerr.MessageTooLarge},
		"zstd too early":      {old, kerr.UnsupportedCompressionType},
	} {
		got := w.produce(test.req)
		if checkCode(t, name, got.ErrorCode, test.want); got.BaseOffset != -1 || test.req.Version > 7 && text(got.ErrorMessage) == "" {
			t.Errorf("%s: offset %d, message %q", name, got.BaseOffset, text(got.ErrorMessage))
		}
	}
	w.send(encodeRequest(produceRequest("t", 0, good))) // which gets no answer
	if got := w.produce(produceRequest("t", -1, good)); got.ErrorCode != 0 || got.BaseOffset != 1 || got.LogAppendTime != -1 {
		t.Errorf("after the refusals: %+v", got)
	}
}

func TestErrorsForSingleRecords(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1, "cleanup.policy=compact")
	now := time.Now().UnixMilli()
	for want, late := range map[*kerr.Error]int64{kerr.InvalidRecord: now, kerr.InvalidTimestamp: now * 1000} {
		got := s.dial().produce(produceRequest("t", 1, testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) {
			b.Append(now, []byte("k"), nil, nil)
			b.Append(late, map[bool][]byte{true: []byte("k")}[late > now], nil, nil)
			b.Append(now, []byte("k"), nil, nil)
			b.Append(now, nil, nil, nil)
		})))
		checkCode(t, "Produce", got.ErrorCode, want)
		if r := got.ErrorRecords; len(r) != 2 || r[0].RelativeOffset != 1 || r[1].RelativeOffset != 3 || !strings.Contains(text(r[1].ErrorMessage), "it has no key") {
			t.Errorf("%v: the records are %+v", want, r)
		}
	}
	if end := s.partition("t-0").EndOffset(); end != 0 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestLogAppendTime(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1, "message.timestamp.type=LogAppendTime")
	req, before := produceRequest("t", -1, testbatch.Sent(t, 5, false, 1, 0, 0, 1)), time.Now().UnixMilli()
	first := s.dial().produce(req)
	fixture.Eventually(t, func() bool { return time.Now().UnixMilli() > first.LogAppendTime }) // so that a new time would differ
	again, r := s.dial().produce(req), consume(t, s.client(kgo.ConsumeTopics("t")), 1)[0]
	if first.LogAppendTime < before || again.LogAppendTime != first.LogAppendTime || r.Timestamp.UnixMilli() != first.LogAppendTime || r.Attrs.TimestampType() != 1 {
		t.Errorf("after %d, the producer is told %d and %d, and the consumer %d", before, first.LogAppendTime, again.LogAppendTime, r.Timestamp.UnixMilli())
	}
}

// TestBatchesInFlightAreStoredOnce sends five batches again after a restart, although a snapshot has only the last one.
func TestBatchesInFlightAreStoredOnce(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1, "segment.bytes=200")
	id := ask[*kmsg.InitProducerIDResponse](s.dial(), &kmsg.InitProducerIDRequest{Version: 4, ProducerID: -1}).ProducerID
	send := func(epoch int16, sequence int32) kmsg.ProduceResponseTopicPartition {
		return s.dial().produce(produceRequest("t", -1, sent(t, &batch.Producer{ID: id, Epoch: epoch, BaseSequence: sequence}, false, "a", "b")))
	}
	for range 3 {
		var offsets []int64
		for sequence := int32(10); sequence < 20; sequence += 2 {
			offsets = append(offsets, send(0, sequence).BaseOffset)
		}
		if diff := cmp.Diff([]int64{0, 2, 4, 6, 8}, offsets); diff != "" {
			t.Fatal(diff)
		}
		checkCode(t, "an earlier batch that was never stored", send(0, 8).ErrorCode, kerr.OutOfOrderSequenceNumber)
		checkCode(t, "a gap", send(0, 22).ErrorCode, kerr.OutOfOrderSequenceNumber)
		s = s.restart()
	}
	if got := send(1, 0); got.BaseOffset != 10 {
		t.Errorf("a new epoch: %+v", got)
	}
	checkCode(t, "the old epoch", send(0, 20).ErrorCode, kerr.InvalidProducerEpoch)
}

// TestProduceToManyFlushedPartitions checks that each answer belongs to its partition, and comes after its sync.
func TestProduceToManyFlushedPartitions(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 20, "flush.messages=1")
	req := produceRequest("t", -1, nil)
	req.Topics[0].Partitions = nil
	for i := range 21 {
		values := slices.Repeat([]string{"a"}, i+1)
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(i), Records: sent(t, nil, false, values...)})
	}
	w := s.dial()
	w.produce(req)
	answers := ask[*kmsg.ProduceResponse](w, req).Topics[0].Partitions
	checkCode(t, "partition 20", answers[20].ErrorCode, kerr.UnknownTopicOrPartition)
	for i, p := range answers[:20] {
		if synced, _ := s.partition(fmt.Sprint("t-", i)).CheckpointOffsets(); p.BaseOffset != int64(i+1) || synced != int64(2*i+2) {
			t.Errorf("partition %d: %+v, synced up to %d", i, p, synced)
		}
	}
}

func TestAppendEndsLongPoll(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	w, poll := s.dial(), fetchRequest("t", 0)
	poll.MaxWaitMillis = 1 << 30
	w.send(encodeRequest(poll))
	fixture.Eventually(t, s.partition("t-0").Awaited)
	teststore.Produce(t, s.partition("t-0"), "from a file")
	if got := receive[*kmsg.FetchResponse](w, poll).Topics[0].Partitions[0]; !bytes.Contains(got.RecordBatches, []byte("from a file")) {
		t.Errorf("got %+v", got)
	}
}
