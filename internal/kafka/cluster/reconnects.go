package cluster

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reconnects counts for each broker how often a fetch has found its connection closed, and has used a new one. It is
// safe for concurrent use.
type reconnects struct {
	mu     sync.Mutex
	counts map[int32]int
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (r *reconnects) OnBrokerWrite(b kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key != kmsg.Fetch.Int16() || !errors.Is(err, errClosedIdle) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil {
		r.counts = map[int32]int{}
	}
	r.counts[b.NodeID]++
}

func (r *reconnects) count(b Broker) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[b.ID]
}
