package fs

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"syscall"

	"klogfs/fs/internal/program"
)

// consumers are the processes that may be working on what was read from an open file: those that have read, and their
// ancestors up to the one that opened it. In `{ cat > batch; work batch; } < values`, that is cat and the shell. Other
// processes have only inherited the file. It is not safe for concurrent use.
type consumers struct {
	opener uint32 // a process
	// ids has the processes, and the threads that have read.
	ids map[uint32]bool
	// pruneAt is the size of ids at which those that have ended are removed. A shell may start a reader for each record.
	pruneAt int
}

func newConsumers(opener uint32) consumers {
	return consumers{opener: processOf(opener), ids: map[uint32]bool{}}
}

// add adds a thread that reads.
func (c *consumers) add(thread uint32) {
	if thread == 0 || c.ids[thread] {
		return
	}
	c.prune()
	c.ids[thread] = true
	for id := processOf(thread); id != 0; id = parentOf(id) {
		c.ids[id] = true
		if id == c.opener {
			break
		}
	}
}

func (c *consumers) prune() {
	const few = 64
	if len(c.ids) < max(c.pruneAt, few) {
		return
	}
	maps.DeleteFunc(c.ids, func(id uint32, _ bool) bool { return errors.Is(syscall.Kill(int(id), 0), syscall.ESRCH) })
	c.pruneAt = 2 * len(c.ids)
}

// killedAtClose returns the signal that is ending a thread that closes the file, if it belongs to a consumer, or 0.
func (c *consumers) killedAtClose(thread uint32) syscall.Signal {
	if len(c.ids) == 0 {
		return 0
	}
	signal := program.KilledBy(thread)
	if signal == 0 || !c.ids[processOf(thread)] {
		return 0
	}
	return signal
}

// killed returns the signal that is ending any consumer, or 0. A process no longer has its files before their flushes
// arrive, so a close by another process can come first, and look like the last one.
func (c *consumers) killed() syscall.Signal {
	for id := range c.ids {
		if signal := program.KilledBy(id); signal != 0 {
			return signal
		}
	}
	return 0
}

// parentOf returns the parent of a process, or 0 if klogfs can't see it.
func parentOf(process uint32) uint32 {
	parent, err := strconv.ParseUint(processField(fmt.Sprint(process), "PPid"), 10, 32)
	if err != nil {
		return 0
	}
	return uint32(parent)
}
