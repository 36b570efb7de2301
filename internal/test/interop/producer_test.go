package interop

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/kafkatest"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

// TestProducerGoesOn writes batches of an idempotent producer to a broker, then to klogfs with
// the broker's log directory, and then to the broker again. Both must recognize duplicates of
// batches that the other one has stored. In the end, the broker must have all committed records.
func TestProducerGoesOn(t *testing.T) {
	t.Parallel()
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	b.CreateTopic("p", 1, map[string]string{"segment.bytes": "1048576"})
	producer := rawProducer{t, b}
	producer.produce(idempotentBatch(t, 7, false, 0, 10), 0, nil)
	producer.produce(idempotentBatch(t, 7, false, 10, 5), 10, nil)
	b.Stop()

	s, err := logstore.Open([]string{b.LogDir()}, logstore.Options{Adopt: true, Config: config.Server{"log.segment.bytes": "1048576"}})
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.Partition(naming.TopicPartition{Topic: "p"})
	if err != nil {
		t.Fatal(err)
	}
	info, err := p.AppendBatch(idempotentBatch(t, 7, false, 10, 5))
	if err != nil || !info.Duplicate || info.FirstOffset != 10 {
		t.Errorf("a batch that the broker has already stored: %+v, %v", info, err)
	}
	appended := [][]byte{
		idempotentBatch(t, 7, false, 15, 3), idempotentBatch(t, 8, true, 0, 4), endTxn(t, 8, 0), idempotentBatch(t, 8, true, 4, 2), endTxn(t, 8, 1),
		idempotentBatch(t, 9, true, 0, 10_000), endTxn(t, 9, 0),
		idempotentBatch(t, 9, true, 10_000, 60_000), // starts a new segment
		endTxn(t, 9, 1), idempotentBatch(t, 7, false, 18, 1),
	}
	for i, raw := range appended {
		if _, err := p.AppendBatch(raw); err != nil {
			t.Fatalf("batch %d: %v", i, err)
		}
	}
	end := p.EndOffset()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	checkProducerFiles(t, k, filepath.Join(b.LogDir(), "p-0"))

	b.Start()
	producer.produce(idempotentBatch(t, 7, false, 18, 1), end-1, nil)
	producer.produce(idempotentBatch(t, 7, false, 20, 1), -1, kerr.OutOfOrderSequenceNumber)
	producer.produce(idempotentBatch(t, 7, false, 19, 1), end, nil)
	var want strings.Builder
	for _, n := range []struct{ id, from, to int }{{7, 0, 18}, {8, 4, 6}, {9, 10_000, 70_000}, {7, 18, 20}} {
		for i := n.from; i < n.to; i++ {
			fmt.Fprintf(&want, "%d-%d\n", n.id, i)
		}
	}
	got := b.Kcat("-C", "-t", "p", "-p", "0", "-o", "beginning", "-e", "-q", "-D", `\n`, "-X", "isolation.level=read_committed")
	checkEqual(t, "committed records", got, []byte(want.String()))
}

// idempotentBatch returns a batch of an idempotent producer. Each value contains the ID of the
// producer and the sequence number.
func idempotentBatch(t *testing.T, id int64, transactional bool, from, count int) []byte {
	t.Helper()
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{Producer: &batch.Producer{ID: id, BaseSequence: int32(from)}, Transactional: transactional})
	for i := range count {
		b.AppendValue(time.Now().UnixMilli(), fmt.Appendf(nil, "%d-%d", id, from+i))
	}
	return finish(t, &b)
}

// endTxn returns the marker that ends a transaction: kind is 0 for abort and 1 for commit.
func endTxn(t *testing.T, id int64, kind byte) []byte {
	t.Helper()
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{Producer: &batch.Producer{ID: id, BaseSequence: -1}, Transactional: true, Control: true})
	b.Append(time.Now().UnixMilli(), []byte{0, 0, 0, kind}, make([]byte, 6), nil)
	return finish(t, &b)
}

func finish(t *testing.T, b *batch.Builder) []byte {
	t.Helper()
	raw, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// rawProducer sends record batches to a broker without changing them.
type rawProducer struct {
	t *testing.T
	b *kafkatest.Broker
}

// produce sends a batch to partition 0 of topic p, and checks the offset and the error in the
// response.
func (p rawProducer) produce(records []byte, offset int64, want error) {
	p.t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(p.b.Addr()), kgo.MaxVersions(kversion.V3_0_0()))
	if err != nil {
		p.t.Fatal(err)
	}
	defer c.Close()
	r := kmsg.NewPtrProduceRequest()
	r.Acks, r.TimeoutMillis = -1, 10_000
	part := kmsg.NewProduceRequestTopicPartition()
	part.Records = records
	topic := kmsg.NewProduceRequestTopic()
	topic.Topic, topic.Partitions = "p", []kmsg.ProduceRequestTopicPartition{part}
	r.Topics = append(r.Topics, topic)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	answer, err := r.RequestWith(ctx, c)
	if err != nil {
		p.t.Fatal(err)
	}
	got := answer.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != want || got.BaseOffset != offset { //nolint:errorlint // kerr.ErrorForCode does not wrap errors
		p.t.Errorf("the broker returned offset %d, %v; want %d, %v", got.BaseOffset, err, offset, want)
	}
}

// checkProducerFiles checks that Kafka's DumpLogSegments can read the segments, producer
// snapshots and transaction indexes that klogfs has written.
func checkProducerFiles(t *testing.T, k *kafkatest.Kafka, dir string) {
	t.Helper()
	files := segmentFiles(t, dir, ".snapshot", ".txnindex")
	out := k.Run(t, "org.apache.kafka.tools.DumpLogSegments", "--files", strings.Join(files, ","))
	if lines := problems(out); len(lines) > 0 {
		t.Errorf("DumpLogSegments reports problems: %q", lines)
	}
	for _, want := range []string{"version: 0 producerId: 8 firstOffset: 18 lastOffset: 22 lastStableOffset: 23", "producerId: 7 producerEpoch: 0", "lastSequence: 18"} {
		if !bytes.Contains(out, []byte(want)) {
			t.Errorf("DumpLogSegments does not print %q:\n%s", want, out)
		}
	}
	if len(files) < 4 {
		t.Errorf("found only %d producer snapshots and transaction indexes: %v", len(files), files)
	}
	log := k.Run(t, "org.apache.kafka.tools.DumpLogSegments", "--deep-iteration", "--files", strings.Join(segmentFiles(t, dir, ".log"), ","))
	if lines := problems(log); len(lines) > 0 {
		t.Errorf("DumpLogSegments reports problems: %q", lines)
	}
}
