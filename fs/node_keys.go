package fs

import (
	"context"
	"errors"
	"path"
	"sync/atomic"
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
	"klogfs/logstore/record"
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
	r, err := n.find(ctx, f, name)
	if err != nil && (!errors.Is(err, layout.ErrNoRecord) || !written) {
		return nil, n.m.errno("look up key", f.name, err)
	}
	f.r = r
	f.attr(&out.Attr)
	return n.NewInode(ctx, f, f.version(ctx, written)), 0
}

// foundKey is the result of a lookup.
type foundKey struct {
	file gofs.StableAttr
	r    *recordNode
	err  error
}

// find returns the newest record of a key for a lookup. If the kernel has another node for the name, it drops that, and repeats the
// lookup at once. That must not take further round trips.
func (n *keysNode) find(ctx context.Context, f *keyNode, name string) (*recordNode, error) {
	const longestRepeat = 10 * time.Millisecond
	thread := kernel.Thread(ctx)
	if last, ok := n.m.foundKeys.LoadAndDelete(thread); ok && last.(*foundKey).file == f.id {
		return last.(*foundKey).r, last.(*foundKey).err
	}
	begun := time.Now()
	r, err := f.record(ctx)
	f.r = r
	old := n.GetChild(name)
	if n.m.info.Slow() && thread != 0 && old != nil && old.StableAttr() != f.version(ctx, n.m.writing.IsOpen(f.id)) {
		found := &foundKey{f.id, r, err}
		n.m.foundKeys.Store(thread, found)
		time.AfterFunc(min(time.Since(begun)/2, longestRepeat), func() { n.m.foundKeys.CompareAndDelete(thread, found) })
	}
	return r, err
}

// Create creates the file of a key that has no value. The key gets one when the file is closed.
func (n *keysNode) Create(ctx context.Context, name string, flags, _ uint32, out *fuse.EntryOut) (*gofs.Inode, gofs.FileHandle, uint32, syscall.Errno) {
	key, ok := tree.Unescape(name)
	switch {
	case !n.log.Writable():
		return nil, nil, 0, syscall.EROFS
	case !ok:
		return nil, nil, 0, syscall.EINVAL
	case isTemporary(flags):
		return nil, nil, 0, n.refuse(n.pathOf(name), writing.ErrTemporary)
	}
	n.m.foundKeys.Delete(kernel.Thread(ctx))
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
	n.m.foundKeys.Delete(kernel.Thread(ctx))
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

// keyNode shows the value that a key had when it was looked up. What is written between open and
// close becomes the next value.
type keyNode struct {
	writeNode
	log  source.KeyedTopic
	key  []byte
	name string // for messages
	// r was the newest record at the lookup. It is nil if there was none.
	r *recordNode
	// locked is the reader that has found a newer record when it locked the file, or nil.
	locked atomic.Pointer[keyReader]
}

// version returns the identity of the node, which is different for each record of the key. While the key is written, it is
// unique: the sizes that a writer is shown would cut off what a reader has mapped.
func (n *keyNode) version(ctx context.Context, written bool) gofs.StableAttr {
	if written || kernel.Thread(ctx) == 0 { // only the node can tell which open file a hidden caller has
		return n.m.nodes.unique(n.id)
	}
	id := n.guest.identify(n.id)
	if n.r == nil {
		return n.m.nodes.id(ctx, id)
	}
	return n.m.nodes.id(ctx, id, uint64(n.r.p.ID()), uint64(n.r.r.Offset()))
}

// record returns the newest record of the key as a file.
func (n *keyNode) record(request context.Context) (*recordNode, error) {
	var p source.Partition
	var r source.Record
	err := kernel.UntilTerminated(request, func(ctx context.Context) (err error) {
		p, r, err = n.log.FindKey(ctx, n.key)
		return err
	})
	if err != nil {
		return nil, err
	}
	size, err := r.PartSize(record.PartValue)
	return &recordNode{node: node{m: n.m}, p: p, part: record.PartValue, r: r, size: size}, err
}

// attr fills in the attributes of the record, or of an empty file if there is none.
func (n *keyNode) attr(a *fuse.Attr) {
	if n.r == nil {
		n.m.fileAttr(a, 0, time.Now())
	} else {
		n.r.attr(a)
	}
	if n.log.Writable() {
		a.Mode |= writable &^ n.m.opts.Umask
	}
	n.guest.own(a)
}

// Getattr returns the attributes.
func (n *keyNode) Getattr(ctx context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.attr(&out.Attr)
	if h := n.locked.Load(); h != nil {
		h.showSize(ctx, &out.Attr)
	}
	return n.showOwnSize(ctx, f, &out.Attr)
}

// Setattr works as for any file that produces. If the file isn't open, truncating it to 0 writes
// an empty value.
func (n *keyNode) Setattr(ctx context.Context, f gofs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if errno := n.writeNode.Setattr(ctx, f, in, out); errno != 0 {
		return errno
	}
	if _, ok := in.GetSize(); ok && f == nil {
		if to, ok := n.log.(source.PreparedTarget); ok {
			to.Prepare(ctx)
		}
		empty := n.log.NewValueWriter(n.key)
		writing.SetRouter(empty, n.m.writing.NewRouter(n.log, path.Dir(n.path), func() context.Context { return ctx }))
		if errno := n.m.errno("truncate", n.name, empty.FlushContext(ctx)); errno != 0 {
			return errno
		}
	}
	return n.Getattr(ctx, f, out)
}

// Open opens the value for reading, or a new value for writing.
func (n *keyNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	n.m.foundKeys.Delete(kernel.Thread(ctx))
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return n.openToWrite(ctx, flags)
	}
	if n.r == nil {
		return nil, 0, n.lookUpAgain(ctx)
	}
	var h gofs.FileHandle
	err := kernel.UntilTerminated(ctx, func(ctx context.Context) error {
		r, err := n.r.record(ctx)
		if err == nil {
			h, err = n.r.open(ctx, r)
		}
		return err
	})
	if errors.Is(err, layout.ErrNoRecord) { // the cleaner removed it
		return nil, 0, n.lookUpAgain(ctx)
	}
	if err != nil {
		return nil, 0, n.m.errno("open key", n.name, err)
	}
	reader := &keyReader{n: n, value: h, memory: memoryShare{of: &n.m.memory}}
	reader.opener = kernel.Thread(ctx).Process()
	reader.done = n.m.nodes.read(n.StableAttr())
	return reader, fuse.FOPEN_DIRECT_IO, 0
}

// lookUpAgain returns ESTALE if the key has another record now, so that the kernel looks up the
// name again.
func (n *keyNode) lookUpAgain(ctx context.Context) syscall.Errno {
	if _, err := n.record(ctx); err != nil {
		return n.m.errno("open key", n.name, err)
	}
	return syscall.ESTALE
}

// openToWrite opens the file for writing.
func (n *keyNode) openToWrite(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if errno := n.m.nodes.write(ctx, n.StableAttr(), flags); errno != 0 {
		n.m.admitGuest(ctx, n.id, flags) // the kernel looks up the name again only once
		return nil, 0, errno
	}
	return n.writeNode.Open(ctx, flags)
}
