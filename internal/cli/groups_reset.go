package cli

import (
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/logstore"
)

// resetRule returns the new offset of a group in a partition. The offset may lie outside
// the log.
type resetRule func(s groupStore, tp logstore.TopicPartition, committed map[logstore.TopicPartition]int64) (int64, error)

// resetPlan has the new offsets by group and partition.
type resetPlan map[string]map[logstore.TopicPartition]int64

func groupsReset(c *cli.Context, s groupStore) error {
	if c.Bool("execute") && (c.Bool("dry-run") || c.Bool("export")) {
		return usage("--execute can't be combined with --dry-run or --export")
	}
	p, err := planReset(c, s)
	if err != nil {
		return err
	}
	groups := slices.Sorted(maps.Keys(p))
	if c.Bool("execute") {
		for _, group := range groups {
			if err := s.commit(group, p[group]); err != nil {
				return fmt.Errorf("reset offsets of group %s: %w", group, err)
			}
		}
	}
	if c.Bool("export") {
		return p.export(c, groups)
	}
	p.print(c, groups)
	return nil
}

// planReset returns the new offsets that the flags ask for.
func planReset(c *cli.Context, s groupStore) (resetPlan, error) {
	flags, rule, err := parseResetFlags(c)
	if err != nil {
		return nil, err
	}
	if len(flags) != 1 {
		return nil, usage("--reset-offsets needs exactly one of --to-earliest, --to-latest, --to-current, --to-offset, --shift-by, --to-datetime, --by-duration and --from-file")
	}
	groups, err := selectedGroups(c, s)
	if err != nil {
		return nil, err
	}
	if len(groups) > 0 && c.IsSet("from-file") {
		return readPlan(c, s, groups)
	}
	p := resetPlan{}
	for _, group := range groups {
		committed, err := s.committed(group)
		if err != nil && !errors.Is(err, logstore.ErrUnknownGroup) {
			return nil, err
		}
		partitions, err := selectedPartitions(c, s, group)
		if err != nil {
			return nil, err
		}
		p[group] = map[logstore.TopicPartition]int64{}
		for _, tp := range partitions {
			offset, err := rule(s, tp, committed)
			if err == nil {
				offset, err = clampToLog(c, s, tp, offset)
			}
			if err != nil {
				return nil, fmt.Errorf("reset offsets of group %s: %s: %w", group, tp, err)
			}
			p[group][tp] = offset
		}
	}
	return p, nil
}

// parseResetFlags returns the names of all given flags that choose new offsets, and the
// rule of the last one. It returns no rule for --from-file.
func parseResetFlags(c *cli.Context) (names []string, rule resetRule, err error) {
	if c.Bool("to-earliest") {
		names, rule = append(names, "to-earliest"), toEarliest
	}
	if c.Bool("to-latest") {
		names, rule = append(names, "to-latest"), toLatest
	}
	if c.Bool("to-current") {
		names, rule = append(names, "to-current"), shiftBy(0)
	}
	if c.IsSet("to-offset") {
		n := c.Int64("to-offset")
		names, rule = append(names, "to-offset"), func(groupStore, logstore.TopicPartition, map[logstore.TopicPartition]int64) (int64, error) {
			return n, nil
		}
	}
	if c.IsSet("shift-by") {
		names, rule = append(names, "shift-by"), shiftBy(c.Int64("shift-by"))
	}
	if c.IsSet("to-datetime") {
		ms, err := timeFlag(c, "to-datetime", time.Now().UTC()) // UTC as in Kafka's tool
		if err != nil {
			return nil, nil, err
		}
		names, rule = append(names, "to-datetime"), toTime(time.UnixMilli(ms))
	}
	if c.IsSet("by-duration") {
		d, err := parseDuration(c.String("by-duration"))
		if err != nil {
			return nil, nil, err
		}
		names, rule = append(names, "by-duration"), toTime(time.Now().Add(-d))
	}
	if c.IsSet("from-file") {
		names = append(names, "from-file")
	}
	return names, rule, nil
}

func toEarliest(s groupStore, tp logstore.TopicPartition, _ map[logstore.TopicPartition]int64) (int64, error) {
	start, _, err := s.ends(tp)
	return start, err
}

func toLatest(s groupStore, tp logstore.TopicPartition, _ map[logstore.TopicPartition]int64) (int64, error) {
	_, end, err := s.ends(tp)
	return end, err
}

// shiftBy returns a rule that adds n to the committed offset. If there is none, Kafka's
// current offset is the log end offset, which can't be shifted.
func shiftBy(n int64) resetRule {
	return func(s groupStore, tp logstore.TopicPartition, committed map[logstore.TopicPartition]int64) (int64, error) {
		offset, ok := committed[tp]
		switch {
		case ok && n > math.MaxInt64-offset:
			return math.MaxInt64, nil // clampToLog reduces it to the log end offset
		case ok:
			return offset + n, nil
		case n == 0:
			return toLatest(s, tp, nil)
		}
		return 0, fmt.Errorf("no committed offset to shift: %w", logstore.ErrUnknownGroup)
	}
}

