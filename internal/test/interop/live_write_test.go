package interop

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// keys is the number of different keys in a stream.
const keys = 200

// firstTimestamp is the timestamp of the first record of each stream. Each following record is
// one millisecond newer.
var firstTimestamp = time.Now().Add(-30 * time.Minute).Truncate(time.Second)

// stream has the records that a producer sends to partition 0 of a topic. They are numbered from
// 0, and the number determines their content.
type stream struct {
	name, topic string
	// sent is the number of records that the producer has started to send. acked is the number
	// of records that the broker has acknowledged. A mount must have these records, unless the
	// broker has removed them.
	sent, acked atomic.Int64
}

// padding is appended to values to make them longer.
var padding = strings.Repeat("abcdefghij", 100)

// tombstone reports whether record n is a tombstone. Some keys of topic table get one in every
// second round.
func (s *stream) tombstone(n int64) bool {
	return s.topic == "table" && hasTombstones(n%keys) && (n/keys)%2 == 1
}

// hasTombstones reports whether the key gets tombstones in topic table.
func hasTombstones(key int64) bool { return key%10 == 0 }

// value returns the value of record n, or nil if it is a tombstone.
func (s *stream) value(n int64) []byte {
	if s.tombstone(n) {
		return nil
	}
	b := strconv.AppendInt(append([]byte(s.name), ' '), n, 10)
	return append(append(b, ' '), padding[:100+n*37%800]...)
}

func (s *stream) timestamp(n int64) int64 { return firstTimestamp.UnixMilli() + n }

func (s *stream) record(n int64) *kgo.Record {
	return &kgo.Record{
		Topic: s.topic, Timestamp: time.UnixMilli(s.timestamp(n)),
		Key: fmt.Appendf(nil, "key-%d", n%keys), Value: s.value(n),
		Headers: []kgo.RecordHeader{{Key: "n", Value: strconv.AppendInt(nil, n, 10)}},
	}
}

// text returns the values of the records in [from, to) as the file values has them.
func (s *stream) text(from, to int64) []byte {
	var b []byte
	for n := from; n < to; n++ {
		b = append(append(b, s.value(n)...), '\n')
	}
	return b
}

// send sends the next records, and waits until the broker has acknowledged them.
func (s *stream) send(ctx context.Context, c *kgo.Client, count int) (kgo.ProduceResults, error) {
	from := s.acked.Load()
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = s.record(from + int64(i))
	}
	s.sent.Store(from + int64(count))
	results := c.ProduceSync(ctx, records...)
	if err := results.FirstErr(); err != nil {
		return nil, fmt.Errorf("produce to %s: %w", s.name, err)
	}
	return results, nil
}

func newClient(t *testing.T, addr string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c := tryNewClient(t, addr, opts...)
	if c == nil {
		t.FailNow()
	}
	return c
}

func (l *live) createTopic(t *testing.T, name string, config map[string]string) bool {
	configs := map[string]*string{}
	for key, value := range config {
		configs[key] = &value
	}
	created, err := l.admin.CreateTopic(context.Background(), 1, 1, configs, name)
	if err := errors.Join(err, created.Err); err != nil {
		t.Errorf("create %s: %v", name, err)
		return false
	}
	return true
}

// produce sends records until ctx is done. Each record's offset must be its number, because the
// topic has no other producer.
func (l *live) produce(ctx context.Context, t *testing.T, s *stream) {
	codec := kgo.NoCompression()
	if s.name == "plain" {
		codec = kgo.Lz4Compression()
	}
	c := tryNewClient(t, l.b.Addr(), kgo.ProducerBatchCompression(codec))
	if c == nil {
		return
	}
	defer c.Close()
	for ctx.Err() == nil && !t.Failed() {
		const perSend = 100
		results, err := s.send(context.Background(), c, perSend)
		if err != nil {
			t.Error(err)
			return
		}
		first := s.acked.Load()
		for i, r := range results {
			if r.Record.Offset != first+int64(i) {
				t.Errorf("record %d of %s has offset %d", first+int64(i), s.name, r.Record.Offset)
				return
			}
		}
		s.acked.Add(perSend)
		time.Sleep(20 * time.Millisecond) // leaves time for the readers
	}
}

// tryNewClient is like newClient, but returns nil on failure. It can be called by any goroutine.
func tryNewClient(t *testing.T, addr string, opts ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
	}, opts...)...)
	if err != nil {
		t.Error(err)
		return nil
	}
	return c
}
