package fs

import (
	"errors"
	"fmt"
	"maps"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"klogfs/fs/internal/program"
)

// processes are those whose death makes the close of an open file no success: they have written its unfinished text, or
// work on what was read from it. Other processes have only inherited the file. The zero value is empty.
type processes struct {
	mu  sync.Mutex
	ids map[uint32]bool
	// pruneAt is the size of ids at which those that have ended are removed. A shell may start a program for each record.
	pruneAt int
	// known has the processes of some threads. The kernel names only threads, and a look at /proc would slow each request.
	known map[uint32]uint32
}

// fewProcesses is how many entries a map of processes has before it is cleaned.
const fewProcesses = 64

// add adds the process of a thread, if klogfs can see it.
func (p *processes) add(thread uint32) {
	if thread == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ids == nil {
		p.ids = map[uint32]bool{}
	}
	if len(p.ids) >= max(p.pruneAt, fewProcesses) {
		maps.DeleteFunc(p.ids, func(id uint32, _ bool) bool { return errors.Is(syscall.Kill(int(id), 0), syscall.ESRCH) })
		p.pruneAt = 2 * len(p.ids)
	}
	p.ids[p.processOf(thread)] = true
}

// addWithAncestors also adds the ancestors of a thread, up to a process. In `{ cat > batch; work batch; } < values`, the
// shell works on what cat has read.
func (p *processes) addWithAncestors(thread, last uint32) {
	if thread == 0 || p.has(thread) {
		return
	}
	for id := processOf(thread); id != 0; id = parentOf(id) {
		p.add(id)
		if id == last {
			break
		}
	}
}

// has reports whether a thread belongs to one of the processes.
func (p *processes) has(thread uint32) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.ids) > 0 && p.ids[p.processOf(thread)]
}

func (p *processes) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.ids)
}

func (p *processes) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.ids)
}

func (p *processes) processOf(thread uint32) uint32 {
	if process, ok := p.known[thread]; ok {
		return process
	}
	if p.known == nil || len(p.known) >= fewProcesses {
		p.known = map[uint32]uint32{}
	}
	p.known[thread] = processOf(thread)
	return p.known[thread]
}

// killedAtClose is like killed, for a thread that closes the file, if it belongs to one of the processes.
func (p *processes) killedAtClose(thread uint32) error {
	if !p.has(thread) {
		return nil
	}
	return killed(thread)
}

// anyKilled is like killed, for all of the processes. A process no longer has its files before their flushes arrive, so
// a close by another process can come first, and look like the last one.
func (p *processes) anyKilled() error {
	p.mu.Lock()
	ids := maps.Clone(p.ids)
	p.mu.Unlock()
	for id := range ids {
		if err := killed(id); err != nil {
			return err
		}
	}
	return nil
}

// closing is for a setting or a command, while a thread closes its file. It reports whether the text is complete, or returns
// an error if one of the processes was killed. A killed process never completes the text.
func (p *processes) closing(thread uint32, isLastClose func(thread uint32) bool) (complete bool, _ error) {
	err := p.killedAtClose(thread)
	complete = err == nil && killed(thread) == nil && isLastClose(thread)
	if complete {
		err = p.anyKilled()
	}
	if err != nil {
		return false, fmt.Errorf("%w while it wrote the file, so its text was not applied; write it again", err)
	}
	return complete, nil
}

// killed returns an error if a signal is ending a thread.
func killed(thread uint32) error {
	if signal := program.KilledBy(thread); signal != 0 {
		return killedError{processOf(thread), signal}
	}
	return nil
}

type killedError struct {
	process uint32
	signal  syscall.Signal
}

func (e killedError) Error() string {
	name := unix.SignalName(e.signal)
	if name == "" {
		name = e.signal.String()
	}
	return fmt.Sprintf("process %d was killed by %s", e.process, name)
}

func (killedError) Unwrap() error { return syscall.ECANCELED }
