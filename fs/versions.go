package fs

import (
	"context"
	"encoding/binary"
	"hash/fnv"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/kernel"
)

// versions gives each content of a small file a node of its own. So a file that is open keeps its
// content when the file gets a new one: the kernel has only one size and one page cache for each
// node. All nodes of a file have the same inode number.
type versions struct {
	mu sync.Mutex
	// readers counts the open files of a node that only read it.
	readers map[gofs.StableAttr]int
	// lookups counts the nodes that unique has returned.
	lookups uint64
}

// id returns the identity of the node for a content. The lookup after ESTALE gets a node of its own.
func (v *versions) id(ctx context.Context, file gofs.StableAttr, content ...uint64) gofs.StableAttr {
	if kernel.Of(ctx).IsRetry {
		return v.unique(file)
	}
	h := fnv.New64a()
	for _, part := range content {
		_, _ = h.Write(binary.NativeEndian.AppendUint64(nil, part)) // it never fails
	}
	file.Gen ^= h.Sum64()
	return file
}

// unique returns the identity of a node that only one lookup gets.
func (v *versions) unique(file gofs.StableAttr) gofs.StableAttr {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.lookups++
	file.Gen ^= v.lookups<<32 | v.lookups // files differ in the lower bits, and the kernel keeps only those
	return file
}

// withEdition returns the identity of the node that shows an edition of a file, such as that with some schemas.
func withEdition(file gofs.StableAttr, edition uint64) gofs.StableAttr {
	const spread = 0x9e3779b97f4a7c15 // over all bits, so that it differs from the identities of unique
	file.Gen ^= edition * spread
	return file
}

// read counts a node that is open for reading. The caller must call done when it is closed.
func (v *versions) read(id gofs.StableAttr) (done func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.readers == nil {
		v.readers = map[gofs.StableAttr]int{}
	}
	v.readers[id]++
	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.readers[id]--; v.readers[id] == 0 {
			delete(v.readers, id)
		}
	}
}

// write must be called before a node is opened for writing. It returns ESTALE if the writer needs another node: the kernel
// would also truncate what readers have mapped. Threads in other PID namespaces all have the ID 0 and can't be
// distinguished, so they keep the node.
func (v *versions) write(ctx context.Context, id gofs.StableAttr, flags uint32) syscall.Errno {
	v.mu.Lock()
	defer v.mu.Unlock()
	r := kernel.Of(ctx)
	onlyAppends := flags&(syscall.O_ACCMODE|syscall.O_APPEND|syscall.O_TRUNC) == syscall.O_WRONLY|syscall.O_APPEND
	return staleIf(v.readers[id] > 0 && !onlyAppends && r.Thread() != 0 && !r.IsRetry)
}
