package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/grouplag"
	"klogfs/internal/source/local"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
	"klogfs/logstore/groups"
)

func groupsDescribe(c *cli.Context, s source.Source) error {
	offsets := &offsetsDescriber{c: c, s: s}
	describe, err := chooseDescription(c, s, offsets)
	if err != nil {
		return err
	}
	names := givenGroups(c)
	var unlisted error
	if c.Bool("all-groups") {
		names, unlisted = allGroups(c, s)
	}
	rows := 0
	failures := 0
	for _, name := range names {
		n, err := describe(name)
		rows += n
		if err == nil || c.Bool("all-groups") && errors.Is(err, groups.ErrUnknownGroup) { // deleted after it was listed
			continue
		}
		err = explainGroup(c, s, "describe", name, err)
		if len(names) == 1 && unlisted == nil || c.Err() != nil {
			return err
		}
		note(c, "%v", err)
		failures++
	}
	if err := printWithAges(c, s, offsets.held); err != nil {
		return err
	}
	switch {
	case unlisted != nil:
	case failures > 0:
		return fmt.Errorf("%d of %d groups couldn't be described", failures, len(names))
	case len(names) == 0:
		note(c, "there are no groups")
	case rows == 0 && c.IsSet("topic"):
		note(c, "no selected group has offsets or members for these topics")
	}
	return unlisted
}

// chooseDescription returns the function that describes a group as the flags ask. That function returns the number of rows.
func chooseDescription(c *cli.Context, s source.Source, offsets *offsetsDescriber) (func(group string) (int, error), error) {
	kinds := slices.DeleteFunc([]string{"offsets", "members", "state"}, func(flag string) bool { return !isGiven(c, flag) })
	switch {
	case len(kinds) > 1:
		return nil, usage("give only one of --offsets, --members and --state")
	case len(c.Generic("state").(*optionalList).given) > 0:
		return nil, usage("--state takes a value only with --list")
	case len(kinds) == 0 || kinds[0] == "offsets":
		only, err := partitionFilter(c)
		offsets.only = only
		return offsets.describe, err
	case c.IsSet("topic"):
		return nil, usage("--topic can't be combined with --%s", kinds[0])
	case c.Bool("long"):
		return nil, usage("--long can't be combined with --%s", kinds[0])
	}
	live, err := liveCluster(s, "--"+kinds[0])
	return func(name string) (int, error) {
		g, err := live.DescribeGroup(c.Context, name)
		switch {
		case err != nil:
			return 0, err
		case kinds[0] == "members":
			return len(g.Members), printMembers(c, &g)
		}
		return 1, printGroupState(c, &g)
	}, err
}

// partitionFilter returns the function that tells which partitions --topic selects for --describe. The topics needn't exist,
// because commits may outlast them.
func partitionFilter(c *cli.Context) (func(naming.TopicPartition) bool, error) {
	choices, err := topicChoices(c)
	if err != nil {
		return nil, err
	}
	for _, choice := range choices {
		err := source.Topics{choice.topic}.Validate()
		if err != nil {
			return nil, usage("--topic: %v", err)
		}
	}
	return func(tp naming.TopicPartition) bool {
		return len(choices) == 0 || slices.ContainsFunc(choices, func(choice topicChoice) bool { return choice.matches(tp) })
	}, nil
}

type offsetsDescriber struct {
	c    *cli.Context
	s    source.Source
	only func(naming.TopicPartition) bool
	// lacksMembers is set once the user was told that a mount doesn't show members.
	lacksMembers bool
	// held has the rows of each group with --long. They lack the ends and the ages, for which all groups share their requests.
	held [][]*grouplag.Row
}

