package mounted

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/logdir"
)

// IsMount reports whether dir is the root of a klogfs mount, or a partition or a topic there.
func IsMount(dir string) bool {
	if !IsFUSE(dir) {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, tree.StatusFile))
	return err == nil && !logdir.IsLogDir(dir) // a mirror has such a file, too
}

// IsFUSE reports whether dir is in any FUSE mount.
func IsFUSE(dir string) bool {
	var info unix.Statfs_t
	return unix.Statfs(dir, &info) == nil && info.Type == unix.FUSE_SUPER_MAGIC
}

// MayBeMount is like IsMount, but also true for a mount whose process has ended, or that this user can't access.
func MayBeMount(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, tree.StatusFile))
	return hasEnded(err) || errors.Is(err, os.ErrPermission) && IsFUSE(dir) || IsMount(dir)
}

// Root returns the mount point above the directory of a partition or a topic, and that topic. For other directories it
// returns neither.
func Root(dir string) (point, topic string) {
	dir, err := filepath.Abs(dir)
	point, topic = filepath.Dir(dir), filepath.Base(dir)
	if filepath.Base(point) == tree.TopicsDir {
		point = filepath.Dir(point)
	} else if tp, err := logstore.ParseTopicPartition(topic); err == nil {
		topic = tp.Topic
	}
	if err != nil || !IsMount(point) {
		return "", ""
	}
	return point, topic
}
