package kernel

import (
	"slices"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// locks keeps the locks of flock(2) and fcntl(2) by inode number. The kernel would keep them by node, and a file
// that is being written can have several nodes. flock(1) and Python's fcntl would then lock out nobody.
type locks struct {
	mu sync.Mutex
	// held has the locks of each file.
	held    map[uint64][]lock
	waiting map[*lock]bool
	// files has the open files that have asked for a lock, by their handles.
	files map[uint64]*Release
	// changed is closed and replaced when a lock is given up.
	changed chan struct{}
}

// lock is a lock on the bytes from Start up to and including End.
type lock struct {
	fuse.FileLock
	ino uint64
	// owner is a process or an open file.
	owner   uint64
	isFlock bool
	// file is the open file through which the lock was taken.
	file *Release
}

func newLocks() *locks {
	return &locks{held: map[uint64][]lock{}, waiting: map[*lock]bool{}, files: map[uint64]*Release{}, changed: make(chan struct{})}
}

func (a lock) overlaps(b lock) bool {
	return a.isFlock == b.isFlock && a.Start <= b.End && b.Start <= a.End
}

func (a lock) isBlockedBy(b lock) bool {
	exclusive := a.Typ == syscall.F_WRLCK || b.Typ == syscall.F_WRLCK
	return exclusive && a.Typ != syscall.F_UNLCK && a.owner != b.owner && a.overlaps(b)
}

// file returns the open file with a handle.
func (l *locks) file(handle uint64) *Release {
	l.mu.Lock()
	defer l.mu.Unlock()
	file := l.files[handle]
	if file == nil {
		file = new(Release)
		file.expect() // some files are closed without a Flush
		l.files[handle] = file
	}
	return file
}

// find returns a lock that is in the way.
func (l *locks) find(cancel <-chan struct{}, want lock) fuse.FileLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.awaitClosed(cancel, want)
	if other, blocked := l.blocker(want); blocked {
		return other.FileLock
	}
	return fuse.FileLock{Typ: syscall.F_UNLCK}
}

// endsExclusive reports whether a change gives up an exclusive lock.
func (l *locks) endsExclusive(want lock) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	isGivenUp := func(held lock) bool {
		return held.Typ == syscall.F_WRLCK && held.owner == want.owner && held.overlaps(want)
	}
	return want.Typ != syscall.F_WRLCK && slices.ContainsFunc(l.held[want.ino], isGivenUp)
}

// try takes or gives up a lock, or fails if another one is in the way.
func (l *locks) try(cancel <-chan struct{}, want lock) fuse.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.awaitClosed(cancel, want)
	if !l.take(want) {
		return fuse.EAGAIN
	}
	return fuse.OK
}

// await is like try, but waits.
func (l *locks) await(cancel <-chan struct{}, want lock) fuse.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting[&want] = true
	defer delete(l.waiting, &want)
	for !l.take(want) {
		if l.waitsFor(want, want.owner, map[uint64]bool{}) {
			return fuse.Status(syscall.EDEADLK)
		}
		changed := l.changed
		l.mu.Unlock()
		select {
		case <-changed:
			l.mu.Lock()
		case <-cancel:
			l.mu.Lock()
			return fuse.EINTR // the kernel restarts the call if the signal allows that
		}
	}
	return fuse.OK
}

// close gives up the locks of an owner that has closed a descriptor.
func (l *locks) close(ino, handle, owner uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if file := l.files[handle]; file != nil {
		file.expect()
	}
	l.drop(ino, func(held lock) bool { return held.owner == owner })
}

// release calls a function that releases an open file, and then gives up the file's locks.
func (l *locks) release(ino, handle uint64, release func()) {
	l.mu.Lock()
	file := l.files[handle]
	delete(l.files, handle)
	l.mu.Unlock()
	if file == nil {
		release()
		return
	}
	file.expect()
	file.Begin()
	defer file.end()
	release()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(ino, func(held lock) bool { return held.file == file })
}

// blocker returns a lock that is in the way. The caller must hold mu, as for all of the following methods.
func (l *locks) blocker(want lock) (lock, bool) {
	i := slices.IndexFunc(l.held[want.ino], want.isBlockedBy)
	if i < 0 {
		return lock{}, false
	}
	return l.held[want.ino][i], true
}

// awaitClosed waits for the locks in the way whose files may be closed already. It releases mu meanwhile.
func (l *locks) awaitClosed(cancel <-chan struct{}, want lock) {
	var waits sync.WaitGroup
	for _, held := range l.held[want.ino] {
		if want.isBlockedBy(held) {
			waits.Go(func() { held.file.await(cancel, ReleaseWait) })
		}
	}
	l.mu.Unlock()
	waits.Wait()
	l.mu.Lock()
}

// take replaces what an owner holds of a range. It returns false if another lock is in the way.
func (l *locks) take(want lock) bool {
	isReplaced := func(held lock) bool { return held.owner == want.owner && held.overlaps(want) }
	if _, blocked := l.blocker(want); blocked {
		if want.isFlock { // as in the kernel, so that two readers can both upgrade
			l.drop(want.ino, isReplaced)
		}
		return false
	}
	var added []lock
	for _, held := range l.held[want.ino] {
		if isReplaced(held) && held.Start < want.Start {
			before := held
			before.End = want.Start - 1
			added = append(added, before)
		}
		if isReplaced(held) && held.End > want.End {
			held.Start = want.End + 1
			added = append(added, held)
		}
	}
	if want.Typ != syscall.F_UNLCK {
		added = append(added, want)
	}
	l.drop(want.ino, isReplaced)
	if len(added) > 0 {
		l.held[want.ino] = append(l.held[want.ino], added...)
	}
	return true
}

func (l *locks) drop(ino uint64, matches func(lock) bool) {
	if !slices.ContainsFunc(l.held[ino], matches) {
		return
	}
	l.held[ino] = slices.DeleteFunc(l.held[ino], matches)
	if len(l.held[ino]) == 0 {
		delete(l.held, ino)
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

// waitsFor reports whether a lock of fcntl(2) waits for an owner, directly or through other owners.
func (l *locks) waitsFor(want lock, owner uint64, seen map[uint64]bool) bool {
	other, blocked := l.blocker(want)
	if !blocked || want.isFlock || seen[other.owner] {
		return false
	}
	seen[other.owner] = true
	for next := range l.waiting {
		if next.owner == other.owner && l.waitsFor(*next, owner, seen) {
			return true
		}
	}
	return other.owner == owner
}
