package kernel

import (
	"maps"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
)

// While the child can't drop a node's pages, the node must not grow in the kernel. An error would end tail -f, so the programs that
// have the node open get its last size. The others get a node of their own.

// keepSize answers a request in place of a new size.
func (f *FS) keepSize(r *Request, n *growingNode, attr *fuse.Attr) fuse.Status {
	kept, read := f.Nodes.keptAttr(n, r.Thread())
	if r.op == opLookup && !r.IsRetry {
		return fuse.Status(syscall.ESTALE)
	}
	kept.Ino = attr.Ino
	*attr = kept
	if r.op == opLookup || read <= kept.Size {
		return fuse.OK
	}
	// tail takes a size below its position for a truncation. The notification raises attr_version, so only the program gets the answer.
	attr.Size = read
	const onlyAttributes = -1
	return f.Nodes.kernel.InodeNotify(n.id, onlyAttributes, 0)
}

// keptAttr notes that the child has failed. It returns the attributes that the kernel has, and how far a thread's process has read.
func (k *Nodes) keptAttr(n *growingNode, thread caller.ID) (kept fuse.Attr, read uint64) {
	k.mu.Lock()
	k.awaitSize(n)
	n.isUnguarded = true
	kept, readTo := n.attr, maps.Clone(n.readTo)
	k.mu.Unlock()
	for reader, end := range readTo {
		if reader == thread || reader.InProcessOf(thread) {
			read = max(read, end)
		}
	}
	return kept, read
}

// noteRead notes where a read(2) has ended.
func (k *Nodes) noteRead(r *Request, end uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.growingNode(r.node)
	if n == nil || end <= n.attr.Size {
		return
	}
	if n.readTo == nil {
		n.readTo = map[caller.ID]uint64{}
	}
	n.readTo[r.Thread()] = max(n.readTo[r.Thread()], end)
}
