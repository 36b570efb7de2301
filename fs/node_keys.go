package fs

import (
	"context"
	"errors"
	"path"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/fs/internal/writing"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/keys"
	"klogfs/logstore/layout"
)

const nameKeys = "keys"

// hasKeys reports whether a topic has keys/. One that isn't compacted has none, because retention may delete the newest value of a key
// while older values of other keys stay. A user who may not read the configuration must know that.
func hasKeys(t source.KeyedTopic) bool {
	isCompacted, isKnown := t.Compacted()
	return isCompacted || !isKnown
}

// keyedTopic returns the topic, with its current cleanup.policy.
func (n *topicNode) keyedTopic(request context.Context) (log source.KeyedTopic, err error) {
	err = kernel.UntilTerminated(request, func(ctx context.Context) error {
		t, err := n.m.store.TopicLog(ctx, n.topic)
		if err != nil {
			return err
		}
		log = t.(source.KeyedTopic)
		log.AwaitPolicy(ctx)
		return ctx.Err()
	})
	return log, err
}

func (n *topicNode) idKeys() gofs.StableAttr {
	return inode(syscall.S_IFDIR, n.first.ID(), kindKeys, 0)
}

// enterKeys looks up the directory of a compacted topic's keys, and starts to read them.
func (n *topicNode) enterKeys(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	n.m.awaitClosedBriefly(ctx, n.topic) // the policy may just have been written
	log, err := n.keyedTopic(ctx)
	if err != nil {
		return nil, n.m.errno("look up topic", n.topic, err)
	}
	if !hasKeys(log) {
		return nil, syscall.ENOENT
	}
	log.KeysStatus()
	return n.enterDir(ctx, &keysNode{dirNode{node: node{m: n.m}}, log, n.first.ID()}, n.idKeys(), out), 0
}

// keysNode is keys/, with a file for each key that holds its newest value.
type keysNode struct {
	dirNode
	log source.KeyedTopic
	id  uint32
}

// Deleted reports whether the topic was deleted, or is no longer compacted. Only the policy of a writable store is known at once.
func (n *keysNode) Deleted() bool { return n.log.Deleted() || n.log.Writable() && !hasKeys(n.log) }

// HasEndlessNames implements kernel.EndlessDir.
func (*keysNode) HasEndlessNames() {}

// await waits until the keys are known, or the caller is terminated.
func (n *keysNode) await(ctx context.Context) syscall.Errno {
	if err := n.m.awaitClosed(ctx, n.log.Name()); err != nil {
		return toErrno(err)
	}
	if err := kernel.UntilTerminated(ctx, n.log.AwaitKeys); err != nil {
		return n.m.errno("read keys", path.Join(tree.TopicsDir, n.log.Name(), nameKeys), err)
	}
	return staleIf(n.log.Deleted())
}

func (n *keysNode) file(ctx context.Context, name string, key []byte) *keyNode {
	f := &keyNode{writeNode: writeNode{node: node{m: n.m}, to: n.log}, log: n.log, key: key, name: n.log.Name() + "/" + nameKeys + "/" + name}
	f.path = tree.TopicsDir + "/" + f.name
	f.open = func() source.Writer { return writing.NewKeyWriter(n.log, key) }
	f.id = namedInode(syscall.S_IFREG, n.id, kindKey, string(key))
	f.guest = n.m.guestOf(ctx, f.id)
	return f
}

// Lookup finds the newest record of a key. A key without one exists while its first value is
// being written.
func (n *keysNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	key, ok := tree.Unescape(name)
	if !ok {
		return nil, syscall.ENOENT
	}
	if errno := n.await(ctx); errno != 0 {
		return nil, errno
	}
	f := n.file(ctx, name, []byte(key))
	written := n.m.writing.IsOpen(f.id) // must come first: the record may be appended in between
	err := n.find(ctx, f, name)
	if err != nil && (!errors.Is(err, layout.ErrNoRecord) || !written) {
		return nil, n.m.errno("look up key", f.name, err)
	}
	f.attr(&out.Attr)
	return n.NewInode(ctx, f, f.version(ctx, written)), 0
}

// foundKey is the result of a lookup.
type foundKey struct {
	file gofs.StableAttr
	r    *recordNode
	err  error
}

// find gives a node the newest record of its key. If the kernel has another node for the name, it drops that, and repeats the lookup
// at once. That must not take further round trips.
func (n *keysNode) find(ctx context.Context, f *keyNode, name string) (err error) {
	const longestRepeat = 10 * time.Millisecond
	thread := kernel.Thread(ctx)
	kept, _ := n.m.foundKeys.LoadAndDelete(thread)
	if last, ok := kept.(*foundKey); ok && last.file == f.id {
		f.r = last.r
		return last.err
	}
	begun := time.Now()
	f.r, err = f.record(ctx)
	if !n.m.info.Slow() || thread == 0 {
		return err
	}
	if old := n.GetChild(name); old != nil && old.StableAttr() != f.version(ctx, n.m.writing.IsOpen(f.id)) {
		found := &foundKey{f.id, f.r, err}
		n.m.foundKeys.Store(thread, found)
		time.AfterFunc(min(time.Since(begun)/2, longestRepeat), func() { n.m.foundKeys.CompareAndDelete(thread, found) })
	}
	return err
}

