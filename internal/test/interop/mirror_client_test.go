package interop

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

const (
	// attemptTimeout limits an attempt that will be repeated if it fails.
	attemptTimeout = 30 * time.Second
	// attemptInterval is the least time between two such attempts.
	attemptInterval = 100 * time.Millisecond
	// hangTimeout limits operations that are not repeated.
	hangTimeout = 5 * time.Minute
)

// retry is like fixture.Until, for conditions that send requests or are expensive.
func retry(t *testing.T, attempt func(context.Context) error) {
	t.Helper()
	err := fixture.WaitEvery(attemptInterval, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), attemptTimeout)
		defer cancel()
		return attempt(ctx)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// ignoreError returns nil if err is target. A repeated request can fail because an earlier
// attempt has succeeded.
func ignoreError(err, target error) error {
	if errors.Is(err, target) {
		return nil
	}
	return err
}

// kafkaClient is a client that repeats its requests, because leaders may change at any time.
// If a method doesn't return an error, it ends the test when it fails.
type kafkaClient struct {
	t     *testing.T
	seeds []string
	admin *kadm.Client
}

func newKafkaClient(t *testing.T, seeds ...string) *kafkaClient {
	t.Helper()
	c := &kafkaClient{t: t, seeds: seeds}
	c.admin = kadm.NewClient(c.connect())
	return c
}

// options returns the options for a franz-go client that finds new leaders and topics quickly.
func (c *kafkaClient) options(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(attemptInterval),
		kgo.RetryBackoffFn(func(int) time.Duration { return 2 * attemptInterval }),
	}, more...)
}

// connect returns a new franz-go client, and closes it when the test ends.
func (c *kafkaClient) connect(more ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	client, err := kgo.NewClient(c.options(more...)...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(client.Close)
	return client
}

// topics returns an Admin for all seeds, which must be running.
func (c *kafkaClient) topics() kafkatest.Admin { return kafkatest.NewAdmin(c.t, c.seeds...) }

func (c *kafkaClient) createTopic(topic string, partitions int, replicas int16, config map[string]string) {
	c.t.Helper()
	c.topics().CreateTopic(topic, partitions, replicas, config)
}

func (c *kafkaClient) deleteTopic(topic string) {
	c.t.Helper()
	c.topics().DeleteTopic(topic)
}

// describe returns the metadata of a topic, once all its partitions have a leader.
func (c *kafkaClient) describe(topic string) (detail kadm.TopicDetail) {
	c.t.Helper()
	retry(c.t, func(ctx context.Context) error {
		topics, err := c.admin.ListTopicsWithInternal(ctx, topic)
		detail = topics[topic]
		for _, p := range detail.Partitions {
			err = errors.Join(err, p.Err)
		}
		if len(detail.Partitions) == 0 {
			err = errors.Join(err, fmt.Errorf("%s has no partitions", topic))
		}
		return errors.Join(err, detail.Err)
	})
	return detail
}

// offsets calls one of the methods of kadm that list offsets.
func (c *kafkaClient) offsets(list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string) map[int32]kadm.ListedOffset {
	c.t.Helper()
	var listed kadm.ListedOffsets
	retry(c.t, func(ctx context.Context) (err error) {
		if listed, err = list(ctx, topic); err == nil && len(listed[topic]) == 0 {
			return fmt.Errorf("%s has no offsets", topic)
		}
		return errors.Join(err, listed.Error())
	})
	return listed[topic]
}

// startOffset returns the log start offset of partition 0.
func (c *kafkaClient) startOffset(topic string) int64 {
	c.t.Helper()
	return c.offsets(c.admin.ListStartOffsets, topic)[0].Offset
}

// endOffset returns the high watermark of partition 0.
func (c *kafkaClient) endOffset(topic string) int64 {
	c.t.Helper()
	return c.offsets(c.admin.ListEndOffsets, topic)[0].Offset
}

// deleteRecords deletes the records before an offset from partition 0.
func (c *kafkaClient) deleteRecords(ctx context.Context, topic string, before int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, before, -1)
	responses, err := c.admin.DeleteRecords(ctx, offsets)
	return errors.Join(err, responses.Error())
}

// produce sends records in as few batches as possible, and returns their values, one per line.
func (c *kafkaClient) produce(records []*kgo.Record, more ...kgo.Opt) (values []byte) {
	c.t.Helper()
	client := c.connect(append(more, kgo.ManualFlushing())...)
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), hangTimeout)
	defer cancel()
	var result kgo.FirstErrPromise
	for _, r := range records {
		values = append(append(values, r.Value...), '\n')
		client.Produce(ctx, r, result.Promise())
	}
	err := client.Flush(ctx)
	if err == nil {
		err = result.Err()
	}
	if err != nil {
		c.t.Fatalf("produce to %s: %v", records[0].Topic, err)
	}
	return values
}

// kcat returns the committed values of a partition, one per line.
func (c *kafkaClient) kcat(topic string, partition int32, flags ...string) (values []byte) {
	c.t.Helper()
	args := append([]string{
		"-b", strings.Join(c.seeds, ","), "-C", "-e", "-q", "-t", topic, "-p", fmt.Sprint(partition),
		"-X", "isolation.level=read_committed", "-X", "fetch.wait.max.ms=10", "-X", "auto.offset.reset=earliest",
	}, flags...)
	retry(c.t, func(ctx context.Context) (err error) {
		var stderr strings.Builder
		cmd := exec.CommandContext(ctx, "kcat", args...)
		cmd.Stderr = &stderr
		if values, err = cmd.Output(); err != nil {
			return fmt.Errorf("%s: %w: %s", cmd, err, &stderr)
		}
		return nil
	})
	return values
}

// randomRecords returns n records for each of the first partitions of a topic. Their values are
// unique, have size bytes, and can be compressed. Their keys repeat.
func randomRecords(topic string, partitions, n, size int) []*kgo.Record {
	var records []*kgo.Record
	for i := range partitions * n {
		text := fixture.RandomText()
		records = append(records, &kgo.Record{
			Topic: topic, Partition: int32(i % partitions),
			Key: []byte(text[:1]), Value: []byte(strings.Repeat(text, size/len(text)+1)[:size]),
			Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "h"}},
		})
	}
	return records
}
