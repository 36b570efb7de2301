package remote

import (
	"context"
	"errors"
	"time"

	"klogfs/internal/source"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

// mostBatchBytes is the size of the largest batch of several records. Each batch takes a round trip to all replicas.
const mostBatchBytes = 1 << 20

// Prepare must be called before a writer of the topic is used. It updates the configuration and the partitions.
func (t *Topic) Prepare(ctx context.Context) {
	if t.Writable() {
		t.firstProducer.start(t)
	}
	t.check(ctx, metadataAge)
	t.prepareSettings(ctx)
}

// Config implements produce.Target.
func (t *Topic) Config() config.Topic { return t.settings().Topic }

// Choose implements produce.Target.
func (t *Topic) Choose(size int) ([]produce.Log, int, error) {
	parts := t.partitions()
	logs := make([]produce.Log, len(parts))
	for i, p := range parts {
		logs[i] = p
	}
	return logs, parts[0].ChooseKeyless(size, len(parts)), parts[0].checkExists()
}

// ChooseKeyless returns one of the first n partitions of the topic for some bytes of records without keys.
func (p *Partition) ChooseKeyless(size, n int) int {
	t := p.topic
	parts := t.partitions()
	t.choosing.Lock()
	defer t.choosing.Unlock()
	sticky := t.keyless.Choose(size, n, func(i int) bool { return parts[i].Offline() == nil })
	return t.s.opts.Partitioner.Partition(nil, n, sticky)
}

// Refuse implements produce.Target.
func (t *Topic) Refuse(line partition.RefusedLine) { t.refused.Store(line) }

// Refused returns the last line that a writer to the topic has refused, or nil.
func (t *Topic) Refused() *partition.RefusedLine { return t.refused.Load() }

// ModTime returns when the store last saw one of the logs grow.
func (t *Topic) ModTime() (last time.Time) {
	for _, p := range t.partitions() {
		if at := p.ModTime(); at.After(last) {
			last = at
		}
	}
	return last
}

// Prepare must be called before a writer of the partition is used. It updates the configuration and the leader.
func (p *Partition) Prepare(ctx context.Context) { p.topic.Prepare(ctx) }

// Config implements produce.Target.
func (p *Partition) Config() config.Topic { return p.topic.Config() }

// Choose implements produce.Target.
func (p *Partition) Choose(int) ([]produce.Log, int, error) { return []produce.Log{p}, 0, nil }

// Refuse implements produce.Target.
func (p *Partition) Refuse(line partition.RefusedLine) { p.refused.Store(line) }

// Refused returns the last line that a writer has refused, or nil.
func (p *Partition) Refused() *partition.RefusedLine { return p.refused.Load() }

// Encoding implements produce.Log.
func (p *Partition) Encoding() produce.Encoding {
	most := min(p.topic.batchBytes.Load(), int64(p.s.client.MaxBatchBytes(p.tp.Topic)))
	return produce.Encoding{Config: &p.topic.settings().Topic, Now: time.Now().UnixMilli(), RequestBytes: most}
}

// CheckRoom implements produce.Log. Only the brokers know their disks.
func (p *Partition) CheckRoom(int64) error { return nil }

// StoreBatches implements produce.Log. It returns when all replicas that are in sync have the batches. An error wraps
// produce.ErrUnconfirmed if the cluster may have more batches than were counted.
func (p *Partition) StoreBatches(ctx context.Context, data []byte, batches []segment.Batch, now int64) (int, error) {
	return p.SendBatches(data, batches, now, nil).Wait(ctx)
}

// Sending is a call of SendBatches. Package produce knows it by its method.
type Sending = interface {
	Wait(ctx context.Context) (int, error)
}

// SendBatches is like StoreBatches, but leaves the waiting to the caller, who must not change data until then. If after is an
// earlier result, the batches follow those without a pause, and are stored only if all of those are.
func (p *Partition) SendBatches(data []byte, batches []segment.Batch, now int64, after Sending) Sending {
	r := p.producer.newRequest(data, batches, now)
	r.after, _ = after.(*request)
	switch {
	case p.s.opts.ReadOnly:
		r.finish(partition.ErrReadOnly)
	case len(batches) == 0:
		r.finish(nil)
	default:
		p.producer.enqueue(r)
	}
	return r
}

// StoreAgain is like StoreBatches, for batches that have got produce.ErrUnconfirmed. They keep their numbers, so the leader
// stores them once. After other writes to the partition, that is no longer possible, and they get the same error.
func (p *Partition) StoreAgain(ctx context.Context, data []byte, batches []segment.Batch, now int64) (int, error) {
	r := p.producer.newRequest(data, batches, now)
	r.again = true
	r.alone = true
	p.producer.enqueue(r)
	n, err := r.Wait(ctx)
	if err != nil && n == 0 && !errors.Is(err, produce.ErrUnconfirmed) {
		err = unconfirmed(err)
	}
	return n, err
}

// Writable implements source.Target.
func (t *Topic) Writable() bool { return t.s.Writable() }

// NewLineWriter implements source.Target.
func (t *Topic) NewLineWriter(f format.Format) source.Writer { return produce.NewLineWriter(t, f) }

// NewValueWriter implements source.Target.
func (t *Topic) NewValueWriter(key []byte) source.ValueWriter { return produce.NewValueWriter(t, key) }

// Writable implements source.Target.
func (p *Partition) Writable() bool { return p.s.Writable() }

// NewLineWriter implements source.Target.
func (p *Partition) NewLineWriter(f format.Format) source.Writer {
	return produce.NewLineWriter(p, f)
}

// NewValueWriter implements source.Target.
func (p *Partition) NewValueWriter(key []byte) source.ValueWriter {
	return produce.NewValueWriter(p, key)
}

// NewBatchWriter implements source.Partition. The store numbers the batches itself, so they must have no producer ID.
func (p *Partition) NewBatchWriter() source.Writer {
	return produce.NewBatchWriter(p.Name(), p, p.s.budget)
}
