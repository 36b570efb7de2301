package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"

	"klogfs/internal/cli/complete"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// The functions in this file ignore errors: a store that can't be read has no candidates, and the
// command itself will say why.

// value returns the value of a flag, or "".
func (l completion) value(name string) string {
	if given := l.find(name); given != nil {
		return expandHome(given.value)
	}
	return ""
}

// expandHome expands ~/ at the start of a path. Shells leave it after --flag=.
func expandHome(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		return os.Getenv("HOME") + "/" + rest
	}
	return path
}

// source returns what the line names: a cluster, or else a mount point or log directories.
func (l completion) source() (address string, dirs []string) {
	name := cmp.Or(l.value("log-dirs"), l.value("mount"), withScheme(l.value("bootstrap-server")))
	if name == "" && len(l.arguments) > 0 {
		name = l.arguments[0]
	}
	if isCluster(name) {
		return name, nil
	}
	return "", splitList(name)
}

// partitions returns the partitions of the store that the line names. Log directories and mounts have
// a directory for each of them, so the store needn't be opened.
func (l completion) partitions() (all []logstore.TopicPartition) {
	address, dirs := l.source()
	for _, dir := range dirs {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			if tp, err := logstore.ParseTopicPartition(e.Name()); err == nil {
				all = append(all, tp)
			}
		}
	}
	l.withClient(address, func(client *cluster.Client) {
		metadata, _ := client.Metadata(l.ctx)
		for name, topic := range metadata.Topics {
			for i := range topic.Leaders {
				all = append(all, logstore.TopicPartition{Topic: name, Partition: int32(i)})
			}
		}
	})
	return all
}

// withClient calls ask if address is that of a cluster that answers.
func (l completion) withClient(address string, ask func(*cluster.Client)) {
	if address == "" {
		return
	}
	var config login.Config
	brokers, err := cluster.ParseAddress(address)
	if file := l.value("command-config"); file != "" && err == nil {
		config, err = login.ReadConfig(file)
	}
	if err != nil {
		return
	}
	if client, err := cluster.Dial(l.ctx, brokers, config); err == nil {
		defer client.Close()
		ask(client)
	}
}

func topicNames(l completion, _ string) (found []complete.Candidate) {
	for _, tp := range l.partitions() {
		found = append(found, complete.Candidate{Word: tp.Topic})
	}
	return found
}

// topicPartitions completes a topic, and after a colon its partitions, as in orders:0,2.
func topicPartitions(l completion, word string) []complete.Candidate {
	topic, numbers, ok := strings.Cut(word, ":")
	if !ok {
		return topicNames(l, word)
	}
	return prefixed(topic+":", list(func(completion, string) (found []complete.Candidate) {
		for _, tp := range l.partitions() {
			if tp.Topic == topic {
				found = append(found, complete.Candidate{Word: strconv.Itoa(int(tp.Partition))})
			}
		}
		return found
	})(l, numbers))
}

func groupNames(l completion, _ string) []complete.Candidate {
	var names []string
	switch address, dirs := l.source(); {
	case len(dirs) == 0:
		l.withClient(address, func(client *cluster.Client) { names, _ = client.Groups(l.ctx) })
	case isMount(dirs[0]):
		names, _ = mountedGroups{mountedTopics: mountedTopics{dirs[0]}}.groups()
	default:
		hasGroups := func(topic string) bool { return topic == layout.GroupsTopic }
		if store, err := logstore.Open(dirs, logstore.Options{Topics: hasGroups, ReadOnly: true, MustExist: true, ByHand: true}); err == nil {
			names, _ = store.Groups()
			_ = store.Close()
		}
	}
	return words("", names...)
}

// mounted returns the klogfs mounts whose path begins with word. They are relative to the working
// directory if word is. It doesn't look at the mounts themselves, which may hang.
func mounted(word string) (points []string) {
	mounts, _ := mountinfo.GetMounts(mountinfo.FSTypeFilter("fuse.klogfs"))
	dir, _ := filepath.Split(word)
	parent, _ := filepath.Abs(dir)
	for _, m := range mounts {
		point := m.Mountpoint
		if rest, ok := strings.CutPrefix(point, strings.TrimSuffix(parent, "/")+"/"); ok {
			point = dir + rest
		}
		if strings.HasPrefix(point, word) {
			points = append(points, point)
		}
	}
	return points
}

// mountPoints completes the path of a klogfs mount. Any directory can become one, or lead to one through a link.
func mountPoints(l completion, word string) []complete.Candidate {
	if points := mounted(word); len(points) > 0 && l.command.Name != "mount" {
		return words("", points...)
	}
	return complete.Dirs(word)
}

// partitionDirs completes the path of a partition in a mount.
func partitionDirs(_ completion, word string) []complete.Candidate {
	if points := mounted(word); len(points) > 0 {
		return words("/", points...)
	}
	found := complete.Dirs(word)
	if dir, _ := filepath.Split(word); !isMount(dir + ".") {
		return found
	}
	for i := range found {
		found[i].Word = strings.TrimSuffix(found[i].Word, "/")
	}
	return slices.DeleteFunc(found, func(c complete.Candidate) bool {
		_, err := logstore.ParseTopicPartition(filepath.Base(c.Word))
		return err != nil
	})
}
