package fs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

// groupsNode is groups/, with a directory for each consumer group.
type groupsNode struct{ dirNode }

// Lookup finds a group. In a writable store every group exists, as for Kafka's clients. There are
// exceptions that exist only after the group has committed something: names with a leading dot,
// which tools look up everywhere (.git), and the names of files in a partition's directory, so
// that cat */values works.
func (n *groupsNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	group, ok := tree.Unescape(name)
	if !ok {
		n.m.refused(n.pathOf(name), errors.New("not the name of a group; write % as %25, and encode nothing else but / and control characters"))
		return nil, syscall.ENOENT
	}
	if errno := n.awaitGroups(ctx); errno != 0 {
		return nil, errno
	}
	_, err := n.m.store.Group(ctx, group)
	if hasNoCommits(err) && n.m.store.Writable() && !strings.HasPrefix(group, ".") && !isPartitionEntry(group) {
		err = groups.ValidateName(group)
	}
	if err != nil {
		return nil, n.m.errno("look up group", name, err)
	}
	dir := &groupNode{dirNode{node: node{m: n.m}}, group}
	return n.enterDir(ctx, dir, namedInode(syscall.S_IFDIR, 0, kindGroup, group), out), 0
}

// hasNoCommits reports whether an error only says that a consumer group hasn't committed an offset yet.
func hasNoCommits(err error) bool {
	return errors.Is(err, groups.ErrUnknownGroup) && !errors.Is(err, groups.ErrNotConsumerGroup)
}

// awaitGroups waits until the groups and their commits are known, or the caller is terminated.
func (n *dirNode) awaitGroups(ctx context.Context) syscall.Errno {
	return toErrno(kernel.UntilTerminated(ctx, n.m.store.AwaitGroups))
}

// Readdir lists the groups that have committed something, except those whose name is too long for
// a file.
func (n *groupsNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	if errno := n.awaitGroups(ctx); errno != 0 {
		return nil, errno
	}
	groups, err := n.m.store.Groups(ctx)
	if errno := n.m.errno("list groups", tree.GroupsDir, err); errno != 0 && len(groups) == 0 {
		return nil, errno
	}
	var entries []fuse.DirEntry
	for _, group := range groups {
		if name, ok := tree.Escape(group); ok {
			entries = append(entries, entry(name, namedInode(syscall.S_IFDIR, 0, kindGroup, group)))
		}
	}
	return listEntries(entries...)
}

// Rmdir deletes everything that a group has committed.
func (n *groupsNode) Rmdir(ctx context.Context, name string) syscall.Errno {
	group, ok := tree.Unescape(name)
	if !ok {
		return syscall.ENOENT
	}
	return n.deleteOffsets(ctx, name, group)
}

// deleteOffsets deletes the offsets that a group committed for some partitions, or for all if none is
// given. It does nothing if there are none. name is the entry that the caller removes.
func (n *dirNode) deleteOffsets(ctx context.Context, name, group string, partitions ...naming.TopicPartition) syscall.Errno {
	if errno := n.checkRemoval(name, "committed offsets"); errno != 0 {
		return errno
	}
	if errno := n.awaitGroups(ctx); errno != 0 {
		return errno
	}
	err := n.m.store.DeleteOffsets(ctx, group, partitions...)
	if hasNoCommits(err) {
		return 0
	}
	if err == nil {
		n.m.reportDeletedOffsets(group, partitions)
	}
	return n.m.errno("delete offsets", group, err)
}

func (m *Mount) reportDeletedOffsets(group string, partitions []naming.TopicPartition) {
	heading := tree.GroupsDir + "/" + group + ": deleted the committed offsets of"
	if len(partitions) == 0 {
		m.removed.add(tree.GroupsDir, group)
		m.errors.addName(heading, "all partitions")
	}
	for _, tp := range partitions {
		m.removed.add(tree.GroupsDir, group+"/"+tp.String())
		m.errors.addName(heading, tp.String())
	}
}

// groupNode is a consumer group, with a directory for each partition.
type groupNode struct {
	dirNode
	group string
}

