package fs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// node is embedded in all nodes. Its methods answer for a file that nobody can change.
type node struct {
	gofs.Inode
	m *Mount
}

// Setattr refuses all changes.
func (n *node) Setattr(_ context.Context, _ gofs.FileHandle, in *fuse.SetAttrIn, _ *fuse.AttrOut) syscall.Errno {
	if _, changesMode := in.GetMode(); changesMode || n.m.changesOwner(in) {
		return n.refuse(cmp.Or(n.Path(nil), "."), errFixedAccess)
	}
	return n.denied()
}

var errFixedAccess = errors.New("modes and owners can't be changed; set them for all files with the mount's --umask, --uid and --gid")

// changesOwner reports whether a request changes the owner or group of a file. Tools that
// preserve owners set them even if they are the same.
func (m *Mount) changesOwner(in *fuse.SetAttrIn) bool {
	uid, hasUID := in.GetUID()
	gid, hasGID := in.GetGID()
	return hasUID && uid != m.opts.UID || hasGID && gid != m.opts.GID
}

// Fsync calls Fsync of the open file, if it has one. Otherwise it succeeds, although it makes no records durable.
func (n *node) Fsync(ctx context.Context, f gofs.FileHandle, flags uint32) syscall.Errno {
	if h, ok := f.(gofs.FileFsyncer); ok {
		return h.Fsync(ctx, flags)
	}
	return 0
}

// Statfs describes the file system of the first log directory. If that is gone, all sizes are 0: after an error, klogfs's
// commands wouldn't recognize the mount, and couldn't tell what is wrong.
func (n *node) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	var st syscall.Statfs_t
	if dirs := n.m.store.LogDirs(); len(dirs) > 0 && !n.m.isBucket {
		_ = syscall.Statfs(dirs[0], &st) // status.json has the cause
	}
	*out = fuse.StatfsOut{}
	out.FromStatfsT(&st)
	out.NameLen = 255
	return 0
}

// dirNode is embedded in all directories.
type dirNode struct {
	node
	// isRaw is set in raw/, whose modes end up in copies.
	isRaw bool
}

// attr fills in the attributes.
func (n *dirNode) attr(a *fuse.Attr) { n.m.dirAttr(a, n.isRaw) }

// Setattr allows requests that change nothing: after mkdir, some tools set the mode that the
// directory already has.
func (n *dirNode) Setattr(ctx context.Context, f gofs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	n.attr(&out.Attr)
	mode, ok := in.GetMode()
	if ok && mode&0o7777 == out.Mode&0o7777 && in.Valid&^(fuse.FATTR_MODE|fuse.FATTR_CTIME|fuse.FATTR_FH) == 0 {
		return 0
	}
	return n.node.Setattr(ctx, f, in, out)
}

// Getattr returns the attributes.
func (n *dirNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.attr(&out.Attr)
	out.SetTimeout(nameTimeout)
	return 0
}

// denied returns the errno for an operation that no user can do here.
func (n *node) denied() syscall.Errno { return n.refuse(cmp.Or(n.Path(nil), "."), errManaged) }

var errManaged = errors.New("only klogfs changes this; README shows which files you can write, create and remove")

// refuse is like denied, with a path and a cause for the file errors.
func (n *node) refuse(path string, cause error) syscall.Errno {
	n.m.refused(path, cause)
	return n.m.refusal()
}

// refusal returns the errno for a change that no user can make.
func (m *Mount) refusal() syscall.Errno {
	if !m.store.Writable() {
		return syscall.EROFS
	}
	return syscall.EPERM
}

// Create refuses: only the store creates files.
func (n *dirNode) Create(_ context.Context, name string, _, _ uint32, _ *fuse.EntryOut) (*gofs.Inode, gofs.FileHandle, uint32, syscall.Errno) {
	return nil, nil, 0, n.refuse(n.pathOf(name), errNoNewFiles)
}

var errNoNewFiles = errors.New("no file can be created here; append to a file that exists, such as write, or copy onto it with cp; " +
	"DuckDB's COPY needs SET async_threads = 0 and the option USE_TMP_FILE false")

// pathOf returns the path of an entry, from the root of the mount.
func (n *dirNode) pathOf(name string) string { return path.Join(n.Path(nil), name) }

// Mkdir refuses. Directories in which directories can be created have their own Mkdir.
func (n *dirNode) Mkdir(context.Context, string, uint32, *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	return nil, n.denied()
}

