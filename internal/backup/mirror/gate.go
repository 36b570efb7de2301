package mirror

import "sync"

// gate lets a snapshot wait for a moment at which no change of the files is under way. Each change is between Lock and
// Unlock, and any number of them run at once. A change must not begin another one, ask the cluster, or wait for
// Mirror.truncating or poller.writing. A nil gate lets everything pass.
type gate struct {
	mu      sync.Mutex
	changed sync.Cond
	inside  int
	closed  bool
}

func newGate() *gate {
	g := &gate{}
	g.changed.L = &g.mu
	return g
}

// Lock begins a change.
func (g *gate) Lock() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.closed {
		g.changed.Wait()
	}
	g.inside++
}

// Unlock ends a change.
func (g *gate) Unlock() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside--
	if g.closed && g.inside == 0 {
		g.changed.Broadcast()
	}
}

// pass calls a function that changes files.
func (g *gate) pass(change func() error) error {
	g.Lock()
	defer g.Unlock()
	return change()
}

// close waits until all changes have ended, and lets none begin until open. Only one goroutine at a time may call it.
func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	for g.inside > 0 {
		g.changed.Wait()
	}
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = false
	g.changed.Broadcast()
}
