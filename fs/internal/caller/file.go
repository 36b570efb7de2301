package caller

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
)

// A File is an open file. It tells what each close(2) means, for all kinds of handle. It is safe for concurrent use.
//
// Every process that a shell starts has copies of the shell's descriptors, and closes them when it exits. In
// `(cat a; echo) > write`, cat closes the file in the middle of a line. The kernel names the last close only with the request
// RELEASE, whose error reaches nobody. So a File looks for descriptors in the processes that may go on.
type File struct {
	Descriptor
	// Opener is the thread that has opened the file. Only its Process and the descendants of that have descriptors.
	Opener, Process ID
	// SharesNode is set if the opener has another open file that looks the same in /proc. Set it before the first close.
	SharesNode bool
	// Workers have written the unfinished text. If one of them is killed, the close is no success.
	// Other processes have only inherited the file.
	Workers Processes

	guess Guess
	user  atomic.Uint32
	// shells have started those workers that have closed the file. They may have more commands for the text. In
	// `timeout 5 script > write.blob`, the signal may find the script between two commands.
	shells Processes
	// closing is held during a search for descriptors.
	closing sync.Mutex
}

// A State is what a close means.
type State int

const (
	// StillOpen means that a process that may go on has another descriptor.
	StillOpen State = iota
	// LastClose means that no such process has one.
	LastClose
	// Hidden means that only RELEASE can tell. If that comes, it comes at once.
	Hidden
	// Killed means that a signal has ended a process before its work was done.
	Killed
)

// A Guess says which closes count as the last one although klogfs can't see that. A close is the last chance to return
// an error, but a wrong guess cuts the text.
type Guess int

const (
	// GuessNever leaves all of them to RELEASE.
	GuessNever Guess = iota
	// GuessUser takes a close by the process that used the file last, if klogfs sees that process but not its descriptors.
	GuessUser
	// GuessHidden also takes each close by a process that klogfs can't see at all, because of a PID namespace or hidepid.
	GuessHidden
)

// Open returns the File that a thread opens.
func Open(d Descriptor, opener ID, guess Guess) *File {
	f := &File{Descriptor: d, Opener: opener, Process: opener.Process(), guess: guess}
	f.SetUser(opener)
	return f
}

// SetUser notes the thread that writes.
func (f *File) SetUser(thread ID) { f.user.Store(uint32(thread)) }

// User returns the thread that used the file last.
func (f *File) User() ID { return ID(f.user.Load()) }

// ForgetWorkers begins a new text.
func (f *File) ForgetWorkers() {
	f.Workers.clear()
	f.shells.clear()
}

// Close returns what a thread's close means. For Killed, it also returns the cause. Call it while the thread waits.
func (f *File) Close(thread ID) (State, error) {
	if err := f.KilledWorker(thread); err != nil {
		return Killed, err
	}
	state := f.search(thread)
	if err := f.killedOthers(thread, state); err != nil {
		return Killed, err
	}
	if state == StillOpen && f.SharesNode {
		return Hidden, nil
	}
	endsByKill := state == LastClose && !f.Workers.Has(thread) && thread.Killed() != nil
	if endsByKill { // the same signal may not have ended the workers yet
		return Hidden, nil
	}
	return state, nil
}

// KilledWorker is the first step of Close. It is for a close that can't end anything, and needs no search.
func (f *File) KilledWorker(thread ID) error {
	if !f.Workers.Has(thread) {
		return nil
	}
	return thread.Killed()
}

// killedOthers returns an error if the work is over, and another process was killed in it. A process no longer has its files
// before their flushes arrive, so a close by another process can come first.
func (f *File) killedOthers(thread ID, state State) error {
	workers := f.Workers.Count()
	isWorker := f.Workers.Has(thread)
	if isWorker && state != LastClose && thread.Process() != f.Process {
		f.shells.addWithAncestors(thread.Process().relative("PPid"), f.Process)
	}
	switch {
	case workers == 0, workers == 1 && isWorker:
		return nil
	case state != LastClose && !f.isLeftToShell(thread):
		return nil
	case isWorker:
		return f.Workers.Killed()
	}
	return cmp.Or(f.Workers.Killed(), f.Opener.Killed(), f.shells.Killed())
}

// isLeftToShell reports whether a thread is a shell whose last command no longer has the file open.
func (f *File) isLeftToShell(thread ID) bool {
	if thread != f.Opener && !f.shells.Has(thread) {
		return false
	}
	open, err := f.IsOpenIn(f.User())
	return !open && err == nil
}

// search looks for descriptors in the process of a closing thread, in the one that used the file last, and in their
// ancestors up to the opener.
//
// It looks twice wherever another thread runs. That one may just move its descriptor, as shells do for a redirection, so that
// the first look misses it. It can't do so again, because its close waits for this one.
func (f *File) search(thread ID) State {
	isVisible, isAlone := thread.look()
	if !isVisible {
		return f.guessed(GuessHidden)
	}
	f.closing.Lock()
	defer f.closing.Unlock()
	var searched []ID
	var isUnknown bool
	for _, from := range slices.Compact([]ID{thread, f.User()}) {
		family := from.upTo(f.Process)
		for i, process := range slices.Backward(family) { // the opener is the most likely one
			if slices.Contains(searched, process) {
				continue
			}
			searched = append(searched, process)
			open, err := f.IsOpenIn(process)
			isOwn := from == thread && i == 0
			switch {
			case open, err != nil, isOwn && isAlone:
			case isOwn: // the process has no descriptors in /proc once its main thread has ended
				open, err = f.IsOpenIn(thread)
			default:
				open, err = f.IsOpenIn(process)
			}
			if open {
				return StillOpen
			}
			// The ancestors of an orphan, such as init, have never had the file.
			if err != nil && (i == 0 || slices.Contains(family, f.Process)) {
				isUnknown = true
			}
		}
	}
	switch {
	case !isUnknown:
		return LastClose
	case f.isUser(thread):
		return f.guessed(GuessUser)
	}
	return Hidden
}

// isUser reports whether a thread's process has used the file last. The thread that did may have ended.
func (f *File) isUser(thread ID) bool {
	return thread.InProcessOf(f.User()) || f.Workers.Count() == 1 && f.Workers.Has(thread)
}

// guessed returns the state of a close that needs a guess to count as the last one.
func (f *File) guessed(needed Guess) State {
	if f.guess >= needed {
		return LastClose
	}
	return Hidden
}
