package fs

import (
	"slices"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// fileLocks keeps the locks of flock(2) and fcntl(2) by inode number. The kernel would keep them by node, and a file
// that is being written can have several nodes.
type fileLocks struct {
	fuse.RawFileSystem
	inodeNumber func(node uint64) uint64

	mu sync.Mutex
	// held has the locks of each file.
	held    map[uint64][]fileLock
	waiting map[*fileLock]bool
	// users has the open files that have asked for a lock, by their handles.
	users map[uint64]*lateRelease
	// changed is closed and replaced when a lock is given up.
	changed chan struct{}
}

// fileLock is a lock on the bytes from Start up to and including End.
type fileLock struct {
	fuse.FileLock
	ino uint64
	// owner is a process or an open file.
	owner   uint64
	isFlock bool
	// user is the open file through which the lock was taken.
	user *lateRelease
}

func newFileLocks(next fuse.RawFileSystem, inodeNumber func(node uint64) uint64) *fileLocks {
	return &fileLocks{
		RawFileSystem: next, inodeNumber: inodeNumber,
		held: map[uint64][]fileLock{}, waiting: map[*fileLock]bool{}, users: map[uint64]*lateRelease{}, changed: make(chan struct{}),
	}
}

func (a fileLock) overlaps(b fileLock) bool {
	return a.isFlock == b.isFlock && a.Start <= b.End && b.Start <= a.End
}

func (a fileLock) isBlockedBy(b fileLock) bool {
	exclusive := a.Typ == syscall.F_WRLCK || b.Typ == syscall.F_WRLCK
	return exclusive && a.Typ != syscall.F_UNLCK && a.owner != b.owner && a.overlaps(b)
}

// GetLk returns a lock that is in the way.
func (l *fileLocks) GetLk(cancel <-chan struct{}, in *fuse.LkIn, out *fuse.LkOut) fuse.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	want := l.requested(in)
	l.awaitClosed(cancel, want)
	out.Lk = fuse.FileLock{Typ: syscall.F_UNLCK}
	if other, blocked := l.blocker(want); blocked {
		out.Lk = other.FileLock
	}
	return fuse.OK
}

// SetLk takes or gives up a lock, or fails if another one is in the way.
func (l *fileLocks) SetLk(cancel <-chan struct{}, in *fuse.LkIn) fuse.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	want := l.requested(in)
	l.awaitClosed(cancel, want)
	if !l.take(want) {
		return fuse.EAGAIN
	}
	return fuse.OK
}

// SetLkw is like SetLk, but waits.
func (l *fileLocks) SetLkw(cancel <-chan struct{}, in *fuse.LkIn) fuse.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	want := l.requested(in)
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

// Flush gives up the locks of the closing process, after its record is stored.
func (l *fileLocks) Flush(cancel <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	status := l.RawFileSystem.Flush(cancel, in)
	l.mu.Lock()
	defer l.mu.Unlock()
	if user := l.users[in.Fh]; user != nil {
		user.expect()
	}
	if len(l.held) > 0 {
		l.drop(l.inodeNumber(in.NodeId), func(held fileLock) bool { return held.owner == in.LockOwner })
	}
	return status
}

// Release gives up the locks of an open file, after its record is stored.
func (l *fileLocks) Release(cancel <-chan struct{}, in *fuse.ReleaseIn) {
	l.mu.Lock()
	user := l.users[in.Fh]
	delete(l.users, in.Fh)
	l.mu.Unlock()
	if user == nil {
		l.RawFileSystem.Release(cancel, in)
		return
	}
	user.expect()
	user.begin()
	defer user.end()
	ino := l.inodeNumber(in.NodeId)
	l.RawFileSystem.Release(cancel, in)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(ino, func(held fileLock) bool { return held.user == user })
}

// requested returns the lock of a request. The caller must hold mu, as for all of the following methods.
func (l *fileLocks) requested(in *fuse.LkIn) fileLock {
	user := l.users[in.Fh]
	if user == nil {
		user = &lateRelease{}
		user.expect() // some files are closed without a Flush
		l.users[in.Fh] = user
	}
	return fileLock{FileLock: in.Lk, ino: l.inodeNumber(in.NodeId), owner: in.Owner, isFlock: in.LkFlags&fuse.FUSE_LK_FLOCK != 0, user: user}
}

func (l *fileLocks) blocker(want fileLock) (fileLock, bool) {
	i := slices.IndexFunc(l.held[want.ino], want.isBlockedBy)
	if i < 0 {
		return fileLock{}, false
	}
	return l.held[want.ino][i], true
}

// awaitClosed waits for the locks in the way whose files may be closed already. It releases mu meanwhile.
func (l *fileLocks) awaitClosed(cancel <-chan struct{}, want fileLock) {
	var waits sync.WaitGroup
	for _, held := range l.held[want.ino] {
		if want.isBlockedBy(held) {
			waits.Go(func() { held.user.await(cancel, releaseWait) })
		}
	}
	l.mu.Unlock()
	waits.Wait()
	l.mu.Lock()
}

// take replaces what an owner holds of a range. It returns false if another lock is in the way.
func (l *fileLocks) take(want fileLock) bool {
	isReplaced := func(held fileLock) bool { return held.owner == want.owner && held.overlaps(want) }
	if _, blocked := l.blocker(want); blocked {
		if want.isFlock { // as in the kernel, so that two readers can both upgrade
			l.drop(want.ino, isReplaced)
		}
		return false
	}
	var added []fileLock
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

func (l *fileLocks) drop(ino uint64, matches func(fileLock) bool) {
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
func (l *fileLocks) waitsFor(want fileLock, owner uint64, seen map[uint64]bool) bool {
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
