package cluster

import (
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