func (d *offsetsDescriber) describe(name string) (int, error) {
	members, err := d.s.Members(d.c.Context, name)
	switch {
	case errors.Is(err, source.ErrMembersUnknown) && !d.lacksMembers:
		note(d.c, "%v", err)
		d.lacksMembers = true
	case err != nil && !errors.Is(err, source.ErrMembersUnknown):
		return 0, err
	}
	committed, err := d.s.Group(d.c.Context, name)
	switch {
	case errors.Is(err, groups.ErrNotConsumerGroup):
		return 0, errors.New(err.Error()) // it is no unknown group
	case errors.Is(err, groups.ErrUnknownGroup) && len(members) == 0:
		return 0, d.describeIdle(name)
	case err != nil && !errors.Is(err, groups.ErrUnknownGroup):
		return 0, err
	}
	rows := grouplag.Rows(name, committed, members, nil)
	rows = slices.DeleteFunc(rows, func(row *grouplag.Row) bool { return !d.only(row.TopicPartition()) })
	if len(rows) == 0 {
		return 0, nil
	}
	if d.c.Bool("long") {
		d.held = append(d.held, rows)
		return len(rows), nil
	}
	for _, row := range rows {
		end, err := d.logEnd(row.TopicPartition())
		if err != nil {
			return 0, err
		}
		row.SetEnd(end)
	}
	return len(rows), printOffsets(d.c, rows)
}

// describeIdle is for a group that has neither offsets nor assigned partitions. In a cluster, it may still have members.
func (d *offsetsDescriber) describeIdle(name string) error {
	live, isCluster := d.s.(*remote.Store)
	if !isCluster {
		return groups.ErrUnknownGroup
	}
	g, err := live.DescribeGroup(d.c.Context, name)
	if err != nil {
		return err
	}
	if len(g.Members) == 0 {
		return groups.ErrUnknownGroup
	}
	members := usertext.Count(len(g.Members), "member", "members")
	note(d.c, "group %q has %s, but no offsets or assigned partitions; its state is %s", name, members, g.State)
	return nil
}

// logEnd returns the log end offset of a partition, or nil if the partition doesn't exist.
func (d *offsetsDescriber) logEnd(tp naming.TopicPartition) (*int64, error) {
	if dirs, isLocal := d.s.(*local.Store); isLocal {
		if err := dirs.Can.CheckComplete(tp.Topic); err != nil {
			return nil, err
		}
	}
	var end int64
	log, err := d.s.Log(d.c.Context, tp)
	if err == nil {
		_, end, err = log.Bounds(d.c.Context)
	}
	if errors.Is(err, logstore.ErrUnknownTopic) {
		return nil, nil
	}
	return &end, err
}

// printOffsets prints the same table as Kafka's ConsumerGroupCommand.
func printOffsets(c *cli.Context, rows []*grouplag.Row) error {
	if c.Bool("json") {
		return printJSONRows(c, rows)
	}
	table := toolTable{columns: []toolColumn{
		{"GROUP", 15, false},
		{"TOPIC", 15, false},
		{"PARTITION", 10, false},
		{"LEADER-EPOCH", 15, !c.Bool("verbose")},
		{"CURRENT-OFFSET", 15, false},
		{"LOG-END-OFFSET", 15, false},
		{"LAG", 15, false},
		{"AGE", 15, !c.Bool("long")},
		{"CONSUMER-ID", 15, false},
		{"HOST", 15, false},
		{"CLIENT-ID", 0, false},
	}}
	for _, r := range rows {
		table.add(r.Group, r.Topic, fmt.Sprint(r.Partition), valueCell(r.LeaderEpoch), valueCell(r.CurrentOffset),
			valueCell(r.LogEndOffset), valueCell(r.Lag), ageCell(r.Age), valueCell(r.ConsumerID), valueCell(r.Host), valueCell(r.ClientID))
	}
	return table.printAfterBlank(c.App.Writer)
}

// printJSONRows prints a line for each row.
func printJSONRows[T any](c *cli.Context, rows []T) error {
	for _, row := range rows {
		if err := printJSON(c, row); err != nil {
			return err
		}
	}
	return nil
}
