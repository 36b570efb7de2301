package fs

import (
	"context"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/schema"
	"klogfs/logstore"
)

// SchemaFinder finds the schema for a record of a partition.
type SchemaFinder interface {
	Find(id schema.ID, tp logstore.TopicPartition) (*schema.Schema, error)
}

// schemasNode is the directory schema.Dir of a partition. klogfs cat decodes with it, and so needs no access to the
// mount's registry.
type schemasNode struct {
	dirNode
	p Partition
}

// Readdir lists nothing, because only reading the records would show which schemas they use.
func (n *schemasNode) Readdir(context.Context) (gofs.DirStream, syscall.Errno) { return listEntries() }

// Lookup returns the file for an ID. The schema is looked up when the file is opened, because that may take long.
func (n *schemasNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	id, ok := schema.ParseID(name)
	if !ok {
		return nil, syscall.ENOENT
	}
	return n.enterReport(ctx, namedInode(syscall.S_IFREG, n.p.ID(), kindSchema, name), func(context.Context) (any, error) {
		s, err := n.m.opts.Schemas.Find(id, n.p.TopicPartition())
		file := schema.File{Schema: s}
		if err != nil {
			file.Error = err.Error()
		} else {
			file.ForKeys = s.Key
		}
		return file, nil
	}, out)
}
