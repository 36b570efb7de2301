package program

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// KilledBy returns the signal that is ending a thread, or 0. A killed process closes its files like any other, so a file
// system must ask while it answers the flush. KilledBy also returns 0 if klogfs may not look at the thread.
func KilledBy(thread uint32) syscall.Signal {
	// A thread gives up its memory before its files. This test must come first: execve(2) closes files while it holds a lock
	// that a read of stat would wait for.
	pages, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", thread))
	if err != nil || !bytes.HasPrefix(pages, []byte("0 ")) {
		return 0
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", thread))
	if err != nil {
		return 0
	}
	return fatalSignal(stat)
}

// fatalSignal returns the signal in the wait status of a stat file. The flag PF_SIGNALED would not do: it is also set
// for the other threads of a process that exits normally.
func fatalSignal(stat []byte) syscall.Signal {
	const afterName, waitStatus = 3, 52 // the numbers of the fields in proc_pid_stat(5)
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) <= waitStatus-afterName {
		return 0
	}
	number, err := strconv.ParseUint(string(fields[waitStatus-afterName]), 10, 32)
	status := syscall.WaitStatus(number)
	if err != nil || !status.Signaled() {
		return 0
	}
	return status.Signal()
}
