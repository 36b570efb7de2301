package caller

import (
	"errors"
	"maps"
	"sync"
	"syscall"
)

// Processes is a set of processes. The zero value is empty. It is safe for concurrent use.
type Processes struct {
	mu  sync.Mutex
	ids map[ID]bool
	// pruneAt is the size of ids at which those that have ended are removed. A shell may start a program for each record.
	pruneAt int
	// known has the processes of some threads. The kernel names only threads, and a look at /proc would slow each request.
	known map[ID]ID
}

// fewProcesses is how many entries a map of processes has before it is cleaned.
const fewProcesses = 64

// Add adds the process of a thread, if klogfs can see it.
func (p *Processes) Add(thread ID) {
	if thread == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ids == nil {
		p.ids = map[ID]bool{}
	}
	if len(p.ids) >= max(p.pruneAt, fewProcesses) {
		maps.DeleteFunc(p.ids, func(id ID, _ bool) bool { return errors.Is(syscall.Kill(int(id), 0), syscall.ESRCH) })
		p.pruneAt = 2 * len(p.ids)
	}
	p.ids[p.processOf(thread)] = true
}

// addWithAncestors also adds the ancestors of a thread, up to a process.
func (p *Processes) addWithAncestors(thread, last ID) {
	if p.Has(thread) {
		return
	}
	for _, process := range thread.upTo(last) {
		p.Add(process)
	}
}

// Has reports whether a thread belongs to one of the processes.
func (p *Processes) Has(thread ID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.ids) > 0 && p.ids[p.processOf(thread)]
}

// Count returns the number of processes.
func (p *Processes) Count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.ids)
}

// Killed is like ID.Killed, for all of the processes.
func (p *Processes) Killed() error {
	p.mu.Lock()
	ids := maps.Clone(p.ids)
	p.mu.Unlock()
	for id := range ids {
		if err := id.Killed(); err != nil {
			return err
		}
	}
	return nil
}

func (p *Processes) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.ids)
}

func (p *Processes) processOf(thread ID) ID {
	if process, ok := p.known[thread]; ok {
		return process
	}
	if p.known == nil || len(p.known) >= fewProcesses {
		p.known = map[ID]ID{}
	}
	p.known[thread] = thread.Process()
	return p.known[thread]
}