// Create creates the file of a key that has no value. The key gets one when the file is closed.
func (n *keysNode) Create(ctx context.Context, name string, flags, _ uint32, out *fuse.EntryOut) (*gofs.Inode, gofs.FileHandle, uint32, syscall.Errno) {
	key, ok := tree.Unescape(name)
	switch {
	case !n.log.Writable():
		return nil, nil, 0, syscall.EROFS
	case !ok:
		n.m.refused(n.pathOf(name), errors.New("no key has this name: write % as %25, and encode only /, control characters and bytes that aren't UTF-8"))
		return nil, nil, 0, syscall.EINVAL
	case isTemporary(flags):
		return nil, nil, 0, n.refuse(n.pathOf(name), writing.ErrTemporary)
	}
	f := n.file(ctx, name, []byte(key))
	if n.m.admitGuest(ctx, f.id, flags) {
		f.guest = n.m.guestOf(ctx, f.id)
	}
	f.attr(&out.Attr)
	made := n.NewInode(ctx, f, n.m.nodes.unique(f.id))
	h, errno := f.handle(ctx, flags|syscall.O_CREAT)
	return made, h, fuse.FOPEN_DIRECT_IO, errno
}

// isTemporary reports whether the flags of open(2) create a temporary file. mkstemp(3) has O_RDWR, as in sed -i and rsync, and so does
// vim's swap file. vim's backup and its test of the directory have O_NOFOLLOW. cp and a shell's noclobber have O_EXCL without these.
func isTemporary(flags uint32) bool {
	return flags&syscall.O_EXCL != 0 && (flags&syscall.O_ACCMODE == syscall.O_RDWR || flags&syscall.O_NOFOLLOW != 0)
}

// Unlink deletes a key by appending a tombstone. A value that is still being written is
// discarded. If the key had no other, there is nothing to delete.
func (n *keysNode) Unlink(ctx context.Context, name string) syscall.Errno {
	key, ok := tree.Unescape(name)
	switch {
	case !n.log.Writable():
		return syscall.EROFS
	case !ok:
		return syscall.ENOENT
	}
	if errno := n.checkRemoval(name, "a key"); errno != 0 {
		return errno
	}
	if errno := n.await(ctx); errno != 0 {
		return errno
	}
	f := n.file(ctx, name, []byte(key))
	written := n.m.writing.Unlink(ctx, f.id)
	n.m.forgetLooks(kernel.Thread(ctx))
	err := n.m.untilEnded(ctx, func(ctx context.Context) error { return n.log.DeleteKey(ctx, []byte(key)) })
	if written && errors.Is(err, layout.ErrNoRecord) {
		return 0
	}
	if err == nil {
		dir := tree.TopicsDir + "/" + n.log.Name() + "/" + nameKeys
		n.m.removed.add(dir, name)
		n.m.errors.addName(dir+": deleted", name)
	}
	return n.m.errno("delete key", f.name, err)
}

// Fsync makes durable what was written and deleted.
func (n *keysNode) Fsync(ctx context.Context, _ gofs.FileHandle, _ uint32) syscall.Errno {
	return n.m.sync(ctx, n.log)
}

// Readdir lists the keys in the order of the log, except those that are too long for a file name.
func (n *keysNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	if errno := n.await(ctx); errno != 0 {
		return nil, errno
	}
	d := &keyStream{n: n, request: ctx}
	err := kernel.UntilTerminated(ctx, func(ctx context.Context) (err error) {
		d.keys, err = n.log.Keys(ctx)
		return err
	})
	if err != nil {
		return nil, n.m.errno("list keys", n.log.Name(), err)
	}
	d.advance()
	return d, 0
}

// keyStream lists keys while the directory is read.
type keyStream struct {
	n       *keysNode
	request context.Context
	keys    *keys.List
	next    string // "" at the end, and after err
	err     error
}

func (d *keyStream) setRequest(ctx context.Context) { d.request = ctx }

func (d *keyStream) advance() {
	d.next = ""
	d.err = kernel.UntilTerminated(d.request, func(ctx context.Context) error {
		for {
			more, err := d.keys.Next(ctx)
			if !more {
				return err
			}
			if name, ok := tree.Escape(string(d.keys.Key())); ok {
				d.next = name
				return nil
			}
		}
	})
}

// HasNext reports whether there is another entry.
func (d *keyStream) HasNext() bool { return d.next != "" || d.err != nil }

// Next returns the next entry.
func (d *keyStream) Next() (fuse.DirEntry, syscall.Errno) {
	if d.next == "" {
		return fuse.DirEntry{}, d.n.m.errno("list keys", d.n.log.Name(), d.err)
	}
	e := entry(d.next, namedInode(syscall.S_IFREG, d.n.id, kindKey, string(d.keys.Key())))
	e.Off = uint64(d.keys.Position())
	d.advance()
	return e, 0
}

// Seekdir continues after the entry that has this position.
func (d *keyStream) Seekdir(_ context.Context, off uint64) syscall.Errno {
	d.keys.Resume(int64(off))
	d.advance()
	return 0
}

// Close ends the listing.
func (d *keyStream) Close() { d.keys.Close() }
