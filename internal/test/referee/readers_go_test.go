package referee

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// fetchWait is short, because clients wait for their last fetch when they close.
const fetchWait = 20 * time.Millisecond

func textOf(b []byte) *string {
	if b == nil {
		return nil
	}
	return new(string(b))
}

func readWithFranz(ctx context.Context, q *request) ([]result, error) {
	results := make([]result, len(q.Parts))
	offsets, err := franzOffsets(ctx, q, results)
	if err != nil {
		return nil, err
	}
	level := kgo.ReadUncommitted()
	if q.committed() {
		level = kgo.ReadCommitted()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(q.Address), kgo.ConsumePartitions(offsets), kgo.FetchIsolationLevel(level),
		kgo.FetchMaxPartitionBytes(q.MaxBytes), kgo.FetchMaxWait(fetchWait), kgo.ConsumeResetOffset(kgo.NoResetOffset()))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for unfinished(q.Parts, results) && ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		for r := range fetches.RecordsAll() {
			got := record{Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Key: textOf(r.Key), Value: textOf(r.Value)}
			for _, h := range r.Headers {
				got.Headers = append(got.Headers, [2]string{h.Key, string(h.Value)})
			}
			to := resultOf(q.Parts, results, r.Topic, r.Partition)
			to.Records = append(to.Records, got)
		}
		if failed := fetches.Errors(); len(failed) > 0 && ctx.Err() == nil {
			return nil, fmt.Errorf("%+v", failed)
		}
	}
	return results, nil
}

func franzOffsets(ctx context.Context, q *request, results []result) (map[string]map[int32]kgo.Offset, error) {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(q.Address))
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	var commits kadm.OffsetResponses
	var found kadm.ListedOffsets
	switch q.From {
	case fromGroup:
		commits, err = admin.FetchOffsets(ctx, q.Group)
	case fromTime:
		found, err = admin.ListOffsetsAfterMilli(ctx, q.Time)
	}
	offsets := map[string]map[int32]kgo.Offset{}
	for i, p := range q.Parts {
		offset := kgo.NewOffset().AtStart()
		switch q.From {
		case fromOffset:
			offset = offset.At(p.Offset)
		case fromGroup:
			commit := commits[p.Topic][p.Partition]
			offset = offset.At(commit.At).WithEpoch(commit.LeaderEpoch)
		case fromTime:
			if found[p.Topic][p.Partition].Timestamp < 0 {
				results[i].Error = noOffsetForTime
				continue
			}
			offset = offset.AfterMilli(q.Time)
		}
		if offsets[p.Topic] == nil {
			offsets[p.Topic] = map[int32]kgo.Offset{}
		}
		offsets[p.Topic][p.Partition] = offset
	}
	return offsets, errors.Join(err, commits.Error(), found.Error())
}

