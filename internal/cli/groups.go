package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/txn"
)

func groupsCommand() *cli.Command {
	return &cli.Command{
		Name:      "groups",
		Usage:     "list, describe, reset and delete consumer groups",
		ArgsUsage: "[SOURCE] [GROUP]",
		Description: `  klogfs groups describe kafka://broker:9092 billing --long
  klogfs groups list kafka://broker:9092 --state
  klogfs groups data --reset-offsets --group billing --topic orders --since 1h --execute

Shows and changes the offsets of consumer groups, with the flags of kafka-consumer-groups.sh. Choose one action, as list or --list. A reset
changes nothing without --execute. Only a cluster shows members and states. A mount deletes only if it has --allow-delete.
SOURCE is kafka://HOST:PORT, a mount point, log directories or a bucket.`,
		OnUsageError: usageError,
		Action:       groupsAction,
		Flags:        slices.Concat(groupsFlags(), resetFlags(), sourceFlags(), bucketFlags(), []cli.Flag{acceptLossFlag()}),
	}
}

func groupsFlags() []cli.Flag {
	states := &optionalList{known: []string{
		"Stable", "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady", "Dead",
	}}
	types := &optionalList{known: []string{cluster.ClassicType, cluster.ConsumerType, cluster.StreamsType}}
	return slices.Concat(
		group("Actions",
			boolFlag("list", "print the names of all groups"),
			boolFlag("describe", "print the offsets and the lag of groups"),
			boolFlag("reset-offsets", "choose new offsets for groups"),
			boolFlag("delete", "delete groups with all their offsets"),
			boolFlag("delete-offsets", "delete the offsets of a group for --topic"),
		),
		group("Select",
			&cli.StringSliceFlag{Name: "group", Usage: "act on the consumer group `GROUP`; may be repeated"},
			boolFlag("all-groups", "select all groups"),
			&cli.StringSliceFlag{Name: "topic", Usage: "`TOPIC[:PARTITIONS]`: act on these partitions, as in orders:0,2; may be repeated"},
			boolFlag("all-topics", "select all partitions for which the group has offsets"),
		),
		group("Output",
			boolFlag("offsets", "describe offsets and lag; this is the default"),
			boolFlag("members", "describe the members"),
			&cli.GenericFlag{Name: "state", Value: states, Usage: "`NAMES`: print states; --state Stable lists only stable groups"},
			&cli.GenericFlag{Name: "type", Value: types, Usage: "`NAMES`: list protocols; --type Classic lists only such groups"},
			boolFlag("long", "also describe the age of each partition's oldest unread record"),
			boolFlag("verbose", "also describe epochs and assignments"),
			jsonFlag("row"),
		),
	)
}

// A groupAction is what one flag of the command does.
type groupAction struct {
	flag string
	run  func(*cli.Context, source.Source) error
	// uses has the other flags of groupsFlags and resetFlags that have an effect.
	uses []string
}

var groupActions = []groupAction{
	{"list", groupsList, []string{"all-groups", "state", "type", "json"}},
	{"describe", groupsDescribe, []string{"group", "all-groups", "topic", "all-topics", "offsets", "members", "state", "long", "verbose", "json"}},
	{"reset-offsets", groupsReset, slices.Concat(resetRules, []string{
		"group", "all-groups", "topic", "all-topics", "dry-run", "execute", "export", "json",
	})},
	{"delete", groupsDelete, []string{"group", "all-groups", "all-topics", "execute"}},
	{"delete-offsets", groupsDeleteOffsets, []string{"group", "topic", "execute"}},
}

func groupsAction(c *cli.Context) error {
	chosen := slices.DeleteFunc(slices.Clone(groupActions), func(a groupAction) bool { return !c.Bool(a.flag) })
	switch {
	case len(chosen) > 1:
		return usage("give only one of --list, --describe, --reset-offsets, --delete and --delete-offsets")
	case len(chosen) == 0:
		return usage("give one of --list, --describe, --reset-offsets, --delete and --delete-offsets, or begin with its name, as in groups list SOURCE")
	case !c.Bool("list") && !c.Bool("all-groups") && len(givenGroups(c)) == 0:
		return usage("give --group or --all-groups, or one group after SOURCE")
	}
	action := chosen[0]
	if err := action.checkFlags(c); err != nil {
		return err
	}
	from, err := parseOnlySource(c)
	if err != nil {
		return err
	}
	writes := c.Bool("execute") || c.Bool("delete") || c.Bool("delete-offsets")
	opts := source.Options{Options: logstore.Options{ReadOnly: !writes, MustExist: true}}
	opts.StopsAtOpen = true // as the group's consumers do
	if !c.Bool("long") {    // it reads no records, and the ends are those of Kafka's tool
		opts.Isolation = txn.ReadUncommitted
	}
	return withSource(c, from, opts, func(s source.Source) error { return inOneLine(action.run(c, s)) })
}

