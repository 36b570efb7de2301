package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/source"
	"klogfs/logstore"
)

func groupsCommand() *cli.Command {
	return &cli.Command{
		Name:      "groups",
		Usage:     "list, describe, reset and delete consumer groups, like kafka-consumer-groups.sh",
		ArgsUsage: readArgument,
		Description: `Choose one of --list, --describe, --reset-offsets, --delete and --delete-offsets.

  klogfs groups /mnt/log --list
  klogfs groups /mnt/log --describe --all-groups
  klogfs groups kafka://broker:9092 --describe --group billing
  klogfs groups /mnt/log --reset-offsets --group billing --topic orders --to-datetime 2026-01-01T00:00:00.000 --execute
  klogfs groups /var/lib/kafka/data --reset-offsets --group billing --all-topics --to-current --export > offsets.csv`,
		OnUsageError: usageError,
		Action:       groupsAction,
		Flags: append(slices.Concat(sourceFlags(), bucketFlags()),
			boolFlag("list", "print the names of all groups"),
			boolFlag("describe", "print the committed offsets and the lag of groups"),
			boolFlag("reset-offsets", "print new offsets for groups; with --execute, also commit them"),
			boolFlag("delete", "delete groups with all their committed offsets"),
			boolFlag("delete-offsets", "delete the offsets that a group has committed for --topic"),
			&cli.StringSliceFlag{Name: "group", Usage: "select `GROUP`; may be repeated"},
			boolFlag("all-groups", "select all groups"),
			&cli.StringSliceFlag{Name: "topic", Usage: "select `TOPIC[:PARTITIONS]`, for example orders or orders:0,2; may be repeated"},
			boolFlag("all-topics", "select all partitions for which the group has committed offsets"),
			boolFlag("to-earliest", "reset to the log start offset"),
			boolFlag("to-latest", "reset to the log end offset"),
			boolFlag("to-current", "reset to the committed offset"),
			&cli.Int64Flag{Name: "to-offset", DefaultText: "none", Usage: "reset to `OFFSET`"},
			&cli.Int64Flag{Name: "shift-by", DefaultText: "none", Usage: "add `N` to the committed offset; N may be negative"},
			&cli.StringFlag{Name: "to-datetime", Usage: "reset to the first record at or after `TIME`, for example 2026-01-01T00:00:00.000, 14:00 or -1d; UTC unless it has a time zone"},
			&cli.StringFlag{Name: "by-duration", Usage: "reset to the first record of the last `DURATION`, for example PT15M or P1DT2H"},
			&cli.StringFlag{Name: "from-file", Usage: "reset to the offsets in `FILE`, in the format of --export"},
			boolFlag("dry-run", "only print the new offsets; this is the default"),
			boolFlag("execute", "commit the new offsets"),
			boolFlag("export", "print the new offsets as CSV"),
		),
	}
}

// groupActions are the actions of the command, by their flags.
var groupActions = map[string]func(*cli.Context, source.Source) error{
	"list": groupsList, "describe": groupsDescribe, "reset-offsets": groupsReset, "delete": groupsDelete, "delete-offsets": groupsDeleteOffsets,
}

func groupsAction(c *cli.Context) error {
	var action func(*cli.Context, source.Source) error
	for name, a := range groupActions {
		if c.Bool(name) && action != nil {
			return usage("give only one of --list, --describe, --reset-offsets, --delete and --delete-offsets")
		}
		if c.Bool(name) {
			action = a
		}
	}
	if action == nil {
		return usage("give one of --list, --describe, --reset-offsets, --delete and --delete-offsets")
	}
	if !c.Bool("list") && !c.Bool("all-groups") && len(c.StringSlice("group")) == 0 {
		return usage("give --group or --all-groups")
	}
	from, err := parseOnlySource(c)
	if err != nil {
		return err
	}
	writes := c.Bool("execute") || c.Bool("delete") || c.Bool("delete-offsets")
	opts := source.Options{Options: logstore.Options{ReadOnly: !writes, MustExist: true}}
	return withSource(c, from, opts, func(s source.Source) error { return action(c, s) })
}

// selectedGroups returns the groups given with --group or --all-groups.
func selectedGroups(c *cli.Context, s source.Source) ([]string, error) {
	if c.Bool("all-groups") {
		return s.Groups(c.Context)
	}
	var groups []string
	for _, group := range c.StringSlice("group") {
		if !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
	}
	return groups, nil
}

func groupsList(c *cli.Context, s source.Source) error {
	groups, err := s.Groups(c.Context)
	for _, group := range groups {
		fmt.Fprintln(c.App.Writer, shown(c.App.Writer, group))
	}
	return err
}

