package fs

import (
	"context"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/fs/internal/writing"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
)

const (
	nameReadme  = "README"
	nameMetrics = "metrics"
)

// rootNode is the root of the mount, with a directory for each partition.
type rootNode struct{ dirNode }

var (
	idReadme     = inode(syscall.S_IFREG, 0, kindReadme, 0)
	idRootStatus = inode(syscall.S_IFREG, 0, kindRootStatus, 0)
	idRaw        = inode(syscall.S_IFDIR, 0, kindRaw, 0)
	idTopics     = inode(syscall.S_IFDIR, 0, kindTopics, 0)
	idGroups     = inode(syscall.S_IFDIR, 0, kindGroups, 0)
	idMetrics    = inode(syscall.S_IFREG, 0, kindMetrics, 0)
	idSample     = inode(syscall.S_IFREG, 0, kindSample, 0)
	idVersion    = namedInode(syscall.S_IFLNK, 0, kindRootStatus, tree.VersionLink)
)

func idPartition(p source.Partition) gofs.StableAttr {
	return inode(syscall.S_IFDIR, p.ID(), kindPartition, 0)
}

// Lookup finds an entry of the root.
func (n *rootNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	switch name {
	case nameReadme:
		return n.enterFile(ctx, idReadme, n.m.readme, out)
	case tree.StatusFile:
		return n.enterFile(ctx, idRootStatus, n.m.rootStatus, out)
	case tree.ErrorsFile:
		return n.enterFile(ctx, idErrors, n.m.errorsContent, out)
	case nameMetrics:
		return n.enterFile(ctx, idMetrics, n.m.metrics.content, out)
	case tree.SampleFile:
		return n.enterReport(ctx, idSample, n.m.sample, out)
	case tree.VersionLink:
		return n.enterLink(ctx, idVersion, fixedTarget(tree.Version), out)
	case tree.SetAsideFile:
		if n.m.can.SetAside != nil {
			return n.enterFile(ctx, idRawRoot(name), n.m.setAside, out)
		}
	case tree.RawDir:
		if store := n.m.can.Raw; store != nil {
			return n.enterDir(ctx, &rawNode{dirNode{node: node{m: n.m}, isRaw: true}, store}, idRaw, out), 0
		}
	case tree.GroupsDir:
		return n.enterDir(ctx, &groupsNode{dirNode{node: node{m: n.m}}}, idGroups, out), 0
	case tree.GapsFile:
		if n.m.info.IsSelection && n.m.can.Gaps != nil {
			return n.enterReport(ctx, idRawRoot(name), func(ctx context.Context) (any, error) { return n.m.can.Gaps(ctx) }, out)
		}
	case tree.ControlFile:
		if n.m.can.RunPass != nil {
			return n.enterControl(ctx, out)
		}
	case tree.RequestFile:
		return n.enterTopicRequest(ctx, out)
	case tree.SizesFile:
		if n.m.can.MeasureSizes != nil {
			return n.enterQuery(ctx, idSizes, func(context.Context) (gofs.FileHandle, error) { return &sizesHandle{n.m}, nil }, out)
		}
	case tree.TopicsDir:
		return n.enterDir(ctx, &topicsNode{dirNode{node: node{m: n.m}}}, idTopics, out), 0
	}
	p, errno := n.m.partition(ctx, name)
	if errno != 0 {
		return nil, errno
	}
	return n.enterDir(ctx, newPartitionNode(n.m, p), idPartition(p), out), 0
}

func (m *Mount) setAside(context.Context) (content, error) {
	list, err := m.can.SetAside()
	return content{list, m.started}, err
}

// partition returns the partition for a directory name, or ENOENT.
func (m *Mount) partition(ctx context.Context, name string) (source.Partition, syscall.Errno) {
	tp, err := layout.ParseTopicPartition(name)
	if err != nil {
		return nil, syscall.ENOENT
	}
	p, err := m.store.Partition(ctx, tp)
	return p, m.errno("look up", name, err)
}

// Readdir lists the root.
func (n *rootNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	entries := []fuse.DirEntry{entry(nameReadme, idReadme), entry(tree.StatusFile, idRootStatus), entry(tree.ErrorsFile, idErrors), entry(nameMetrics, idMetrics)}
	if n.m.can.RunPass != nil && n.m.store.Writable() {
		entries = append(entries, entry(tree.ControlFile, idControl))
	}
	if n.m.hasWholeRaw() {
		entries = append(entries, entry(tree.RawDir, idRaw))
	}
	entries = append(entries, entry(tree.TopicsDir, idTopics), entry(tree.GroupsDir, idGroups))
	for _, p := range n.m.store.Partitions(ctx) {
		entries = append(entries, entry(p.Name(), idPartition(p)))
	}
	return listEntries(entries...)
}

// Fsync waits for the lines that open files have written behind. These may outlast a close(2) that was interrupted.
func (n *rootNode) Fsync(ctx context.Context, _ gofs.FileHandle, _ uint32) syscall.Errno {
	if err := n.m.awaitClosed(ctx, kernel.AllTopics); err != nil {
		return toErrno(err)
	}
	return n.m.writing.AwaitBehind(ctx, func(*writing.Node) bool { return true })
}

// Mkdir creates a partition: the next one of its topic, or partition 0 of a new topic.
func (n *rootNode) Mkdir(ctx context.Context, name string, _ uint32, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	tp, err := layout.ParseTopicPartition(name)
	if err != nil {
		err = fmt.Errorf("%w; mkdir %s creates a topic", err, usertext.ShellWord(tree.TopicsDir+"/"+name))
	} else {
		err = n.m.store.AddPartition(ctx, tp)
	}
	if err != nil {
		return nil, n.m.errno("mkdir", name, err)
	}
	return n.Lookup(ctx, name, out)
}

// Rmdir deletes a partition, if the mount allows it.
func (n *rootNode) Rmdir(ctx context.Context, name string) syscall.Errno {
	tp, err := layout.ParseTopicPartition(name)
	if err != nil {
		return n.refuseRemoval(name, errProtected) // topics, groups, raw
	}
	if _, errno := n.m.partition(ctx, name); errno != 0 {
		return errno
	}
	if errno := n.checkRemoval(name, "a partition"); errno != 0 {
		return errno
	}
	return n.m.errno("rmdir", name, n.m.store.DeletePartition(ctx, tp))
}
