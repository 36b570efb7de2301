package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/urfave/cli/v2"

	"klogfs/fs"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
)

// groupStore manages the consumer groups of a store: one opened by this process
// (openGroups) or a mounted one (mountedGroups).
type groupStore interface {
	groups() ([]string, error)
	// committed returns the offsets that a group has committed, or ErrUnknownGroup.
	committed(group string) (map[logstore.TopicPartition]int64, error)
	// members returns which consumer of a group reads each partition. It returns errMembersUnknown if there may be some.
	members(group string) (map[logstore.TopicPartition]cluster.Member, error)
	// partitions returns the partitions of a topic, or ErrUnknownTopic.
	partitions(topic string) ([]int32, error)
	// ends returns the log start offset and the log end offset.
	ends(tp logstore.TopicPartition) (start, end int64, err error)
	// at returns the offset of the first record at or after a time, or ErrNoRecord.
	at(tp logstore.TopicPartition, ms int64) (int64, error)
	commit(group string, offsets map[logstore.TopicPartition]int64) error
	// forget deletes the offsets committed for the partitions. If there are none, it deletes
	// the whole group.
	forget(group string, partitions []logstore.TopicPartition) error
}

func withGroups(c *cli.Context, writes bool, action func(groupStore) error) error {
	from, err := parseSource(c)
	if err != nil {
		return err
	}
	if from.mount != "" {
		mount := mountedTopics{from.mount}
		return action(mountedGroups{mount, sync.OnceValue(mount.isCluster)})
	}
	return from.open(c, logstore.Options{ReadOnly: !writes, MustExist: true}, func(s fs.Store) error { return action(openGroups{c.Context, s}) })
}

// openGroups manages the groups of a store or a cluster that this process has opened.
type openGroups struct {
	ctx   context.Context
	store fs.Store
}

func (s openGroups) groups() ([]string, error) { return s.store.Groups(s.ctx) }

func (s openGroups) committed(group string) (map[logstore.TopicPartition]int64, error) {
	all, err := s.store.Group(s.ctx, group)
	if errors.Is(err, groups.ErrNotConsumerGroup) {
		return nil, errors.New(err.Error()) // without ErrUnknownGroup, which callers take for a new consumer group
	}
	offsets := make(map[logstore.TopicPartition]int64, len(all))
	for tp, c := range all {
		offsets[tp] = c.Offset
	}
	return offsets, err
}

// memberLister is a store that knows running consumers: a cluster.
type memberLister interface {
	Members(ctx context.Context, group string) (map[logstore.TopicPartition]cluster.Member, error)
}

func (s openGroups) members(group string) (map[logstore.TopicPartition]cluster.Member, error) {
	if store, ok := s.store.(memberLister); ok {
		return store.Members(s.ctx, group)
	}
	return nil, nil
}

func (s openGroups) partitions(topic string) ([]int32, error) {
	t, err := s.store.Topic(s.ctx, topic)
	return t.Partitions, err
}

func (s openGroups) ends(tp logstore.TopicPartition) (start, end int64, err error) {
	p, err := s.store.Partition(s.ctx, tp)
	if err != nil {
		return 0, 0, err
	}
	start, end, err = p.Bounds(s.ctx)
	return start, end, cmp.Or(err, p.Offline())
}

func (s openGroups) at(tp logstore.TopicPartition, ms int64) (int64, error) {
	p, err := s.store.Partition(s.ctx, tp)
	if err != nil {
		return 0, err
	}
	return p.OffsetForTime(s.ctx, ms)
}

func (s openGroups) commit(group string, offsets map[logstore.TopicPartition]int64) error {
	return s.store.CommitOffsets(s.ctx, group, offsets)
}

func (s openGroups) forget(group string, partitions []logstore.TopicPartition) error {
	return s.store.DeleteOffsets(s.ctx, group, partitions...)
}

// mountedGroups manages the groups of a mounted store through the files of the mount.
type mountedGroups struct {
	mountedTopics
	cluster func() bool // like isCluster, but asks only once
}