// Rmdir refuses. Directories in which directories can be deleted have their own Rmdir.
func (n *dirNode) Rmdir(_ context.Context, name string) syscall.Errno {
	return n.refuseRemoval(name, errProtected)
}

// Unlink refuses.
func (n *dirNode) Unlink(_ context.Context, name string) syscall.Errno {
	return n.refuseRemoval(name, errProtected)
}

var errProtected = fmt.Errorf("%w; rmdir deletes a topic in topics/, if the mount has --allow-delete; klogfs umount ends the mount", errManaged)

// refuseRemoval refuses to remove an entry. The file errors keeps one line for each cause, or rm -r would push out all others.
func (n *dirNode) refuseRemoval(name string, cause error) syscall.Errno {
	n.m.errors.add(cause.Error(), n.pathOf(name)+": "+cause.Error())
	return n.m.refusal()
}

// Mknod refuses.
func (n *dirNode) Mknod(context.Context, string, uint32, uint32, *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	return nil, n.denied()
}

// Symlink refuses.
func (n *dirNode) Symlink(context.Context, string, string, *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	return nil, n.denied()
}

// Link refuses.
func (n *dirNode) Link(context.Context, gofs.InodeEmbedder, string, *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	return nil, n.denied()
}

// Rename refuses.
func (n *dirNode) Rename(_ context.Context, name string, _ gofs.InodeEmbedder, _ string, _ uint32) syscall.Errno {
	if isWriter(name) {
		return n.refuse(n.pathOf(name), errNoRotation)
	}
	return n.denied()
}

var errNoRotation = errors.New("this file can't be renamed; switch off the logger's rotation, or it may stop writing")

// directory is a node that embeds dirNode.
type directory interface {
	gofs.InodeEmbedder
	attr(a *fuse.Attr)
}

// enterDir adds a directory to the tree and returns it as the result of a lookup.
func (n *node) enterDir(ctx context.Context, dir directory, id gofs.StableAttr, out *fuse.EntryOut) *gofs.Inode {
	dir.attr(&out.Attr)
	out.SetEntryTimeout(nameTimeout)
	out.SetAttrTimeout(nameTimeout)
	return n.NewInode(ctx, dir, id)
}

// linkNode is a symbolic link whose target is computed at every use.
type linkNode struct {
	node
	target func(context.Context) (string, error)
}

// Readlink returns the target.
func (n *linkNode) Readlink(ctx context.Context) ([]byte, syscall.Errno) {
	target, err := n.target(ctx)
	return []byte(target), n.m.errno("read link", n.Path(nil), err)
}

// Getattr returns the attributes.
func (n *linkNode) Getattr(ctx context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	target, err := n.target(ctx)
	n.m.linkAttr(&out.Attr, target)
	return n.m.errno("stat link", n.Path(nil), err)
}

// enterLink is like enterDir, for a symbolic link.
func (n *node) enterLink(ctx context.Context, id gofs.StableAttr, target func(context.Context) (string, error), out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	to, err := target(ctx)
	if err != nil {
		return nil, n.m.errno("look up link", n.Path(nil), err)
	}
	n.m.linkAttr(&out.Attr, to)
	return n.NewInode(ctx, &linkNode{node{m: n.m}, target}, id), 0
}

func fixedTarget(target string) func(context.Context) (string, error) {
	return func(context.Context) (string, error) { return target, nil }
}

// listEntries returns the entries of a small directory.
func listEntries(entries ...fuse.DirEntry) (gofs.DirStream, syscall.Errno) {
	return gofs.NewListDirStream(entries), 0
}

func entry(name string, id gofs.StableAttr) fuse.DirEntry {
	return fuse.DirEntry{Name: name, Mode: id.Mode, Ino: id.Ino}
}

// sizelessNode is a read-only file whose content isn't known before it is opened.
type sizelessNode struct{ node }

// Getattr returns the attributes, with the size 0.
func (n *sizelessNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.m.fileAttr(&out.Attr, 0, n.m.started)
	return 0
}

// refusesAccessChange reports whether a request must fail because it changes the mode or the owner of a writable
// file. Neither ever changes, but a program that has just written the file isn't told so. With anyMode, no mode is refused.
func (n *node) refusesAccessChange(ctx context.Context, in *fuse.SetAttrIn, anyMode bool) bool {
	_, mode := in.GetMode()
	return (mode && !anyMode || n.m.changesOwner(in)) && !n.m.writing.Writers.Has(ctx, n.StableAttr().Ino)
}
