package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

func checkGroupFlag(c *cli.Context) error {
	if !c.IsSet("group") {
		return nil
	}
	if c.String("group") == "" {
		return usage("--group needs the name of a consumer group")
	}
	return refuseFlags(c, "can't be combined with --group, which starts at the group's offsets: give only one start", "offset", "from-beginning")
}

// topicsToOpen tells which topics of log directories cat needs. Those of a group are unknown until its commits are read.
func topicsToOpen(c *cli.Context, selected source.Topics) func(name string) bool {
	schemasTopic := c.String("schemas-topic")
	hasGroup := c.IsSet("group")
	return func(name string) bool {
		return len(selected) == 0 || selected.Has(name) || name == schemasTopic || hasGroup && name == naming.GroupsTopic
	}
}

// startAtGroup reads the offsets for --group. Without topics, it selects those of the group.
func startAtGroup(c *cli.Context, s source.Source, opts *search.Options) error {
	if !c.IsSet("group") {
		return nil
	}
	name := c.String("group")
	offsets, err := source.CommittedOffsets(c.Context, s, name)
	switch isNew := errors.Is(err, groups.ErrUnknownGroup); {
	case isNew && !commits(c):
		return unknownGroup(c, s, name)
	case isNew && len(opts.Topics) == 0:
		return usage("TOPIC is missing: group %q is new, so it has no topics yet", name)
	case !isNew && err != nil:
		return fmt.Errorf("--group: %w", err)
	}
	opts.Group = &search.Group{Name: name, Offsets: offsets, ChoosesTopics: len(opts.Topics) == 0, IsOfBroker: isBrokerDisk(s)}
	if opts.Group.ChoosesTopics {
		opts.Topics = opts.Group.Topics()
	}
	return nil
}

func unknownGroup(c *cli.Context, s source.Source, name string) error {
	if isBrokerDisk(s) {
		note(c, "a broker's disk has a group only if it has the group's partition of %s: try the other brokers' disks", naming.GroupsTopic)
	}
	return fmt.Errorf("group %q is unknown, or has committed no offsets%s", name, suggestGroup(c, s, name))
}

// isBrokerDisk reports whether a source has log directories that are neither a store nor a mirror.
func isBrokerDisk(s source.Source) bool {
	dirs := s.Info().LogDirs
	if len(dirs) == 0 || isMountOfBucket(s) || s.Info().IsSelection {
		return false
	}
	_, err := diskOf(s).Stat(filepath.Join(dirs[0], layout.MarkerFile))
	return errors.Is(err, os.ErrNotExist)
}
