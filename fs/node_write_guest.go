package fs

import (
	"context"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
)

// A guest is a user who copies to a file of the mount's owner. The kernel lets only a file's owner set its times, and
// never asks klogfs. So cp -p would fail after its data is stored, and a retry would store it twice. A guest therefore
// gets a node that it owns. The methods do nothing for nil.
type guest struct {
	uid     uint32
	inGroup bool
}

// hasGuests reports whether other users may write. The kernel must not cache the names of writable files then.
func (m *Mount) hasGuests() bool {
	return m.opts.AllowOther && writable&^ownerWritable&^m.opts.Umask != 0
}

// otherWriter returns the caller, unless it may set times already, or may not write.
func (m *Mount) otherWriter(ctx context.Context) *fuse.Caller {
	user, ok := fuse.FromContext(ctx)
	if !ok || !m.hasGuests() || user.Uid == 0 || user.Uid == m.opts.UID || !m.mayWrite(ctx) {
		return nil
	}
	return user
}

// admitGuest reports whether a caller that opens a file has become a guest, so that it must look up the name again.
// Shells and programs that append set no times. They keep the shared node, on which flock(2) locks out all users.
func (m *Mount) admitGuest(ctx context.Context, file gofs.StableAttr, flags uint32) bool {
	user := m.otherWriter(ctx)
	if user == nil || flags&syscall.O_APPEND != 0 || kernel.Thread(ctx).Program().Use == caller.Lists {
		return false
	}
	known := m.writing.Guests.Has(ctx, file.Ino)
	m.writing.Guests.Add(ctx, file.Ino)
	return !known
}

// guestOf returns the guest for a lookup, or nil.
func (m *Mount) guestOf(ctx context.Context, file gofs.StableAttr) *guest {
	user := m.otherWriter(ctx)
	if user == nil || !m.writing.Guests.Has(ctx, file.Ino) {
		return nil
	}
	return &guest{user.Uid, inGroup(user, m.opts.GID)}
}

// identify returns the identity of the guest's node for a file.
func (g *guest) identify(file gofs.StableAttr) gofs.StableAttr {
	if g == nil {
		return file
	}
	return withEdition(file, uint64(g.uid))
}

// own makes the guest the owner, with no more rights than it has anyway.
func (g *guest) own(a *fuse.Attr) {
	if g == nil {
		return
	}
	rights := a.Mode & 0o007 << 6
	if g.inGroup {
		rights = a.Mode & 0o070 << 3
	}
	a.Uid = g.uid
	a.Mode = a.Mode&^0o700 | rights
}
