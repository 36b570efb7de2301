package fs

import (
	"context"
	"strconv"
	"strings"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/schema"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// partitionNode is the directory of a topic-partition.
type partitionNode struct {
	dirNode
	p source.Partition
}

func newPartitionNode(m *Mount, p source.Partition) *partitionNode {
	return &partitionNode{dirNode{node: node{m: m}}, p}
}

// Deleted implements kernel.Deletable.
func (n *partitionNode) Deleted() bool { return n.p.Deleted() }

// Fsync makes the records durable.
func (n *partitionNode) Fsync(ctx context.Context, _ gofs.FileHandle, _ uint32) syscall.Errno {
	return n.m.sync(ctx, n.p)
}

// await waits until a partition is recovered, or the caller is terminated.
func (m *Mount) await(ctx context.Context, p source.Partition) syscall.Errno {
	return toErrno(kernel.UntilTerminated(ctx, p.AwaitReady))
}

// refreshToRead is like refresh, but fails for an incomplete topic of a backup.
func (m *Mount) refreshToRead(ctx context.Context, p source.Partition) error {
	if err := m.can.CheckComplete(p.TopicPartition().Topic); err != nil {
		return err
	}
	return m.refresh(ctx, p)
}

// awaitTransactions waits until it is known which records are committed, or the caller is terminated. Then
// records can be found quickly. It fails for an incomplete topic of a backup.
func (m *Mount) awaitTransactions(ctx context.Context, p source.Partition) syscall.Errno {
	if err := m.can.CheckComplete(p.TopicPartition().Topic); err != nil {
		return m.errno("find records", p.Name(), err)
	}
	return m.errno("read transactions", p.Name(), kernel.UntilTerminated(ctx, p.AwaitTransactions))
}

func staleIf(deleted bool) syscall.Errno {
	if deleted {
		return syscall.ESTALE
	}
	return 0
}

// id returns the identity of a file in the partition's directory.
func (n *partitionNode) id(mode uint32, k kind) gofs.StableAttr { return inode(mode, n.p.ID(), k, 0) }

// Names of the views of all records.
const (
	nameValues  = "values"
	nameJSONL   = "records.jsonl"
	nameTSV     = "records.tsv"
	nameDecoded = "decoded.jsonl"
	nameRows    = "rows.jsonl"
)

// viewFormats has the formats of these views.
var viewFormats = map[kind]format.Format{
	kindValues: format.Values, kindJSONL: format.JSONL, kindTSV: format.TSV, kindDecoded: format.Decoded, kindRows: format.Rows,
}

// partitionEntries are the entries of a partition's directory.
var partitionEntries = []struct {
	name string
	mode uint32
	kind kind
}{
	{"write", syscall.S_IFREG, kindWrite},
	{"write.tsv", syscall.S_IFREG, kindWriteTSV},
	{"write.jsonl", syscall.S_IFREG, kindWriteJSONL},
	{"write.decoded.jsonl", syscall.S_IFREG, kindWriteDecoded},
	{"write.blob", syscall.S_IFREG, kindWriteBlob},
	{"write.batch", syscall.S_IFREG, kindWriteBatch},
	{nameValues, syscall.S_IFREG, kindValues},
	{nameJSONL, syscall.S_IFREG, kindJSONL},
	{nameTSV, syscall.S_IFREG, kindTSV},
	{nameDecoded, syscall.S_IFREG, kindDecoded},
	{nameRows, syscall.S_IFREG, kindRows},
	{"offset", syscall.S_IFDIR, kindOffsets},
	{"time", syscall.S_IFDIR, kindTimes},
	{"segments", syscall.S_IFLNK, kindSegments},
	{tree.LogStartFile, syscall.S_IFREG, kindLogStart},
	{tree.StatusFile, syscall.S_IFREG, kindPartitionStatus},
}

// followFormats are the files that wait for records. They aren't listed, because programs that
// copy or search a tree would wait in them forever.
var followFormats = map[string]struct {
	kind   kind
	format format.Format
}{
	"follow":               {kindFollow, format.Values},
	"follow.jsonl":         {kindFollowJSONL, format.JSONL},
	"follow.decoded.jsonl": {kindFollowDecoded, format.Decoded},
	"follow.rows.jsonl":    {kindFollowRows, format.Rows},
}

// has reports whether the partition has an entry of a kind.
func (n *partitionNode) has(k kind) bool {
	_, hasFiles := n.p.(source.RawPartition)
	return k != kindSegments || hasFiles
}

// isWriter reports whether a name is that of a file that produces.
func isWriter(name string) bool {
	stem, _, _ := strings.Cut(name, ".")
	return stem == tree.LinesFile
}

// isPartitionEntry reports whether partition directories have an entry with this name.
func isPartitionEntry(name string) bool {
	if _, ok := followFormats[name]; ok || name == tree.NewestFile || name == schema.Dir {
		return true
	}
	for _, e := range partitionEntries {
		if e.name == name {
			return true
		}
	}
	return false
}

// Readdir lists the directory.
func (n *partitionNode) Readdir(context.Context) (gofs.DirStream, syscall.Errno) {
	entries := make([]fuse.DirEntry, 0, len(partitionEntries))
	for _, e := range partitionEntries {
		if _, ok := viewFormats[e.kind]; ok {
			entries = append(entries, entry(e.name, n.m.viewNumber(n.p, e.kind, n.p.Name()+"/"+e.name).id(0)))
		} else if n.has(e.kind) && (n.m.store.Writable() || !isWriter(e.name)) {
			entries = append(entries, entry(e.name, n.id(e.mode, e.kind)))
		}
	}
	return listEntries(entries...)
}

// Lookup finds an entry of the directory.
func (n *partitionNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	for _, e := range partitionEntries {
		if e.name == name && n.has(e.kind) {
			if e.kind != kindPartitionStatus {
				if errno := n.m.await(ctx, n.p); errno != 0 {
					return nil, errno
				}
			}
			if f, ok := viewFormats[e.kind]; ok {
				return n.enterView(ctx, n.m.newView(n.p, e.kind, n.p.Name()+"/"+name, f, view.Everything()), out)
			}
			return n.lookup(ctx, name, e.kind, n.id(e.mode, e.kind), out)
		}
	}
	if name == tree.NewestFile {
		return n.enterReport(ctx, n.id(syscall.S_IFREG, kindNewest), n.newest, out)
	}
	if name == tree.StableEndFile && n.mayPassOpen() {
		return n.enterFile(ctx, n.id(syscall.S_IFREG, kindStableEnd), n.stableEnd, out)
	}
	if name == tree.FetchFile {
		return n.enterFetch(ctx, kindFetch, 1<<20, out)
	}
	if name == tree.FetchOneFile {
		return n.enterFetch(ctx, kindFetchOne, source.OneBatch, out)
	}
	if name == schema.Dir && n.m.opts.Schemas != nil {
		return n.enterDir(ctx, &schemasNode{dirNode{node: node{m: n.m}}, n.p}, n.id(syscall.S_IFDIR, kindSchemas), out), 0
	}
	if f, ok := followFormats[name]; ok {
		if errno := n.m.await(ctx, n.p); errno != 0 {
			return nil, errno
		}
		return n.enterFollow(ctx, n.p, f.format, n.id(syscall.S_IFREG, f.kind), out), 0
	}
	return nil, syscall.ENOENT
}

// mayPassOpen reports whether the partition's views may go on behind an open transaction.
func (n *partitionNode) mayPassOpen() bool {
	p, isStored := n.p.(source.StoredPartition)
	return isStored && p.MayPass()
}

// stableEnd returns the content of tree.StableEndFile.
func (n *partitionNode) stableEnd(ctx context.Context) (content, error) {
	err := kernel.UntilTerminated(ctx, n.p.AwaitReady)
	if err == nil {
		err = kernel.UntilTerminated(ctx, n.p.AwaitTransactions)
	}
	if err != nil {
		return content{}, err
	}
	end, err := stableEnd(ctx, n.p)
	return content{strconv.AppendInt(nil, end, 10), n.p.ModTime()}.line(), err
}

func (n *partitionNode) lookup(ctx context.Context, name string, k kind, id gofs.StableAttr, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	switch k {
	case kindWrite, kindWriteTSV, kindWriteJSONL, kindWriteDecoded, kindWriteBlob:
		return n.enterWriter(ctx, name, n.p, n.m.newWriter(k, n.p, n.p, schema.ID{}), id, out), 0
	case kindWriteBatch:
		return n.enterWriter(ctx, name, n.p, n.p.NewBatchWriter, id, out), 0
	case kindOffsets:
		return n.enterDir(ctx, &offsetsNode{dirNode{node: node{m: n.m}}, n.p}, id, out), 0
	case kindTimes:
		return n.enterDir(ctx, &timesNode{dirNode{node: node{m: n.m}}, n.p}, id, out), 0
	case kindSegments:
		return n.enterLink(ctx, id, fixedTarget("../"+tree.RawDir+"/"+n.p.Name()), out)
	case kindPartitionStatus:
		return n.enterFile(ctx, id, func(ctx context.Context) (content, error) { return n.m.partitionStatus(ctx, n.p) }, out)
	default:
		return n.enterLogStart(ctx, id, out)
	}
}
