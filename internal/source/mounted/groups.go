package mounted

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

const offsetFile = "offset"

// groupDir returns the path of a group's directory within the mount.
func groupDir(group string) (string, error) {
	name, ok := tree.Escape(group)
	if !ok {
		return "", fmt.Errorf("group name %q is too long for a file name: give the log directories or the cluster instead of the mount: %w", group, groups.ErrInvalidGroup)
	}
	return filepath.Join(tree.GroupsDir, name), nil
}

// Groups implements source.GroupAdmin.
func (m *Mount) Groups(context.Context) (all []string, _ error) {
	names, err := readNames(m.path(tree.GroupsDir))
	for _, name := range names {
		if group, ok := tree.Unescape(name); ok {
			all = append(all, group)
		}
	}
	slices.Sort(all)
	return all, err
}

// Group implements source.GroupAdmin.
func (m *Mount) Group(_ context.Context, group string) (map[naming.TopicPartition]groups.Committed, error) {
	dir, err := groupDir(group)
	if err != nil {
		return nil, err
	}
	var offsets map[string]int64
	err = tree.ReadJSON(m.path(dir, tree.OffsetsFile), &offsets)
	if errors.Is(err, syscall.ENOTSUP) {
		return nil, fmt.Errorf("%q: %w: %w: for a share group, use kafka-share-groups.sh", group, groups.ErrUnknownGroup, groups.ErrNotConsumerGroup)
	}
	if errors.Is(err, syscall.EIO) {
		return nil, m.withReason(err, group)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	all := map[naming.TopicPartition]groups.Committed{}
	for name, offset := range offsets {
		tp, err := layout.ParseTopicPartition(name)
		if err != nil {
			return nil, err
		}
		all[tp] = groups.Committed{Offset: offset, LeaderEpoch: -1}
	}
	if len(all) == 0 {
		if err := m.checkVersion(); err != nil {
			return nil, err
		}
		if _, err := os.Stat(m.path(tree.GroupsDir)); err != nil { // that must not look as if the group was deleted
			return nil, fmt.Errorf("%s is no longer mounted: %w", m.name, err)
		}
		return nil, fmt.Errorf("%q: %w", group, groups.ErrUnknownGroup)
	}
	return all, nil
}

// Members implements source.GroupAdmin.
func (m *Mount) Members(context.Context, string) (map[naming.TopicPartition]source.Member, error) {
	if m.isCluster() || m.status.Listen != nil {
		return nil, source.ErrMembersUnknown
	}
	return nil, nil
}

// GroupExpires reports whether the mount's cluster will delete the offsets of a group, whatever is committed.
func (m *Mount) GroupExpires(_ context.Context, group string) (expires bool, _ error) {
	dir, err := groupDir(group)
	if err != nil || !m.isCluster() {
		return false, err
	}
	if _, err := os.Stat(m.path(dir)); errors.Is(err, os.ErrNotExist) {
		return false, nil // the first commit says why the mount can't have this group
	}
	err = tree.ReadJSON(m.path(dir, tree.ExpiresFile), &expires)
	return expires, err
}

// CommitOffsets implements source.GroupAdmin.
func (m *Mount) CommitOffsets(_ context.Context, group string, offsets map[naming.TopicPartition]int64) error {
	dir, err := groupDir(group)
	if err != nil {
		return err
	}
	const atOnce = tree.MostCommitBytes / 300 // a name has at most 260 bytes
	for some := range slices.Chunk(source.SortedPartitions(offsets), atOnce) {
		err := m.commitTogether(group, dir, some, offsets)
		if errors.Is(err, logstore.ErrUnknownTopic) {
			return m.explainMissing(err, dir, some)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *Mount) commitTogether(group, dir string, some []naming.TopicPartition, offsets map[naming.TopicPartition]int64) error {
	byName := make(map[string]int64, len(some))
	for _, tp := range some {
		if err := layout.ValidateTopic(tp.Topic); err != nil {
			return err
		}
		byName[tp.String()] = offsets[tp]
	}
	line, err := json.Marshal(byName)
	if err != nil {
		return err
	}
	own := meanings{syscall.EINVAL: partition.ErrOffsetOutOfRange}
	return m.writeWithReason(strconv.Quote(group), string(line)+"\n", 0, filepath.Join(dir, tree.CommitFile), own)
}

// explainMissing names what a commit has missed: the directory of the group, or a partition. Both have the same errno.
func (m *Mount) explainMissing(cause error, dir string, some []naming.TopicPartition) error {
	if _, err := os.Stat(m.path(dir)); errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%s has no directory %s, and can't create it: use another group, or give the mount's source: %w",
			m.name, dir, groups.ErrInvalidGroup)
	}
	for _, tp := range some {
		if _, err := os.Stat(m.path(tp.String())); err != nil {
			return translate(err, tp.String(), nil)
		}
	}
	return fmt.Errorf("commit the offsets of %w", cause)
}

// DeleteOffsets implements source.GroupAdmin.
func (m *Mount) DeleteOffsets(ctx context.Context, group string, partitions ...naming.TopicPartition) error {
	committed, err := m.Group(ctx, group) // a mount has a directory for any group
	if err != nil {
		return err
	}
	for _, tp := range partitions {
		if _, ok := committed[tp]; !ok {
			return fmt.Errorf("%s of %q: %w", tp, group, groups.ErrUnknownGroup)
		}
	}
	dir, err := groupDir(group)
	if err == nil && len(partitions) == 0 {
		err = m.change(os.Remove, dir)
	}
	for i := 0; i < len(partitions) && err == nil; i++ {
		err = m.change(os.Remove, dir, partitions[i].String(), offsetFile)
	}
	return m.translateDeletion(err, strconv.Quote(group), meanings{syscall.ENOENT: groups.ErrUnknownGroup})
}
