package fs

import (
	"context"
	"errors"
	"math"
	"path"
	"strings"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/search/topictext"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// newTopicTexts returns nil if the store can't show whole topics.
func (m *Mount) newTopicTexts() *topictext.Texts {
	if m.can.WholeTopics == nil {
		return nil
	}
	mostJump := m.measuring.limits.open
	if m.opts.ExactSizes {
		mostJump = math.MaxInt64
	}
	return topictext.New(topictext.Options{
		Source: m.can.WholeTopics, Info: m.info, MostJump: mostJump, Grace: m.opts.Grace, AwaitWriters: m.awaitReleases, Log: m.log,
		WarnOfLatest: func(topic string, warning error) {
			m.warn(path.Join(tree.TopicsDir, topic, nameLatest), 0, "as klogfs cat would say", strings.ReplaceAll(warning.Error(), "\n", "; "))
		},
	})
}

// wholeTopic is a topic as the subject of a view or a follow file. Its first partition identifies it.
type wholeTopic struct {
	source.Partition
	m *Mount
}

// Name returns the path of its directory.
func (t wholeTopic) Name() string { return path.Join(tree.TopicsDir, t.TopicPartition().Topic) }

// Refresh does nothing, because a text looks at the logs itself.
func (wholeTopic) Refresh() error { return nil }

// Sync makes the records of all partitions durable.
func (t wholeTopic) Sync() error {
	log, err := t.m.store.TopicLog(context.Background(), t.TopicPartition().Topic)
	if err != nil {
		return err
	}
	return log.Sync()
}

// Follow returns a reader of the new records of all partitions.
func (t wholeTopic) Follow(ctx context.Context, f format.Format) (source.Follower, error) {
	return t.m.topicTexts.Follow(ctx, t.Partition, f)
}

// id returns the identity of an entry that the first partition has, too.
func (t wholeTopic) id(mode uint32, k kind) gofs.StableAttr { return inode(mode, t.ID(), k, 1) }

// enterReader looks up a file that reads the whole topic, or the directory time.
func (n *topicNode) enterReader(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if n.m.topicTexts == nil {
		return nil, syscall.ENOENT
	}
	topic := wholeTopic{n.first, n.m}
	if f, ok := followFormats[name]; ok {
		return n.enterFollow(ctx, topic, f.format, topic.id(syscall.S_IFREG, f.kind), out), 0
	}
	for f := range format.Count {
		if name == nameLatest+f.Suffix() {
			return n.enterView(ctx, newLatestView(topic, f), out)
		}
	}
	for _, e := range partitionEntries {
		f, isView := viewFormats[e.kind]
		switch {
		case e.name != name:
		case isView:
			return n.enterView(ctx, newTopicView(topic, e.kind, name, f, view.Everything()), out)
		case e.kind == kindTimes:
			dir := &topicTimesNode{timesNode{dirNode{node: node{m: n.m}}, n.first}}
			return n.enterDir(ctx, dir, topic.id(syscall.S_IFDIR, kindTimes), out), 0
		}
	}
	return nil, syscall.ENOENT
}

// newLatestView returns a view of each key's newest record.
func newLatestView(t wholeTopic, f format.Format) *topicViewNode {
	v := newTopicView(t, kindRange, nameLatest+f.Suffix(), f, view.Everything())
	v.isLatest = true
	return v
}

// readerEntries returns the entries of the views and of the directory time.
func (n *topicNode) readerEntries(isCompacted bool) (entries []fuse.DirEntry) {
	if n.m.topicTexts == nil {
		return nil
	}
	topic := wholeTopic{n.first, n.m}
	for _, e := range partitionEntries {
		if _, isView := viewFormats[e.kind]; isView {
			entries = append(entries, entry(e.name, n.m.viewNumber(n.first, e.kind, topic.Name()+"/"+e.name).id(0)))
		} else if e.kind == kindTimes {
			entries = append(entries, entry(e.name, topic.id(syscall.S_IFDIR, kindTimes)))
		}
	}
	if isCompacted {
		v := newLatestView(topic, format.Rows)
		entries = append(entries, entry(path.Base(v.name), v.number.id(0)))
	}
	return entries
}

// topicTimesNode is time/ of a topic. It has only ranges, because each partition has its own offset for a time.
type topicTimesNode struct{ timesNode }

// Lookup finds a range.
func (n *topicTimesNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if !strings.Contains(name, rangeSign) {
		if _, isTime := n.parse(name, name, time.Now()); isTime {
			n.m.refused(n.pathOf(name), errors.New("a topic has only ranges of time; append .. for all records from that time on"))
		}
		return nil, syscall.ENOENT
	}
	f, only, errno := n.parseRange(name)
	if errno != 0 {
		return nil, errno
	}
	return n.enterTimeRange(ctx, newTopicView(wholeTopic{n.p, n.m}, kindRange, "time/"+name, f, only), out)
}