// path returns the path of a group's directory, or of a file in it.
func (s mountedGroups) path(group string, elem ...string) (string, error) {
	name, ok := fs.GroupName(group)
	if !ok {
		return "", fmt.Errorf("group name %q is too long for a file name: use --log-dirs instead of --mount: %w", group, logstore.ErrInvalidGroup)
	}
	return filepath.Join(append([]string{s.mount, "groups", name}, elem...)...), nil
}

func (s mountedGroups) groups() ([]string, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(filepath.Join(s.mount, "groups"))
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if group, ok := fs.ParseGroupName(e.Name()); ok {
			names = append(names, group)
		}
	}
	return names, nil
}

func (s mountedGroups) committed(group string) (map[logstore.TopicPartition]int64, error) {
	dir, err := s.path(group)
	if err := errors.Join(err, s.check()); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, syscall.ENOTSUP) {
		return nil, fmt.Errorf("%q: %w: for a share group, use kafka-share-groups.sh", group, groups.ErrNotConsumerGroup)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	offsets := map[logstore.TopicPartition]int64{}
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(dir, e.Name(), "offset"))
		if errors.Is(err, os.ErrNotExist) {
			continue // deleted after it was listed
		}
		tp, err2 := logstore.ParseTopicPartition(e.Name())
		offset, err3 := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		if err := errors.Join(err, err2, err3); err != nil {
			return nil, err
		}
		offsets[tp] = offset
	}
	if len(offsets) == 0 {
		return nil, fmt.Errorf("%q: %w", group, logstore.ErrUnknownGroup)
	}
	return offsets, nil
}

// errMembersUnknown is returned for the members of a group in a mounted cluster.
var errMembersUnknown = errors.New("a mount doesn't show a group's members: give kafka://HOST:PORT to see them")

func (s mountedGroups) members(string) (map[logstore.TopicPartition]cluster.Member, error) {
	if s.cluster() {
		return nil, errMembersUnknown
	}
	return nil, nil
}

func (s mountedGroups) partitions(topic string) ([]int32, error) {
	if err := errors.Join(logstore.ValidateTopic(topic), s.check()); err != nil {
		return nil, err
	}
	var t logstore.Topic
	err := s.status(&t, "topics", topic)
	return t.Partitions, err
}

func (s mountedGroups) status(v any, dir ...string) error {
	return storeError(readJSON(filepath.Join(append(append([]string{s.mount}, dir...), "status.json")...), v))
}

func (s mountedGroups) ends(tp logstore.TopicPartition) (start, end int64, err error) {
	var st partition.Status
	err = s.status(&st, tp.String())
	if err == nil && st.Offline != "" {
		err = fmt.Errorf("%s is offline: %s", tp, st.Offline)
	}
	return st.LogStartOffset, st.LogEndOffset, err
}

func (s mountedGroups) at(tp logstore.TopicPartition, ms int64) (int64, error) {
	link, err := os.Readlink(filepath.Join(s.mount, tp.String(), "time", timestamp.Format(ms)))
	if errors.Is(err, os.ErrNotExist) {
		return 0, logstore.ErrNoRecord
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(filepath.Base(link), 10, 64)
}

func (s mountedGroups) commit(group string, offsets map[logstore.TopicPartition]int64) error {
	for _, tp := range sortedPartitions(offsets) {
		name, err := s.path(group, tp.String(), "offset")
		if err != nil {
			return err
		}
		if err := os.WriteFile(name, fmt.Appendf(nil, "%d\n", offsets[tp]), 0o644); err != nil {
			return storeError(err)
		}
	}
	return nil
}

func (s mountedGroups) forget(group string, partitions []logstore.TopicPartition) error {
	if len(partitions) == 0 {
		dir, err := s.path(group)
		if err != nil {
			return err
		}
		return storeError(os.Remove(dir))
	}
	for _, tp := range partitions {
		name, err := s.path(group, tp.String(), "offset")
		if err != nil {
			return err
		}
		if err := os.Remove(name); err != nil {
			return storeError(err)
		}
	}
	return nil
}