// checkFlags warns of flags that have no effect. It refuses those with which a user expects less to be changed.
func (a groupAction) checkFlags(c *cli.Context) error {
	deletes := a.flag == "delete" || a.flag == "delete-offsets"
	switch {
	case deletes && c.Bool("dry-run"):
		return usage("--%s has no --dry-run: use --describe to see what it would delete", a.flag)
	case a.flag == "delete" && c.IsSet("topic"):
		return usage("--delete deletes whole groups: use --delete-offsets with --topic")
	case c.IsSet("from-file") && c.IsSet("topic"):
		return usage("--from-file resets all partitions in the file: leave out --topic, and remove the other topics from the file")
	case a.flag != "list" && c.Bool("all-groups") && len(givenGroups(c)) > 0:
		return usage("--all-groups would ignore --group: give only one of them")
	}
	for _, flag := range slices.Concat(groupsFlags(), resetFlags()) {
		name := namesOf(flag)[0]
		if isGiven(c, name) && name != a.flag && !slices.Contains(a.uses, name) {
			warn(c, "--%s has no effect with --%s", name, a.flag)
		}
	}
	return nil
}

// isGiven reports whether a flag is given, and not as --flag=false.
func isGiven(c *cli.Context, name string) bool {
	_, isSwitch := findFlag(c.Command.Flags, name).(*cli.BoolFlag)
	return c.IsSet(name) && (!isSwitch || c.Bool(name))
}

// givenGroups returns the values of --group, each once.
func givenGroups(c *cli.Context) (groups []string) {
	for _, name := range givenNames(c, "group") {
		if !slices.Contains(groups, name) {
			groups = append(groups, name)
		}
	}
	return groups
}

// groupsToChange returns the groups of --group, or with --all-groups those that have offsets.
func groupsToChange(c *cli.Context, s source.Source) ([]string, error) {
	if !c.Bool("all-groups") {
		return givenGroups(c), nil
	}
	names, err := s.Groups(c.Context)
	if live, isCluster := s.(*remote.Store); isCluster && err == nil {
		err = live.CheckCoordinators(c.Context) // or some groups would be left out
	}
	return names, err
}

// liveCluster returns an error unless a source is a cluster that klogfs talks to itself.
func liveCluster(s source.Source, flag string) (*remote.Store, error) {
	live, ok := s.(*remote.Store)
	if !ok {
		info := s.Info()
		return nil, fmt.Errorf("%s needs kafka://HOST:PORT: %s is %s, which doesn't show the members of groups", flag, info.Name, info.What)
	}
	return live, nil
}

func groupsDelete(c *cli.Context, s source.Source) error {
	groups, err := groupsToChange(c, s)
	if err != nil {
		return err
	}
	for _, name := range groups {
		if _, err := offsetsToDelete(c, s, name); err != nil {
			return explainGroup(c, s, "delete", name, err)
		}
	}
	var quoted []string
	for i, name := range groups {
		err := explainGroup(c, s, "delete", name, s.DeleteOffsets(c.Context, name))
		if err != nil && i > 0 {
			return fmt.Errorf("%w; already deleted: %q", err, groups[:i])
		}
		if err != nil {
			return err
		}
		quoted = append(quoted, "'"+shown(c.App.Writer, name)+"'")
	}
	if len(groups) == 0 {
		note(c, "nothing was deleted: no group has committed offsets")
	}
	_, err = fmt.Fprintf(c.App.Writer, "Deletion of requested consumer groups (%s) was successful.\n", strings.Join(quoted, ", "))
	return err
}

// offsetsToDelete returns the offsets of a group. It doesn't call a group unknown that exists without offsets.
func offsetsToDelete(c *cli.Context, s source.Source, name string) (map[naming.TopicPartition]int64, error) {
	committed, err := source.CommittedOffsets(c.Context, s, name)
	live, isCluster := s.(*remote.Store)
	if !isCluster || !errors.Is(err, groups.ErrUnknownGroup) {
		return committed, err
	}
	g, err := live.DescribeGroup(c.Context, name)
	switch {
	case err != nil:
		return nil, err
	case len(g.Members) > 0:
		return nil, source.ErrActiveGroup
	}
	return nil, errors.New("it has neither offsets nor members, so the cluster will remove it by itself")
}

func groupsDeleteOffsets(c *cli.Context, s source.Source) error {
	const action = "delete offsets of"
	groups := givenGroups(c)
	if len(groups) != 1 || c.Bool("all-groups") {
		return usage("--delete-offsets needs exactly one --group")
	}
	name := groups[0]
	if len(c.StringSlice("topic")) == 0 {
		return usage("--delete-offsets needs --topic")
	}
	partitions, err := selectedPartitions(c, s)
	if err != nil {
		return err
	}
	committed, err := offsetsToDelete(c, s, name)
	if err != nil {
		return explainGroup(c, s, action, name, err)
	}
	partitions = slices.DeleteFunc(partitions, func(tp naming.TopicPartition) bool {
		_, ok := committed[tp]
		return !ok
	})
	if len(partitions) == 0 {
		note(c, "nothing was deleted: group %q has no offsets for these partitions", name)
	} else if err := s.DeleteOffsets(c.Context, name, partitions...); err != nil {
		return explainGroup(c, s, action, name, err)
	}
	_, err = fmt.Fprintf(c.App.Writer, "Request succeeded for deleting offsets from group %s.\n", shown(c.App.Writer, name))
	return err
}
