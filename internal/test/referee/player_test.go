package referee

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// A clock has the time of each tick, in milliseconds since 1970.
type clock []int64

// advance begins the next tick. Its time is later than all that the servers have written, such as markers.
func (c *clock) advance() {
	next := time.Now().UnixMilli() + 1
	time.Sleep(time.Until(time.UnixMilli(next)))
	*c = append(*c, next)
}

// A player carries out the steps of a history on one server.
type player struct {
	t         *testing.T
	clock     *clock
	topics    kafkatest.Admin
	admin     *kadm.Client
	producers [producers]*kgo.Client
	// older has the protocol of Kafka 3.6, in which a transaction doesn't change its producer's epoch.
	older *kgo.Client
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newClient(t *testing.T, addr string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	pause := func(int) time.Duration { return 20 * time.Millisecond }
	options = append(options, kgo.SeedBrokers(addr), kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(pause), kgo.RequestRetries(3000))
	client, err := kgo.NewClient(options...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

func newPlayer(t *testing.T, addr string, seed uint64, clock *clock) *player {
	t.Helper()
	older := kgo.MaxVersions(kversion.V3_6_0())
	p := &player{t: t, clock: clock, topics: kafkatest.NewAdmin(t, addr), admin: kadm.NewClient(newClient(t, addr)), older: newClient(t, addr, older)}
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for i := range p.producers {
		turn := seed + uint64(i)
		codec := codecs[turn%uint64(len(codecs))]
		options := []kgo.Opt{kgo.ManualFlushing(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codec)}
		options = append(options, kgo.ProducerBatchMaxBytes(largestBatch))
		if i < transactionalProducers {
			options = append(options, kgo.TransactionalID(fmt.Sprint("producer", i)), kgo.TransactionTimeout(time.Hour))
		} else if i >= transactionalProducers+idempotentProducers {
			options = append(options, kgo.DisableIdempotentWrite(), kgo.ProduceRequestTimeout(time.Minute))
		}
		if turn%2 == 0 {
			options = append(options, older)
		}
		p.producers[i] = newClient(t, addr, options...)
	}
	return p
}

func (p *player) create(topic string, partitions int32, config map[string]string) {
	p.topics.CreateTopic(topic, int(partitions), 1, config)
}

// grow also waits until the producers know the new partition. A manual partitioner fails for an unknown one.
func (p *player) grow(topic string, partitions int) {
	p.topics.GrowTopic(topic, partitions)
	for _, client := range p.producers {
		fixture.Eventually(p.t, func() bool {
			client.ForceMetadataRefresh()
			first, _, _ := client.PartitionLeader(topic, 0)
			last, _, _ := client.PartitionLeader(topic, int32(partitions-1))
			return first == last
		})
	}
}

func (p *player) delete(topic string) {
	p.topics.DeleteTopic(topic)
	for _, client := range p.producers {
		client.PurgeTopicsFromClient(topic)
	}
}

func (p *player) deleteRecords(l *log, start int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(l.name, l.partition, start, -1)
	responses, err := p.admin.DeleteRecords(p.t.Context(), offsets)
	check(p.t, errors.Join(err, responses.Error()))
}

func (p *player) allowCompaction() {
	for _, topic := range topics {
		if topic.cleanedLast {
			p.topics.SetConfig(topic.name, map[string]string{"min.compaction.lag.ms": "0"})
		}
	}
}

// offsetHeader has a record's offset in the history. So each record is unique.
const offsetHeader = "offset"

func bytesOf(text *string) []byte {
	if text == nil {
		return nil
	}
	return []byte(*text)
}

// produce sends one batch.
func (p *player) produce(producer int, l *log, base int64, entries []entry) {
	results := make(chan error, len(entries))
	for i, e := range entries {
		offset := base + int64(i)
		r := &kgo.Record{
			Topic: l.name, Partition: l.partition, Key: bytesOf(e.key), Value: bytesOf(e.value), Timestamp: time.UnixMilli((*p.clock)[e.time]),
			Headers: []kgo.RecordHeader{{Key: offsetHeader, Value: strconv.AppendInt(nil, offset, 10)}},
		}
		p.producers[producer].Produce(p.t.Context(), r, func(r *kgo.Record, err error) {
			if err == nil && r.Offset != offset {
				err = fmt.Errorf("a record of %s got the offset %d, want %d", l, r.Offset, offset)
			}
			results <- err
		})
	}
	check(p.t, p.producers[producer].Flush(p.t.Context()))
	for range entries {
		check(p.t, <-results)
	}
}

func (p *player) begin(producer int) { check(p.t, p.producers[producer].BeginTransaction()) }

// end ends a transaction, and waits for its markers, so that they get the planned offsets.
func (p *player) end(producer int, aborts bool, logs []*log) {
	check(p.t, p.producers[producer].EndTransaction(p.t.Context(), kgo.TransactionEndTry(!aborts)))
	fixture.Until(p.t, func() error { return hasOffsets(p.t.Context(), "end", p.admin.ListEndOffsets, logs, (*log).end) })
}

// commit moves the groups. The last commit of the second group is aborted.
func (p *player) commit(logs []*log) {
	var offsets kadm.Offsets
	for _, l := range logs {
		offsets.AddOffset(l.name, l.partition, l.commits[0], 0)
	}
	ctx := p.t.Context()
	fixture.Until(p.t, func() error { return p.admin.CommitAllOffsets(ctx, groups[0], offsets) })
	fixture.Until(p.t, func() error {
		return p.commitInTransaction(ctx, logs, func(l *log) int64 { return l.commits[1] }, true)
	})
	fixture.Until(p.t, func() error { return p.commitInTransaction(ctx, logs, (*log).end, false) })
}

// commitInTransaction sends the requests itself, because franz-go commits only for a member of the group.
func (p *player) commitInTransaction(ctx context.Context, logs []*log, offset func(*log) int64, commits bool) error {
	name := groups[1]
	initialize := kmsg.InitProducerIDRequest{TransactionalID: &name, TransactionTimeoutMillis: 600_000, ProducerID: -1, ProducerEpoch: -1}
	id, err := initialize.RequestWith(ctx, p.older)
	if err != nil {
		return err
	}
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: name, Group: name, ProducerID: id.ProducerID, ProducerEpoch: id.ProducerEpoch}
	added, err := add.RequestWith(ctx, p.older)
	if err != nil {
		return err
	}
	if err := errors.Join(kerr.ErrorForCode(id.ErrorCode), kerr.ErrorForCode(added.ErrorCode)); err != nil {
		return err
	}
	for _, l := range logs {
		partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: l.partition, Offset: offset(l)}}
		commit := kmsg.TxnOffsetCommitRequest{
			TransactionalID: name, Group: name, ProducerID: id.ProducerID, ProducerEpoch: id.ProducerEpoch, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: l.name, Partitions: partitions}},
		}
		committed, err := commit.RequestWith(ctx, p.older)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode); err != nil {
			return err
		}
	}
	end := kmsg.EndTxnRequest{TransactionalID: name, ProducerID: id.ProducerID, ProducerEpoch: id.ProducerEpoch, Commit: commits}
	ended, err := end.RequestWith(ctx, p.older)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(ended.ErrorCode)
}

// fillerKey is the key of the records after the end of a history. The judge ignores them.
const fillerKey = "filler"

// fill appends to the logs until stop is closed. So segments roll and cleaners run while a place is copied.
func (p *player) fill(logs []*log, stop <-chan struct{}) error {
	logs = filter(logs, func(l *log) bool { return !l.cleanedLast })
	for i := 0; ; i++ {
		select {
		case <-stop:
			return nil
		case <-time.After(10 * time.Millisecond):
		}
		l := logs[i%len(logs)]
		client, result := p.producers[plainProducer], make(chan error, 1)
		r := &kgo.Record{Topic: l.name, Partition: l.partition, Key: []byte(fillerKey), Value: []byte(fillerKey)}
		client.Produce(p.t.Context(), r, func(_ *kgo.Record, err error) { result <- err })
		if err := client.Flush(p.t.Context()); err != nil {
			return err
		}
		if err := <-result; err != nil {
			return err
		}
	}
}
