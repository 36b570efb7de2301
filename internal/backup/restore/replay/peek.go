package replay

import (
	"context"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// Peeked describes a topic of the cluster before the restore changes it.
type Peeked struct {
	// Partitions is 0 if the cluster doesn't show the topic.
	Partitions int
	ID         string
	HasRecords bool
	// End is the high watermark of the first partition.
	End int64
	// Policy is cleanup.policy, or "" if the cluster doesn't tell. OwnsPolicy is set if it was set for the topic.
	Policy     string
	OwnsPolicy bool
}

// Peek describes a topic, and calls visit for each of its records unless that is nil. warn is as in Backup.
func Peek(ctx context.Context, opts Options, warn func(string), name string, visit func(*batch.Record)) (found Peeked, _ error) {
	r := newReplay(opts, Backup{Warn: warn}, nil)
	err := r.watch(ctx, func(ctx context.Context) error {
		err := r.describeTopic(ctx, name, &found)
		for number := 0; err == nil && number < found.Partitions; number++ {
			err = r.peekPartition(ctx, naming.TopicPartition{Topic: name, Partition: int32(number)}, &found, visit)
		}
		return err
	})
	return found, err
}

func (r *replay) describeTopic(ctx context.Context, name string, found *Peeked) error {
	return r.withMetadata(ctx, func(m cluster.Metadata, b cluster.Broker) error {
		found.Partitions = len(m.Topics[name].Leaders)
		found.ID = m.Topics[name].ID
		if found.Partitions == 0 {
			return m.Topics[name].Err
		}
		configs := map[string]cluster.TopicConfig{}
		err := r.readConfigsOf(ctx, b, []string{name}, configs)
		found.Policy = effectiveConfig(configs[name])[policyKey]
		found.OwnsPolicy = topicConfig(configs[name].Own).has(policyKey)
		if cluster.IsTemporary(err) {
			return err
		}
		return nil // reading needs no right to see the settings
	})
}

func (r *replay) peekPartition(ctx context.Context, tp naming.TopicPartition, found *Peeked, visit func(*batch.Record)) error {
	p := &partition{TopicPartition: tp, topic: &topic{topicState: &topicState{}}}
	var next int64
	return r.onLeaders(ctx, []*partition{p}, func(*partition) bool { return true }, func(s share) {
		starts, ends := r.bounds(ctx, s)
		if s.hasFailed() {
			return
		}
		found.HasRecords = found.HasRecords || ends[p] > starts[p]
		if tp.Partition == 0 {
			found.End = ends[p]
		}
		next = max(next, starts[p])
		for visit != nil && next < ends[p] && !s.hasFailed() {
			if err := r.peekBatches(ctx, p, &next, visit); err != nil {
				s.fail(p, err)
			}
		}
	})
}

// peekBatches fetches once, and moves next past the records that it has visited.
func (r *replay) peekBatches(ctx context.Context, p *partition, next *int64, visit func(*batch.Record)) error {
	const fetchBytes = 4 << 20
	from := *next
	fetched, err := r.Cluster.Fetch(ctx, p.leader, from, fetchBytes, 0)
	if err != nil {
		return err
	}
	d := batch.NewDecoding()
	defer d.Release()
	for h, bytes := range batch.All(fetched.Batches) {
		if err := d.Decoder.Decode(bytes, &d.Records); err != nil {
			return err
		}
		for record := new(batch.Record); !h.Attributes.Control() && d.Records.Next(record); {
			if record.Offset >= from {
				visit(record)
			}
		}
		if err := d.Records.Err(); err != nil {
			return err
		}
		*next = max(*next, h.NextOffset())
		r.progress()
	}
	if *next == from && len(fetched.Batches) > 0 {
		return errWithheld
	}
	if *next == from {
		*next = max(from, fetched.End) // the cleaner has removed the last batches
	}
	return nil
}
