package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
)

// Peers has the brokers and the seeds of a cluster, in the order in which they are asked. It is safe for concurrent use.
type Peers struct {
	seeds []Broker

	mu      sync.Mutex
	brokers map[int32]Broker
	// order is never changed, only replaced.
	order []Broker
}

// NewPeers returns peers that are only seeds so far.
func NewPeers(seeds []Broker) *Peers { return &Peers{seeds: seeds, order: seeds} }

// List returns the peers in their order.
func (p *Peers) List() []Broker {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.order
}

// Set replaces the brokers. The peer that has answered stays first. The seeds stay in reserve, because brokers may come back at
// other addresses.
func (p *Peers) Set(brokers map[int32]Broker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(brokers) == 0 || maps.Equal(brokers, p.brokers) {
		return
	}
	var order []Broker
	for _, b := range slices.Concat(p.order[:1], slices.Collect(maps.Values(brokers)), p.seeds) {
		if !slices.ContainsFunc(order, b.hasAddressOf) {
			order = append(order, b)
		}
	}
	p.brokers = brokers
	p.order = order
}

// Ask calls request with one peer after the other, until isAnswer accepts the result, and returns the last result. After the
// first ErrRebootstrap, it begins again at the seeds.
func (p *Peers) Ask(ctx context.Context, isAnswer func(error) bool, request func(Broker) error) (err error) {
	hasBegunAgain := false
	for left := p.List(); len(left) > 0; {
		b := left[0]
		left = left[1:]
		err = request(b)
		if isAnswer(err) {
			break
		}
		p.AskLast(b)
		if ctx.Err() != nil {
			break
		}
		if errors.Is(err, ErrRebootstrap) && !hasBegunAgain {
			hasBegunAgain = true
			p.AskSeedsFirst()
			left = p.List()
		}
	}
	return err
}

// AskSeedsFirst moves the seeds to the start of the list. The brokers stay in reserve, because the seeds may be down.
func (p *Peers) AskSeedsFirst() {
	for _, seed := range slices.Backward(p.seeds) {
		p.AskFirst(seed)
	}
}

// AskFirst moves a peer that has answered to the start of the list.
func (p *Peers) AskFirst(b Broker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.order = append([]Broker{b}, p.without(b)...)
}

// AskLast moves a peer that didn't answer to the end of the list.
func (p *Peers) AskLast(b Broker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.ContainsFunc(p.order, b.hasAddressOf) {
		p.order = append(p.without(b), b)
	}
}

func (p *Peers) without(b Broker) []Broker {
	return slices.DeleteFunc(slices.Clone(p.order), b.hasAddressOf)
}

func (b Broker) hasAddressOf(other Broker) bool { return b.Address == other.Address }
