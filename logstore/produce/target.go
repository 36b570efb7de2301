package produce

import (
	"context"
	"math/rand/v2"

	"klogfs/logstore/config"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// Target is a partition or a topic that records can be appended to. A topic chooses the partition
// by the record's key.
type Target interface {
	// Name returns the name of the partition or topic.
	Name() string
	// Config returns the topic's configuration.
	Config() config.Topic
	// Choose returns all partitions in order, and the number of the one for records without a key.
	// size is the size of the data to be written, in bytes.
	Choose(size int) (parts []Log, keyless int, err error)
	// Refuse stores the last refused line for the status. The zero line withdraws it, because a repeated write has stored it.
	Refuse(line partition.RefusedLine)
}

// Log is a partition that stores record batches, on a disk of this machine or in a cluster.
type Log interface {
	// Encoding tells how to encode the next batches.
	Encoding() Encoding
	// StoreBatches appends the batches in data, and returns how many of them were stored. now is the time of
	// their Encoding. It must not keep its arguments.
	StoreBatches(ctx context.Context, data []byte, batches []segment.Batch, now int64) (int, error)
	// CheckRoom returns an error if there is no room for size more bytes.
	CheckRoom(size int64) error
}

// Encoding tells how to encode records for a Log.
type Encoding struct {
	Config *config.Topic
	// Now is the time in milliseconds since 1970.
	Now int64
	// RequestBytes is 0, unless each batch takes a request to a cluster. Then batches grow up to this size if the topic
	// allows it, and all partitions get theirs at the same time.
	RequestBytes int64
}

// Choose implements Target.
func (p *Producer) Choose(int) ([]Log, int, error) { return []Log{p}, 0, nil }

// Refuse implements Target.
func (p *Producer) Refuse(line partition.RefusedLine) { p.refused.Store(line) }

// Encoding implements Log.
func (p *Producer) Encoding() Encoding {
	return Encoding{Config: p.Env.Config.Load(), Now: p.Shared.Now()}
}

// StoreBatches implements Log.
func (p *Producer) StoreBatches(_ context.Context, data []byte, batches []segment.Batch, now int64) (int, error) {
	return p.AppendBatches(data, batches, now)
}

// CheckRoom implements Log.
func (p *Producer) CheckRoom(size int64) error { return p.Dir.CheckRoom(size) }

// Sticky chooses the partition for records without a key, like Kafka's producers: the same one until it has received
// enough for a batch, and then another. The zero value is ready to use. It is not safe for concurrent use.
type Sticky struct {
	partition int
	bytes     int // written since the partition was chosen
}

// Choose returns one of n partitions for size bytes. It avoids those that aren't online.
func (s *Sticky) Choose(size, n int, online func(partition int) bool) int {
	if s.bytes >= BatchBytes || s.bytes == 0 || s.partition >= n || !online(s.partition) {
		var others []int
		for i := range n {
			if i != s.partition && online(i) {
				others = append(others, i)
			}
		}
		s.partition, s.bytes = min(s.partition, n-1), 0
		if len(others) > 0 {
			s.partition = others[rand.IntN(len(others))]
		}
	}
	s.bytes += size
	return s.partition
}
