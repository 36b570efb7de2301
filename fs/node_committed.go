package fs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/groups"
)

// committedNode is the directory of a consumer group's partition: its committed offset, and the
// records that it hasn't read.
type committedNode struct {
	dirNode
	group string
	tp    naming.TopicPartition
}

const (
	nameOffset = "offset"
	nameLag    = "lag"
)

// committed returns what the group committed, or ErrUnknownGroup.
func (n *committedNode) committed(ctx context.Context) (groups.Committed, error) {
	all, err := n.m.store.Group(ctx, n.group)
	if err != nil {
		return groups.Committed{}, err
	}
	c, ok := all[n.tp]
	if !ok {
		return c, fmt.Errorf("%s of group %q: %w", n.tp, n.group, groups.ErrUnknownGroup)
	}
	return c, nil
}

// fileID returns the identity of a file in the directory.
func (n *committedNode) fileID(k kind) gofs.StableAttr {
	return namedInode(syscall.S_IFREG, 0, k, n.group, n.tp.String())
}

// Getattr returns the attributes, or the errno of Opendir.
func (n *committedNode) Getattr(ctx context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	if errno := n.Opendir(ctx); errno != 0 {
		return errno
	}
	return n.dirNode.Getattr(ctx, f, out)
}

// partition returns the partition. If it is on another disk, the error is a source.MissingError instead of ErrUnknownTopic.
func (n *committedNode) partition(ctx context.Context) (source.Partition, error) {
	p, err := n.m.store.Partition(ctx, n.tp)
	if !errors.Is(err, logstore.ErrUnknownTopic) || n.m.info.Slow() { // a cluster has all its partitions
		return p, err
	}
	t, topicErr := n.m.store.Topic(ctx, n.tp.Topic)
	if slices.Contains(t.Missing, n.tp.Partition) {
		return nil, fmt.Errorf("%w: %s", &source.MissingError{Topic: n.tp.Topic, Partitions: t.Missing}, source.MissingAdvice)
	}
	return nil, cmp.Or(topicErr, err)
}

// Opendir fails if the partition and the group's offset for it were deleted. The node is no kernel.Deletable, because it
// belongs to a name: it also stands for a later partition, and only the store knows whether there is one.
func (n *committedNode) Opendir(ctx context.Context) syscall.Errno {
	if _, err := n.partition(ctx); !errors.Is(err, logstore.ErrUnknownTopic) {
		return 0
	}
	_, err := n.committed(ctx)
	return staleIf(hasNoCommits(err))
}

// Lookup finds a file.
func (n *committedNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if err := n.m.awaitClosed(ctx, n.tp.Topic); err != nil {
		return nil, toErrno(err)
	}
	switch name {
	case nameOffset:
		return n.enterSmallFile(ctx, n.fileID(kindCommittedOffset), n.offset, n.offsetFile(), out)
	case nameLag:
		return n.enterLag(ctx, out)
	}
	for _, file := range unreadFiles {
		switch name {
		case file.name:
			return n.enterUnread(ctx, file, out)
		case file.like:
			n.explainNoView(file)
		}
	}
	return nil, syscall.ENOENT
}

func (n *committedNode) enterLag(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if p, err := n.m.store.Partition(ctx, n.tp); err == nil { // else lag returns the error
		if errno := n.m.awaitTransactions(ctx, p); errno != 0 {
			return nil, errno
		}
	}
	return n.enterFile(ctx, n.fileID(kindCommittedLag), n.lag, out)
}

// Readdir lists the offset, if one was committed, and the lag, if the partition exists. The views
// aren't listed: otherwise a program that reads all files of the mount would read each log once more for each group.
func (n *committedNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	var entries []fuse.DirEntry
	if _, err := n.committed(ctx); err == nil {
		entries = append(entries, entry(nameOffset, n.fileID(kindCommittedOffset))) // first: rm -r removes it before the lag
	} else if !hasNoCommits(err) {
		return nil, n.m.errno("list", n.Path(nil), err)
	}
	if _, err := n.m.store.Partition(ctx, n.tp); err == nil {
		entries = append(entries, entry(nameLag, n.fileID(kindCommittedLag)))
	}
	return listEntries(entries...)
}

// Unlink deletes the committed offset. The other files depend on it, and can't be deleted while
// it exists.
func (n *committedNode) Unlink(ctx context.Context, name string) syscall.Errno {
	if name == nameOffset {
		return n.deleteOffsets(ctx, name, n.group, n.tp)
	}
	_, err := n.committed(ctx)
	switch {
	case err == nil:
		return n.refuseRemoval(name, errManaged)
	case hasNoCommits(err):
		return 0
	}
	return n.m.errno("remove", n.pathOf(name), err)
}

// lag returns how many offsets the group is behind.
func (n *committedNode) lag(ctx context.Context) (content, error) {
	at, err := n.m.store.GroupPosition(ctx, n.group, n.tp)
	if err != nil {
		return content{}, err
	}
	return number(at.Lag, at.Committed), nil
}

func number(v int64, c groups.Committed) content {
	return content{fmt.Appendf(nil, "%d\n", v), time.UnixMilli(max(c.Timestamp, 0))}
}