func groupsDescribe(c *cli.Context, s source.Source) error {
	groups, err := selectedGroups(c, s)
	if err != nil {
		return err
	}
	for i, group := range groups {
		members, err := s.Members(c.Context, group)
		if errors.Is(err, source.ErrMembersUnknown) && i == 0 {
			fmt.Fprintf(c.App.ErrWriter, "klogfs: %v\n", err)
		}
		if err == nil || errors.Is(err, source.ErrMembersUnknown) {
			err = describeGroup(c, s, group, members)
		}
		if err != nil {
			return fmt.Errorf("describe group %s: %w", group, err)
		}
	}
	return nil
}

// describeGroup prints the same table as Kafka's ConsumerGroupCommand.
func describeGroup(c *cli.Context, s source.Source, group string, members map[logstore.TopicPartition]source.Member) error {
	committed, err := source.CommittedOffsets(c.Context, s, group)
	if err != nil && (!errors.Is(err, logstore.ErrUnknownGroup) || len(members) == 0) {
		return err
	}
	all, idWidth, hostWidth := map[logstore.TopicPartition]source.Member{}, width(""), width("")
	for tp := range committed {
		all[tp] = source.Member{ID: "-", Host: "-", ClientID: "-"}
	}
	for tp, m := range members {
		all[tp], idWidth, hostWidth = m, max(idWidth, width(m.ID)), max(hostWidth, width(m.Host))
	}
	w := c.App.Writer
	partitions, group := source.SortedPartitions(all), shown(w, group)
	format := fmt.Sprintf("%%-%ds %%-%ds %%-10s %%-15s %%-15s %%-15s %%-%ds %%-%ds %%s\n", width(group), topicWidth(partitions), idWidth, hostWidth)
	fmt.Fprintf(w, "\n"+format, "GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID")
	for _, tp := range partitions {
		current, end, lag := "-", "-", "-"
		var last int64
		log, err := s.Log(c.Context, tp)
		if err == nil {
			_, last, err = log.Bounds(c.Context)
		}
		if err != nil && !errors.Is(err, logstore.ErrUnknownTopic) {
			return err
		}
		offset, known := committed[tp]
		if known {
			current = strconv.FormatInt(offset, 10)
		}
		if err == nil {
			end = strconv.FormatInt(last, 10)
		}
		if known && err == nil {
			lag = strconv.FormatInt(last-offset, 10)
		}
		fmt.Fprintf(w, format, group, tp.Topic, strconv.Itoa(int(tp.Partition)), current, end, lag, shown(w, all[tp].ID), all[tp].Host, shown(w, all[tp].ClientID))
	}
	return nil
}

// width returns the width of a column that contains name.
func width(name string) int { return max(15, len(name)) }

// topicWidth returns the width of a column with the topics of partitions.
func topicWidth(partitions []logstore.TopicPartition) int {
	widest := width("")
	for _, tp := range partitions {
		widest = max(widest, width(tp.Topic))
	}
	return widest
}

func groupsDelete(c *cli.Context, s source.Source) error {
	groups, err := selectedGroups(c, s)
	if err != nil {
		return err
	}
	for _, group := range groups {
		if _, err := source.CommittedOffsets(c.Context, s, group); err != nil {
			return fmt.Errorf("delete group %s: %w", group, err)
		}
	}
	for _, group := range groups {
		if err := s.DeleteOffsets(c.Context, group); err != nil {
			return fmt.Errorf("delete group %s: %w", group, err)
		}
	}
	quoted := ""
	if len(groups) > 0 {
		quoted = "'" + strings.Join(groups, "', '") + "'"
	}
	fmt.Fprintf(c.App.Writer, "Deletion of requested consumer groups (%s) was successful.\n", quoted)
	return nil
}

func groupsDeleteOffsets(c *cli.Context, s source.Source) error {
	groups := c.StringSlice("group")
	if len(groups) != 1 || c.Bool("all-groups") {
		return usage("--delete-offsets needs exactly one --group")
	}
	group := groups[0]
	if len(c.StringSlice("topic")) == 0 {
		return usage("--delete-offsets needs --topic")
	}
	partitions, err := selectedPartitions(c, s)
	if err != nil {
		return err
	}
	committed, err := source.CommittedOffsets(c.Context, s, group)
	if err != nil {
		return fmt.Errorf("delete offsets of group %s: %w", group, err)
	}
	partitions = slices.DeleteFunc(partitions, func(tp logstore.TopicPartition) bool {
		_, ok := committed[tp]
		return !ok // there is nothing to delete
	})
	if len(partitions) > 0 {
		if err := s.DeleteOffsets(c.Context, group, partitions...); err != nil {
			return fmt.Errorf("delete offsets of group %s: %w", group, err)
		}
	}
	fmt.Fprintf(c.App.Writer, "Request succeeded for deleting offsets from group %s.\n", group)
	return nil
}