// Lookup finds a file, or a partition that exists or has a committed offset.
func (n *groupNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	switch name {
	case tree.StatusFile:
		return n.enterStatus(ctx, out)
	case tree.OffsetsFile:
		return n.enterQuery(ctx, namedInode(syscall.S_IFREG, 0, kindCommittedOffset, n.group, name), n.openOffsets, out)
	case tree.CommitFile:
		return n.enterCommit(ctx, out)
	case tree.ExpiresFile:
		return n.enterExpires(ctx, out)
	}
	tp, err := layout.ParseTopicPartition(name)
	if err != nil {
		return nil, syscall.ENOENT
	}
	dir := &committedNode{dirNode{node: node{m: n.m}}, n.group, tp}
	p, err := dir.partition(ctx)
	_, isOnOtherDisk := errors.AsType[*source.MissingError](err)
	switch {
	case err == nil:
		if errno := n.m.await(ctx, p); errno != 0 {
			return nil, errno
		}
	case !isOnOtherDisk:
		if _, err := dir.committed(ctx); err != nil {
			return nil, n.m.errno("look up partition of group", n.group+"/"+name, err)
		}
	}
	return n.enterDir(ctx, dir, namedInode(syscall.S_IFDIR, 0, kindCommitted, n.group, name), out), 0
}

// openOffsets opens tree.OffsetsFile.
func (n *groupNode) openOffsets(ctx context.Context) (gofs.FileHandle, error) {
	all, err := n.m.store.Group(ctx, n.group)
	if err != nil {
		return nil, err
	}
	offsets := make(map[string]int64, len(all))
	for tp, c := range all {
		offsets[tp.String()] = c.Offset
	}
	c, err := n.m.json(offsets, n.m.started)
	return &contentHandle{c}, err
}

// enterExpires looks up tree.ExpiresFile.
func (n *groupNode) enterExpires(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if n.m.can.GroupExpires == nil {
		return nil, syscall.ENOENT
	}
	expires := func(ctx context.Context) (any, error) { return n.m.can.GroupExpires(ctx, n.group) }
	return n.enterReport(ctx, namedInode(syscall.S_IFREG, 0, kindCommittedOffset, n.group, tree.ExpiresFile), expires, out)
}

// partitions returns the group's commits, and all partitions of their topics, sorted.
func (n *groupNode) partitions(ctx context.Context) (map[naming.TopicPartition]groups.Committed, []naming.TopicPartition, error) {
	commits, err := n.m.store.Group(ctx, n.group)
	if err != nil && !hasNoCommits(err) {
		return nil, nil, err
	}
	all := map[naming.TopicPartition]bool{}
	topics := map[string]bool{}
	for tp := range commits {
		all[tp] = true
		topics[tp.Topic] = true
	}
	for name := range topics {
		t, err := n.m.store.Topic(ctx, name)
		if err != nil && !errors.Is(err, logstore.ErrUnknownTopic) { // commits may outlast their topic
			return nil, nil, err
		}
		for _, number := range slices.Concat(t.Partitions, t.Missing) {
			all[naming.TopicPartition{Topic: name, Partition: number}] = true
		}
	}
	return commits, source.SortedPartitions(all), nil
}

// Readdir lists status.json and the partitions, if the group has committed anything.
func (n *groupNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	if errno := n.awaitGroups(ctx); errno != 0 {
		return nil, errno
	}
	_, partitions, err := n.partitions(ctx)
	if err != nil {
		return nil, n.m.errno("list group", n.group, err)
	}
	var entries []fuse.DirEntry
	if len(partitions) > 0 {
		entries = append(entries, entry(tree.StatusFile, n.idStatus()))
	}
	for _, tp := range partitions {
		entries = append(entries, entry(tp.String(), namedInode(syscall.S_IFDIR, 0, kindCommitted, n.group, tp.String())))
	}
	return listEntries(entries...)
}

// Unlink lets rm -r pass status.json, which goes with the group's last commit.
func (n *groupNode) Unlink(ctx context.Context, name string) syscall.Errno {
	if name != tree.StatusFile {
		return n.dirNode.Unlink(ctx, name)
	}
	return n.checkRemoval(name, "committed offsets")
}

// Rmdir deletes the group's committed offset for a partition.
func (n *groupNode) Rmdir(ctx context.Context, name string) syscall.Errno {
	tp, err := layout.ParseTopicPartition(name)
	if err != nil {
		return syscall.ENOENT
	}
	return n.deleteOffsets(ctx, name, n.group, tp)
}
