package fs

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
)

// topicsNode is topics/, with a directory for each topic.
type topicsNode struct{ dirNode }

// Lookup finds a topic.
func (n *topicsNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	first, err := n.m.firstPartition(ctx, name)
	if err != nil {
		return nil, n.m.errno("look up topic", name, err)
	}
	return n.enterDir(ctx, &topicNode{dirNode{node: node{m: n.m}}, name, first}, idTopic(first.ID()), out), 0
}

// firstPartition returns the first partition of a topic. Its ID identifies the topic.
func (m *Mount) firstPartition(ctx context.Context, topic string) (source.Partition, error) {
	p, err := m.store.Partition(ctx, naming.TopicPartition{Topic: topic})
	if !errors.Is(err, logstore.ErrUnknownTopic) {
		return p, err
	}
	t, err := m.store.Topic(ctx, topic) // a broker may have only other partitions of the topic
	if err != nil {
		return nil, err
	}
	if len(t.Partitions) == 0 {
		missing := &source.MissingError{Topic: topic, Partitions: t.Missing}
		m.refused(path.Join(tree.TopicsDir, topic), fmt.Errorf("%w: %s", missing, source.MissingAdvice))
		return nil, logstore.ErrUnknownTopic
	}
	return m.store.Partition(ctx, naming.TopicPartition{Topic: topic, Partition: t.Partitions[0]})
}

func idTopic(id uint32) gofs.StableAttr { return inode(syscall.S_IFDIR, id, kindTopic, 0) }

// Readdir lists the topics.
func (n *topicsNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	var entries []fuse.DirEntry
	for _, p := range firstPartitions(n.m.store.Partitions(ctx)) {
		entries = append(entries, entry(p.TopicPartition().Topic, idTopic(p.ID())))
	}
	return listEntries(entries...)
}

// firstPartitions returns the first partition of each topic in a sorted list.
func firstPartitions(all []source.Partition) []source.Partition {
	return slices.CompactFunc(slices.Clone(all), func(a, b source.Partition) bool { return a.TopicPartition().Topic == b.TopicPartition().Topic })
}

// Mkdir creates a topic with num.partitions partitions.
func (n *topicsNode) Mkdir(ctx context.Context, name string, _ uint32, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if err := n.m.store.CreateTopic(ctx, name, 0, nil); err != nil {
		return nil, n.m.errno("mkdir", n.pathOf(name), err)
	}
	return n.Lookup(ctx, name, out)
}

// Rmdir deletes a topic, if the mount allows it.
func (n *topicsNode) Rmdir(ctx context.Context, name string) syscall.Errno {
	if _, err := n.m.store.Topic(ctx, name); err != nil {
		return n.m.errno("rmdir", name, err)
	}
	if errno := n.checkRemoval(name, "a topic"); errno != 0 {
		return errno
	}
	return n.m.errno("rmdir", name, n.m.store.DeleteTopic(ctx, name))
}

// topicNode is the directory of a topic: its configuration, its files, and links to its partitions.
type topicNode struct {
	dirNode
	topic string
	first source.Partition
}

// fileID returns the identity of a file in the directory.
func (n *topicNode) fileID(k kind) gofs.StableAttr { return inode(syscall.S_IFREG, n.first.ID(), k, 0) }

// topicWriters are the files that produce to a topic. like is the kind of the partition file that
// takes the same input.
var topicWriters = []struct {
	name       string
	kind, like kind
}{
	{"write", kindTopicWrite, kindWrite},
	{"write.tsv", kindTopicWriteTSV, kindWriteTSV},
	{"write.jsonl", kindTopicWriteJSONL, kindWriteJSONL},
	{"write.decoded.jsonl", kindTopicWriteDecoded, kindWriteDecoded},
	{"write.blob", kindTopicWriteBlob, kindWriteBlob},
}

// Deleted reports whether the topic was deleted. There may be a new one with the same name.
func (n *topicNode) Deleted() bool { return n.first.Deleted() }

// Lookup finds an entry.
func (n *topicNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	switch name {
	case tree.ConfigFile:
		return n.enterConfig(ctx, out)
	case tree.StatusFile:
		return n.enterFile(ctx, n.fileID(kindTopicStatus), n.status, out)
	case nameKeys:
		return n.enterKeys(ctx, out)
	case tree.EndsFile:
		return n.enterEnds(ctx, out)
	}
	for _, w := range topicWriters {
		if w.name == name {
			return n.enterWriter(ctx, name, w.kind, w.like, out)
		}
	}
	number, ok := parseOffset(name)
	if !ok {
		return n.enterReader(ctx, name, out)
	}
	p, errno := n.m.partition(ctx, n.topic+"-"+strconv.FormatInt(number, 10))
	if errno != 0 {
		return nil, errno
	}
	return n.enterLink(ctx, idTopicPartition(p), fixedTarget("../../"+p.Name()), out)
}

// enterWriter looks up a file that produces to the topic. It waits until all partitions are
// recovered.
func (n *topicNode) enterWriter(ctx context.Context, name string, k, like kind, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	t, err := n.m.store.TopicLog(ctx, n.topic)
	if err != nil {
		return nil, n.m.errno("look up topic", n.topic, err)
	}
	for _, p := range t.Partitions() {
		if errno := n.m.await(ctx, p); errno != 0 {
			return nil, errno
		}
	}
	return n.node.enterWriter(ctx, name, t, n.m.newWriter(like, t, n.first, schema.ID{}), n.fileID(k), out), 0
}

func idTopicPartition(p source.Partition) gofs.StableAttr {
	return inode(syscall.S_IFLNK, p.ID(), kindTopicPartition, 0)
}

// Readdir lists the directory.
func (n *topicNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	t, err := n.m.store.Topic(ctx, n.topic)
	if err != nil {
		return nil, n.m.errno("list topic", n.topic, err)
	}
	entries := []fuse.DirEntry{entry(tree.ConfigFile, n.fileID(kindTopicConfig)), entry(tree.StatusFile, n.fileID(kindTopicStatus))}
	if n.m.store.Writable() {
		for _, w := range topicWriters {
			entries = append(entries, entry(w.name, n.fileID(w.kind)))
		}
	}
	log, err := n.keyedTopic(ctx)
	if err != nil {
		return nil, n.m.errno("list topic", n.topic, err)
	}
	isCompacted, _ := log.Compacted()
	entries = append(entries, n.readerEntries(isCompacted)...)
	if isCompacted && !n.m.info.Slow() { // du and find would download a cluster's topic
		entries = append(entries, entry(nameKeys, n.idKeys()))
	}
	for _, number := range t.Partitions {
		p, err := n.m.store.Partition(ctx, naming.TopicPartition{Topic: n.topic, Partition: number})
		if err == nil { // else it was deleted just now
			entries = append(entries, entry(strconv.Itoa(int(number)), idTopicPartition(p)))
		}
	}
	return listEntries(entries...)
}

// status returns status.json of the topic.
func (n *topicNode) status(ctx context.Context) (content, error) {
	return n.m.topicStatus(ctx, n.topic)
}
