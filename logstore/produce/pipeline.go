package produce

import (
	"context"

	"klogfs/logstore/segment"
)

// sender is a Log that can take more batches while earlier ones are in flight.
type sender interface {
	// SendBatches is like StoreBatches, but leaves the waiting to the caller. If after is an earlier result, the batches are
	// stored only if all of those are.
	SendBatches(data []byte, batches []segment.Batch, now int64, after sending) sending
}

// sending is a call of SendBatches. Wait returns the result of StoreBatches.
type sending = interface {
	Wait(ctx context.Context) (int, error)
}

// A Pipeline sends lines to a cluster while earlier ones are still in flight. Once a partition has failed, it stores none of
// the later lines. Other partitions may store theirs. The zero value is ready to use. It is not safe for concurrent use.
type Pipeline struct {
	last map[Log]sending
}

// Send begins to store lines after those of the earlier calls. The caller must then call their Store before Release, also
// after an error of earlier lines. If the partitions aren't those of a cluster, Send does nothing and returns false.
func (p *Pipeline) Send(e *Encoded) bool {
	if !areSenders(e.partitions) {
		return false
	}
	if p.last == nil {
		p.last = map[Log]sending{}
	}
	for i, enc := range e.lines.encoders {
		if enc == nil || len(enc.batches) == 0 {
			continue
		}
		to := e.partitions[i]
		enc.sending = to.(sender).SendBatches(enc.data, enc.batches, enc.now, p.last[to])
		p.last[to] = enc.sending
	}
	return true
}

// areSenders reports whether the partitions of a topic, which are all of one kind, are senders.
func areSenders(partitions []Log) bool {
	_, ok := partitions[0].(sender)
	return ok
}