func readWithSarama(ctx context.Context, q *request) ([]result, error) {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Consumer.Return.Errors = true
	config.Consumer.MaxWaitTime = fetchWait
	config.Consumer.Fetch.Default = q.MaxBytes
	config.Consumer.Offsets.AutoCommit.Enable = false
	if q.committed() {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	client, err := sarama.NewClient([]string{q.Address}, config)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	// While one goroutine begins to connect, Sarama fails the requests of the others.
	for _, b := range client.Brokers() {
		if _, err := client.Broker(b.ID()); err != nil {
			return nil, err
		}
	}
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return nil, err
	}
	return eachPart(func(ctx context.Context, q *request, p part, to *result) error {
		offset, err := saramaOffset(client, q, p)
		if err != nil {
			return err
		}
		partition, err := consumer.ConsumePartition(p.Topic, p.Partition, offset)
		if err != nil {
			return err
		}
		defer partition.Close()
		for !to.isDone(p) {
			select {
			case m, ok := <-partition.Messages():
				if !ok {
					return fmt.Errorf("the consumer has stopped: %w", partition.Close())
				}
				got := record{Offset: m.Offset, Timestamp: m.Timestamp.UnixMilli(), Key: textOf(m.Key), Value: textOf(m.Value)}
				for _, h := range m.Headers {
					got.Headers = append(got.Headers, [2]string{string(h.Key), string(h.Value)})
				}
				to.Records = append(to.Records, got)
			case err := <-partition.Errors():
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	})(ctx, q)
}

func saramaOffset(client sarama.Client, q *request, p part) (int64, error) {
	switch q.From {
	case fromOffset:
		return p.Offset, nil
	case fromTime:
		return foundByTime(client.GetOffset(p.Topic, p.Partition, q.Time))
	case fromGroup:
		commits, err := sarama.NewOffsetManagerFromClient(q.Group, client)
		if err != nil {
			return 0, err
		}
		defer commits.Close()
		commit, err := commits.ManagePartition(p.Topic, p.Partition)
		if err != nil {
			return 0, err
		}
		offset, _ := commit.NextOffset()
		return offset, nil
	}
	return sarama.OffsetOldest, nil
}

func foundByTime(offset int64, err error) (int64, error) {
	if err == nil && offset < 0 {
		err = errors.New(noOffsetForTime)
	}
	return offset, err
}

// readWithKafkaGo has the loops of kafka-go's Reader. That can panic at an empty batch, in a goroutine of its own.
func readWithKafkaGo(ctx context.Context, q *request, p part, to *result) error {
	for {
		// It drops its connection after each fetch that waits in vain at the last stable offset.
		err := readKafkaGoConn(ctx, q, p, to)
		if !q.Follows || !q.committed() || !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		if n := len(to.Records); n > 0 {
			p.Offset = to.Records[n-1].Offset + 1
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func readKafkaGoConn(ctx context.Context, q *request, p part, to *result) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	conn, err := kafkago.DialLeader(ctx, "tcp", q.Address, p.Topic, int(p.Partition))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	offset, err := kafkaGoOffset(ctx, conn, q, p)
	if err != nil {
		return err
	}
	if _, err := conn.Seek(offset, kafkago.SeekAbsolute); err != nil {
		return err
	}
	config := kafkago.ReadBatchConfig{MinBytes: 1, MaxBytes: int(q.MaxBytes), MaxWait: fetchWait}
	if q.committed() {
		config.IsolationLevel = kafkago.ReadCommitted
	}
	for fetches := map[int64]int{}; !to.isDone(p); {
		offset, _ = conn.Offset()
		fetches[offset]++
		if fetches[offset] > 3 && !q.Follows {
			return fmt.Errorf("fetches offset %d again and again", offset)
		}
		if err := readKafkaGoBatch(conn.ReadBatchWith(config), to); err != nil {
			return err
		}
	}
	return nil
}

func readKafkaGoBatch(b *kafkago.Batch, to *result) error {
	for {
		m, err := b.ReadMessage()
		if err != nil {
			b.Close() // not deferred, because a panic leaves the batch locked
			if errors.Is(err, io.EOF) || errors.Is(err, kafkago.RequestTimedOut) {
				return nil
			}
			return err
		}
		if isMarker := len(m.Key) == 4 && m.Key[0] == 0; isMarker {
			continue // kafka-go takes markers for records
		}
		got := record{Offset: m.Offset, Timestamp: m.Time.UnixMilli(), Key: textOf(m.Key), Value: textOf(m.Value)}
		for _, h := range m.Headers {
			got.Headers = append(got.Headers, [2]string{h.Key, string(h.Value)})
		}
		to.Records = append(to.Records, got)
	}
}

func kafkaGoOffset(ctx context.Context, conn *kafkago.Conn, q *request, p part) (int64, error) {
	switch q.From {
	case fromOffset:
		return p.Offset, nil
	case fromTime:
		return foundByTime(conn.ReadOffset(time.UnixMilli(q.Time)))
	case fromGroup:
		transport := &kafkago.Transport{DialTimeout: time.Minute}
		defer transport.CloseIdleConnections()
		client := kafkago.Client{Addr: kafkago.TCP(q.Address), Transport: transport}
		commits, err := client.OffsetFetch(ctx, &kafkago.OffsetFetchRequest{GroupID: q.Group, Topics: map[string][]int{p.Topic: {int(p.Partition)}}})
		if err != nil {
			return 0, err
		}
		if commits.Error != nil {
			return 0, commits.Error
		}
		commit := commits.Topics[p.Topic][0]
		return commit.CommittedOffset, commit.Error
	}
	return conn.ReadFirstOffset()
}
