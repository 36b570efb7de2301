package fs

import (
	"context"
	"errors"
	"strings"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/format"
)

// SchemaFinder finds the schema for a record of a partition.
type SchemaFinder interface {
	Find(id schema.ID, tp naming.TopicPartition) (*schema.Schema, error)
}

// schemaEncoder is a SchemaFinder with which records can also be written.
type schemaEncoder interface {
	EncoderFor(tp naming.TopicPartition, id schema.ID) format.Encoder
	Latest(subject string, tp naming.TopicPartition) (schema.Lookup, error)
}

// schemasNode is the directory schema.Dir of a partition. klogfs cat and klogfs produce use it, and so need no access to
// the mount's registry.
type schemasNode struct {
	dirNode
	p source.Partition
}

// Deleted implements kernel.Deletable.
func (n *schemasNode) Deleted() bool { return n.p.Deleted() }

// HasEndlessNames implements kernel.EndlessDir.
func (*schemasNode) HasEndlessNames() {}

// Readdir lists nothing, because only reading the records would show which schemas they use.
func (n *schemasNode) Readdir(context.Context) (gofs.DirStream, syscall.Errno) { return listEntries() }

// Lookup returns a file for an ID or a subject. The schema is looked up when the file is used, because that may take long.
func (n *schemasNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	ino := namedInode(syscall.S_IFREG, n.p.ID(), kindSchema, name)
	if schemas, ok := n.m.opts.Schemas.(schemaEncoder); ok && strings.HasSuffix(name, schema.LatestSuffix) {
		return n.enterLatest(ctx, schemas, name, ino, out)
	}
	number, writes := strings.CutSuffix(name, ".write.jsonl")
	id, ok := schema.ParseID(number)
	if !ok {
		return nil, syscall.ENOENT
	}
	if writes {
		if errno := n.m.await(ctx, n.p); errno != 0 {
			return nil, errno
		}
		return n.enterWriter(ctx, name, n.p, n.m.newWriter(kindWriteDecoded, n.p, n.p, id), ino, out), 0
	}
	return n.enterReport(ctx, ino, func(context.Context) (any, error) {
		s, err := n.m.opts.Schemas.Find(id, n.p.TopicPartition())
		file := schema.File{Schema: s}
		if err != nil {
			file.Error = err.Error()
			file.Unavailable = errors.Is(err, format.ErrUnavailable)
		} else {
			file.ForKeys = s.Key
			file.Owners = s.Owners
		}
		return file, nil
	}, out)
}

// enterLatest looks up the file with the ID of a subject's latest version.
func (n *schemasNode) enterLatest(ctx context.Context, schemas schemaEncoder, name string, ino gofs.StableAttr, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	name, ok := tree.Unescape(name)
	if !ok {
		return nil, syscall.ENOENT
	}
	return n.enterReport(ctx, ino, func(context.Context) (any, error) {
		found, err := schemas.Latest(strings.TrimSuffix(name, schema.LatestSuffix), n.p.TopicPartition())
		if err != nil {
			found.Error = err.Error()
		}
		return found, nil
	}, out)
}
