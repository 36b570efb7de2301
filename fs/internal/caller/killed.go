package caller

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Killed returns an error if a signal is ending a thread. A killed process closes its files like any other, so a file
// system must ask while it answers the flush. Killed also returns nil if klogfs may not look at the thread.
func (id ID) Killed() error {
	// A thread gives up its memory before its files. This test must come first: execve(2) closes files while it holds a lock
	// that a read of stat would wait for.
	pages, err := readStart(id.path("statm"))
	if err != nil || !strings.HasPrefix(pages, "0 ") {
		return nil //nolint:nilerr // nothing is known
	}
	if signal := fatalSignal(id.read("stat")); signal != 0 {
		return killedError{id.Process(), signal}
	}
	return nil
}

// fatalSignal returns the signal in the wait status of a stat file. The flag PF_SIGNALED would not do: it is also set
// for the other threads of a process that exits normally.
func fatalSignal(stat string) syscall.Signal {
	const waitStatus = 52
	number, err := strconv.ParseUint(statField(stat, waitStatus), 10, 32)
	status := syscall.WaitStatus(number)
	if err != nil || !status.Signaled() {
		return 0
	}
	return status.Signal()
}

type killedError struct {
	process ID
	signal  syscall.Signal
}

// Error names the process and the signal.
func (e killedError) Error() string {
	name := unix.SignalName(e.signal)
	if name == "" {
		name = e.signal.String()
	}
	return fmt.Sprintf("process %d was killed by %s", e.process, name)
}

// Unwrap returns the errno of a call that fails for this reason.
func (killedError) Unwrap() error { return syscall.ECANCELED }
