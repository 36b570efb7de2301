package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/bucket"
	"klogfs/internal/cli/complete"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// The functions in this file ignore errors: a store that can't be read has no candidates, and the
// command itself will say why.

// value returns the value of a flag, or "".
func (l completion) value(name string) string { return expandHome(l.givenValue(name)) }

// values returns all values of a flag.
func (l completion) values(name string) (all []string) {
	for _, given := range l.flags {
		if given.flag != nil && longName(given.flag) == name {
			all = append(all, expandHome(given.value))
		}
	}
	return all
}

// expandHome expands ~/ at the start of a path. Shells leave it after --flag=.
func expandHome(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		return os.Getenv("HOME") + "/" + rest
	}
	return path
}

// ask returns what a function finds in the source that the line names. Of log directories, it opens only some topics.
func (l completion) ask(topics func(string) bool, find func(source.Source) []string) []complete.Candidate {
	all := flaggedSources(l.value)
	if len(all) == 0 && len(l.arguments) > 0 {
		if from, err := open.Parse(l.arguments[0]); err == nil {
			all = append(all, from)
		}
	}
	opts := source.Options{Timeout: timelimit.Of(completionTime)}
	opts.Options = logstore.Options{Topics: topics, ReadOnly: true, MustExist: true, ByHand: true, Background: true}
	if len(all) == 0 {
		return nil
	}
	if all[0].Cluster != "" {
		client, err := newClusterClient(all[0].Cluster, l.values)
		if err != nil || client.logIn(nil) != nil {
			return nil
		}
		all[0].Cluster, opts.Login = client.address(), client.login
	}
	if all[0].Bucket != "" {
		d, err := l.openBucket(all[0].Bucket)
		if err != nil {
			return nil
		}
		defer d.Close() //nolint:errcheck // it was only read
		opts.Disk = d
	}
	s, err := open.Source(l.ctx, all[0], opts)
	if err != nil {
		return nil
	}
	defer closeSoon(s)
	return words("", find(s)...)
}

// openBucket opens the newest state of a backup, with the key that the line names.
func (l completion) openBucket(address string) (*bucket.Disk, error) {
	codec, err := readCodec(cmp.Or(l.value("key-file"), os.Getenv(keyFileVariable)), nil)
	if err != nil {
		return nil, err
	}
	return bucket.Open(l.ctx, address, bucket.Options{Codec: codec})
}

func topicNames(l completion, _ string) []complete.Candidate {
	return l.ask(func(string) bool { return false }, func(s source.Source) []string {
		names, _ := s.TopicNames(l.ctx)
		return names
	})
}

// topicPartitions completes a topic, and after a colon its partitions, as in orders:0,2.
func topicPartitions(l completion, word string) []complete.Candidate {
	topic, numbers, ok := strings.Cut(word, ":")
	if !ok {
		return topicNames(l, word)
	}
	return prefixed(topic+":", list(func(completion, string) []complete.Candidate {
		return l.ask(func(name string) bool { return name == topic }, func(s source.Source) (numbers []string) {
			t, _ := s.Topic(l.ctx, topic)
			for _, n := range t.Partitions {
				numbers = append(numbers, strconv.Itoa(int(n)))
			}
			return numbers
		})
	})(l, numbers))
}

// partitionNumbers completes the partitions of the topics that follow the source or --topic.
func partitionNumbers(l completion, _ string) []complete.Candidate {
	topics := source.Topics(l.arguments)
	if len(topics) > 0 && len(flaggedSources(l.value)) == 0 {
		topics = topics[1:]
	}
	topics = slices.DeleteFunc(slices.Concat(topics, l.values("topic")), func(name string) bool { return name == "" })
	return l.ask(topics.Has, func(s source.Source) (numbers []string) {
		names, _ := s.TopicNames(l.ctx)
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return !topics.Has(name) }) {
			t, _ := s.Topic(l.ctx, name)
			for _, n := range t.Partitions {
				numbers = append(numbers, strconv.Itoa(int(n)))
			}
		}
		slices.Sort(numbers)
		return slices.Compact(numbers)
	})
}

func groupNames(l completion, _ string) []complete.Candidate {
	return l.ask(func(topic string) bool { return topic == naming.GroupsTopic }, func(s source.Source) []string {
		names, _ := s.Groups(l.ctx)
		return names
	})
}

// mountsWith returns the klogfs mounts whose path begins with word. They are relative to the working
// directory if word is. It doesn't look at the mounts themselves, which may hang.
func mountsWith(word string) (points []string) {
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
	if points := mountsWith(word); len(points) > 0 && l.command.Name != "mount" {
		return words("", points...)
	}
	return complete.Dirs(word)
}

// partitionDirs completes the path of a partition in a mount.
func partitionDirs(_ completion, word string) []complete.Candidate {
	if points := mountsWith(word); len(points) > 0 {
		return words("/", points...)
	}
	found := complete.Dirs(word)
	if dir, _ := filepath.Split(word); !mounted.IsMount(dir + ".") {
		return found
	}
	for i := range found {
		found[i].Word = strings.TrimSuffix(found[i].Word, "/")
	}
	return slices.DeleteFunc(found, func(c complete.Candidate) bool {
		_, err := layout.ParseTopicPartition(filepath.Base(c.Word))
		return err != nil
	})
}
