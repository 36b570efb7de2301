package fs

import (
	"slices"
	"sync"
)

// authors has the processes that have written the unfinished record of an open file. The kernel names only threads, and
// the one that wrote may have ended when another one closes the file.
type authors struct {
	mu        sync.Mutex
	processes []uint32
	// known has the processes of some threads, which saves a look at /proc for each write.
	known map[uint32]uint32
}

// mostAuthors limits both lists. A shell may start any number of programs for one blob.
const mostAuthors = 64

func (a *authors) add(thread uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if process := a.processOf(thread); !slices.Contains(a.processes, process) {
		kept := a.processes[max(len(a.processes)+1-mostAuthors, 0):]
		a.processes = append(kept, process)
	}
}

// has reports whether a thread belongs to one of the processes.
func (a *authors) has(thread uint32) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.processes) > 0 && slices.Contains(a.processes, a.processOf(thread))
}

func (a *authors) all() []uint32 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.processes)
}

func (a *authors) clear() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.processes = a.processes[:0]
}

func (a *authors) processOf(thread uint32) uint32 {
	if process, ok := a.known[thread]; ok {
		return process
	}
	if a.known == nil || len(a.known) >= mostAuthors {
		a.known = map[uint32]uint32{}
	}
	a.known[thread] = processOf(thread)
	return a.known[thread]
}
