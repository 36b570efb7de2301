package fs

import (
	"fmt"
	"syscall"

	"klogfs/fs/internal/program"
)

// authors are the processes that a setting or a command comes from: the one that opened the file, and those that wrote
// the text. If one of them is killed, the text may be cut. Other processes have only inherited the file.
type authors map[uint32]bool

// add adds the process of a thread, if klogfs can see it.
func (a authors) add(thread uint32) {
	if thread != 0 {
		a[processOf(thread)] = true
	}
}

// closing is called while a thread closes the file. It reports whether the text is complete, or returns an error if an
// author was killed. A killed process never completes the text: a signal to its group may be ending an author, too.
func (a authors) closing(thread uint32, isLastClose func(thread uint32) bool) (complete bool, _ error) {
	if signal := program.KilledBy(thread); signal != 0 {
		if process := processOf(thread); a[process] {
			return false, killedAuthor(process, signal)
		}
		return false, nil
	}
	if !isLastClose(thread) {
		return false, nil
	}
	for process := range a { // /proc shows no files of a dying process, even before it has closed them
		if signal := program.KilledBy(process); signal != 0 {
			return false, killedAuthor(process, signal)
		}
	}
	return true, nil
}

func killedAuthor(process uint32, signal syscall.Signal) error {
	return fmt.Errorf("process %d was killed by signal %d while it wrote the file, so its text was not applied; write it again: %w",
		process, int(signal), syscall.ECANCELED)
}
