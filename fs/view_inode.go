package fs

import (
	"context"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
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
func (m *Mount) viewNumber(p source.Partition, k kind, name string) viewNumber {
	if k > kindTopicRequest { // these kinds have no numbers, and the name tells the views apart
		k = kindRange
	}
	// The numbering of the text tells the isolation levels apart. Without the false, all views would get new numbers.
	return viewNumber{k, fingerprint.OfNames(p.Identity(), name, fmt.Sprint(false, m.store.SkipsCorrupt(), format.Version))}
}

// id returns the identity of the view with a numbering of its text.
func (v viewNumber) id(numbering uint64) gofs.StableAttr {
	hash := v.hash ^ numbering
	return inode(syscall.S_IFREG, uint32(hash>>40), v.kind, int64(hash))
}

// renumber sets the inode number for the numbering of a text. Programs that stream save no positions, and keep the
// number of the node. Otherwise tail -F would print all records again after each deletion, and cp would refuse a
// file that changes between its stat and its open.
func (n *viewNode) renumber(request context.Context, program caller.Program, text sizedText) error {
	if !isRenumbered(program) {
		return nil
	}
	numbering, err := awaitText(request, n, text.Numbering)
	if err == nil {
		ino := n.number.id(numbering).Ino
		kernel.Of(request).Ino = ino
		n.shownIno.Store(ino)
	}
	return err
}

func isRenumbered(program caller.Program) bool {
	return program.Use == caller.Unknown || program.Use == caller.Lists
}
