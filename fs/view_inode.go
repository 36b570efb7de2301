package fs

import (
	"context"
	"fmt"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/internal/base/fingerprint"
	"klogfs/internal/source"
	"klogfs/logstore/format"
)

// Log shippers save the inode number of a file and a position in it. So a view has the same number in every mount as
// long as its positions mean the same, and another one when its text has shifted.

// viewNumber is what the inode numbers of a view are made of.
type viewNumber struct {
	kind kind
	hash uint64
}

// viewNumber returns the number of the view with a path.
func (m *Mount) viewNumber(p Partition, k kind, name string) viewNumber {
	identity := fmt.Sprint(p.ID())
	if p, ok := p.(source.IdentifiedPartition); ok {
		identity = p.Identity()
	}
	return viewNumber{k, fingerprint.OfNames(identity, name, fmt.Sprint(m.store.ReadsCommitted(), m.store.SkipsCorrupt(), format.Version))}
}

// id returns the identity of the view with a numbering of its text.
func (v viewNumber) id(numbering uint64) gofs.StableAttr {
	hash := v.hash ^ numbering
	return inode(syscall.S_IFREG, uint32(hash>>40), v.kind, int64(hash))
}

// renumber sets the inode number for the numbering of a text. Programs that stream save no positions, and keep the
// number of the node. Otherwise tail -F would print all records again after each deletion, and cp would refuse a
// file that changes between its stat and its open.
func (n *viewNode) renumber(request context.Context, program caller.Program, text any, out *fuse.AttrOut) error {
	numbered, ok := text.(source.NumberedText)
	if !ok || program.Use != caller.Unknown && program.Use != caller.Lists {
		return nil
	}
	numbering, err := awaitText(request, n, numbered.Numbering)
	if err == nil {
		ino := n.number.id(numbering).Ino
		n.m.inodeNumbers.set(out, ino)
		n.shownIno.Store(ino)
	}
	return err
}

// inodeNumbers has the inode number for each answer to a stat in progress, by its address.
type inodeNumbers struct{ sync.Map }

// set sets the number of an answer.
func (all *inodeNumbers) set(out *fuse.AttrOut, ino uint64) {
	if number, ok := all.Load(out); ok {
		*number.(*uint64) = ino
	}
}

// renumbering lets nodes choose the inode number in each answer to a stat. go-fuse always sets the one of the lookup.
type renumbering struct {
	fuse.RawFileSystem
	numbers *inodeNumbers
}

// GetAttr applies the number that the node has set.
func (fs renumbering) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	var ino uint64
	fs.numbers.Store(out, &ino)
	defer fs.numbers.Delete(out)
	status := fs.RawFileSystem.GetAttr(cancel, in, out)
	if ino != 0 {
		out.Ino = ino
	}
	return status
}
