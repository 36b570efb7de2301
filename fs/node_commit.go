package fs

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/layout"
)

// offsetFile returns the file offset. It shows the committed offset, and commits what is written
// to it.
func (n *committedNode) offsetFile() *commandNode {
	f := newCommandNode(n.m, "commit", n.commit)
	f.sync = func() error { return n.m.store.SyncOffsets(n.group) }
	return f
}

// offset returns the committed offset and a newline.
func (n *committedNode) offset(ctx context.Context) (content, error) {
	c, err := n.committed(ctx)
	return number(c.Offset, c), err
}

// Create creates the file offset if the group hasn't committed anything yet.
func (n *committedNode) Create(ctx context.Context, name string, flags, _ uint32, out *fuse.EntryOut) (*gofs.Inode, gofs.FileHandle, uint32, syscall.Errno) {
	if name != nameOffset || !n.m.store.Writable() {
		return nil, nil, 0, n.denied()
	}
	f := n.offsetFile()
	f.set(content{modified: n.m.started}, &out.Attr)
	made := n.NewInode(ctx, f, n.fileID(kindCommittedOffset))
	f = made.Operations().(*commandNode) // another process may have created it at the same time
	return made, f.handle(ctx, flags), fuse.FOPEN_DIRECT_IO, 0
}

// commit commits the offset that was written.
func (n *committedNode) commit(ctx context.Context, text string) error {
	if err := n.m.awaitClosed(ctx, n.tp.Topic); err != nil {
		return err
	}
	offset, err := n.parse(ctx, text)
	if err != nil {
		return err
	}
	return n.m.store.CommitOffsets(ctx, n.group, map[naming.TopicPartition]int64{n.tp: offset})
}

// parse returns the offset for a number, "earliest" or "latest".
func (n *committedNode) parse(ctx context.Context, text string) (int64, error) {
	p, err := n.m.store.Partition(ctx, n.tp)
	if err != nil {
		return 0, err
	}
	switch strings.ToLower(text) {
	case "earliest":
		start, _, err := p.Bounds(ctx)
		return start, err
	case "latest":
		return stableEnd(ctx, p)
	}
	offset, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not an offset, earliest or latest: %w", text, syscall.EINVAL)
	}
	return offset, nil
}

// stableEnd returns the offset up to which a reader may commit.
func stableEnd(ctx context.Context, p source.Partition) (int64, error) {
	_, end, err := p.Bounds(ctx)
	if stored, ok := p.(source.StoredPartition); ok && err == nil { // the bounds of a cluster end there anyway
		return stored.StableEnd()
	}
	return end, err
}

// enterCommit looks up tree.CommitFile.
func (n *groupNode) enterCommit(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	f := newCommandNode(n.m, "commit", n.commitAll)
	f.maxLine = tree.MostCommitBytes
	empty := func(context.Context) (content, error) { return content{modified: n.m.started}, nil }
	return n.enterSmallFile(ctx, namedInode(syscall.S_IFREG, 0, kindCommittedOffset, n.group, tree.CommitFile), empty, f, out)
}

// commitAll commits the offsets in a line of tree.CommitFile.
func (n *groupNode) commitAll(ctx context.Context, line string) error {
	var byName map[string]int64
	if err := json.Unmarshal([]byte(line), &byName); err != nil {
		return fmt.Errorf("%w; use klogfs groups, which writes this file: %w", err, syscall.EINVAL)
	}
	offsets := make(map[naming.TopicPartition]int64, len(byName))
	for name, offset := range byName {
		tp, err := layout.ParseTopicPartition(name)
		if err != nil {
			return err
		}
		offsets[tp] = offset
	}
	if err := n.m.awaitClosed(ctx, kernel.AllTopics); err != nil {
		return err
	}
	return n.m.store.CommitOffsets(ctx, n.group, offsets)
}