// toTime returns a rule for the first record at or after t. If there is none, the rule
// returns the log end offset.
func toTime(t time.Time) resetRule {
	return func(s groupStore, tp logstore.TopicPartition, _ map[logstore.TopicPartition]int64) (int64, error) {
		offset, err := s.at(tp, t.UnixMilli())
		if errors.Is(err, logstore.ErrNoRecord) {
			return toLatest(s, tp, nil)
		}
		return offset, err
	}
}

// clampToLog returns the offset of the log that is closest to offset, as Kafka's tool does.
func clampToLog(c *cli.Context, s groupStore, tp logstore.TopicPartition, offset int64) (int64, error) {
	start, end, err := s.ends(tp)
	if err != nil {
		return 0, err
	}
	clamped := min(max(offset, start), end)
	if clamped != offset {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: offset %d is not in the log of %s: using %d instead\n", offset, tp, clamped)
	}
	return clamped, nil
}

// selectedPartitions returns the partitions given with --topic or --all-topics.
func selectedPartitions(c *cli.Context, s groupStore, group string) ([]logstore.TopicPartition, error) {
	topics := c.StringSlice("topic")
	if c.Bool("all-topics") == (len(topics) > 0) {
		return nil, usage("give --topic or --all-topics")
	}
	if c.Bool("all-topics") {
		committed, err := s.committed(group)
		if err != nil && !errors.Is(err, logstore.ErrUnknownGroup) {
			return nil, err
		}
		return sortedPartitions(committed), nil
	}
	var all []logstore.TopicPartition
	for _, name := range topics {
		topic, numbers, hasNumbers := strings.Cut(name, ":")
		partitions, err := s.partitions(topic)
		if err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic, err)
		}
		if hasNumbers {
			if partitions, err = parsePartitions(numbers); err != nil {
				return nil, err
			}
		}
		for _, number := range partitions {
			all = append(all, logstore.TopicPartition{Topic: topic, Partition: number})
		}
	}
	return all, nil
}

func parsePartitions(list string) ([]int32, error) {
	var numbers []int32
	for _, s := range strings.Split(list, ",") {
		n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 32)
		if err != nil || n < 0 {
			return nil, usage("--topic: %q is not a partition number", s)
		}
		numbers = append(numbers, int32(n))
	}
	return numbers, nil
}

var isoDuration = regexp.MustCompile(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?$`)

// parseDuration parses an ISO 8601 duration of days, hours, minutes and seconds.
func parseDuration(s string) (time.Duration, error) {
	parts := isoDuration.FindStringSubmatch(s)
	if parts == nil || strings.HasSuffix(s, "P") || strings.HasSuffix(s, "T") {
		return 0, usage("--by-duration %q is not an ISO 8601 duration such as PT15M or P1DT2H", s)
	}
	var d time.Duration
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, err := strconv.ParseInt("0"+parts[i+1], 10, 32)
		if err != nil || time.Duration(n) > (math.MaxInt64-d)/unit {
			return 0, usage("--by-duration %q is too long: the maximum is P106751D", s)
		}
		d += time.Duration(n) * unit
	}
	return d, nil
}

func (p resetPlan) print(c *cli.Context, groups []string) {
	names, topics := width(""), width("")
	for _, group := range groups {
		names, topics = max(names, width(group)), max(topics, topicWidth(sortedPartitions(p[group])))
	}
	format := fmt.Sprintf("%%-%ds %%-%ds %%-10s %%s\n", names, topics)
	fmt.Fprintf(c.App.Writer, "\n"+format, "GROUP", "TOPIC", "PARTITION", "NEW-OFFSET")
	for _, group := range groups {
		for _, tp := range sortedPartitions(p[group]) {
			fmt.Fprintf(c.App.Writer, format, shown(c.App.Writer, group), tp.Topic, strconv.Itoa(int(tp.Partition)), strconv.FormatInt(p[group][tp], 10))
		}
	}
}

// export prints the plan as CSV. The column group is omitted if there is only one.
func (p resetPlan) export(c *cli.Context, groups []string) error {
	w := csv.NewWriter(c.App.Writer)
	for _, group := range groups {
		for _, tp := range sortedPartitions(p[group]) {
			row := []string{group, tp.Topic, strconv.Itoa(int(tp.Partition)), strconv.FormatInt(p[group][tp], 10)}
			if len(groups) == 1 {
				row = row[1:]
			}
			if err := w.Write(row); err != nil {
				return err
			}
		}
	}
	w.Flush()
	return w.Error()
}
