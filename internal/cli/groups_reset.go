package cli

import (
	"encoding/csv"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/lazy"
	"klogfs/internal/source"
	"klogfs/internal/source/reset"
	"klogfs/logstore"
)

func groupsReset(c *cli.Context, s source.Source) error {
	if c.Bool("execute") && (c.Bool("dry-run") || c.Bool("export")) {
		return usage("--execute can't be combined with --dry-run or --export")
	}
	p, err := planReset(c, s)
	if err == nil && c.Bool("execute") {
		err = p.Commit(c.Context)
	}
	switch {
	case err != nil:
		return err
	case c.Bool("export"):
		return exportPlan(c, p)
	}
	printPlan(c, p)
	return nil
}

// planReset returns the new offsets that the flags ask for.
func planReset(c *cli.Context, s source.Source) (*reset.Plan, error) {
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
	p := &reset.Plan{Source: s, Moved: func(tp logstore.TopicPartition, chosen, nearest int64) {
		fmt.Fprintf(c.App.ErrWriter, "klogfs: offset %d is not in the log of %s: using %d instead\n", chosen, tp, nearest)
	}}
	switch {
	case len(groups) == 0:
		return p, nil
	case c.IsSet("from-file"):
		return p, readPlan(c, p, groups)
	}
	partitions, err := selectedPartitions(c, s)
	for _, group := range groups {
		if err == nil {
			err = p.AddGroup(c.Context, group, partitions, rule)
		}
	}
	return p, err
}

// parseResetFlags returns the names of all given flags that choose new offsets, and the
// rule of one of them. It returns no rule for --from-file.
func parseResetFlags(c *cli.Context) (names []string, rule reset.Rule, err error) {
	for name, r := range map[string]reset.Rule{
		"to-earliest": reset.ToEarliest, "to-latest": reset.ToLatest, "to-current": reset.ShiftBy(0), "from-file": nil,
		"to-offset": reset.ToOffset(c.Int64("to-offset")), "shift-by": reset.ShiftBy(c.Int64("shift-by")),
	} {
		if c.IsSet(name) && c.Value(name) != false {
			names, rule = append(names, name), r
		}
	}
	if c.IsSet("to-datetime") {
		ms, err := timeFlag(c, "to-datetime", time.Now().UTC()) // UTC as in Kafka's tool
		if err != nil {
			return nil, nil, err
		}
		names, rule = append(names, "to-datetime"), reset.ToTime(time.UnixMilli(ms))
	}
	if c.IsSet("by-duration") {
		d, err := parseDuration(c.String("by-duration"))
		if err != nil {
			return nil, nil, err
		}
		names, rule = append(names, "by-duration"), reset.ToTime(time.Now().Add(-d))
	}
	return names, rule, nil
}

// selectedPartitions returns the partitions given with --topic, or nil for --all-topics.
func selectedPartitions(c *cli.Context, s source.Source) ([]logstore.TopicPartition, error) {
	topics := c.StringSlice("topic")
	if c.Bool("all-topics") == (len(topics) > 0) {
		return nil, usage("give --topic or --all-topics")
	}
	var all []logstore.TopicPartition
	for _, name := range topics {
		topic, numbers, hasNumbers := strings.Cut(name, ":")
		t, err := s.Topic(c.Context, topic)
		if err != nil {
			return nil, topicError("topic", topic, err)
		}
		if hasNumbers {
			if t.Partitions, err = parsePartitions(numbers); err != nil {
				return nil, err
			}
		}
		for _, number := range t.Partitions {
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

var isoDuration = lazy.Regexp(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?$`)

// parseDuration parses an ISO 8601 duration of days, hours, minutes and seconds.
func parseDuration(s string) (time.Duration, error) {
	parts := isoDuration().FindStringSubmatch(s)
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

func printPlan(c *cli.Context, p *reset.Plan) {
	groups := p.Groups()
	names, topics := width(""), width("")
	for _, group := range groups {
		names, topics = max(names, width(group)), max(topics, topicWidth(source.SortedPartitions(p.Offsets[group])))
	}
	format := fmt.Sprintf("%%-%ds %%-%ds %%-10s %%s\n", names, topics)
	fmt.Fprintf(c.App.Writer, "\n"+format, "GROUP", "TOPIC", "PARTITION", "NEW-OFFSET")
	for _, group := range groups {
		for _, tp := range source.SortedPartitions(p.Offsets[group]) {
			fmt.Fprintf(c.App.Writer, format, shown(c.App.Writer, group), tp.Topic, strconv.Itoa(int(tp.Partition)), strconv.FormatInt(p.Offsets[group][tp], 10))
		}
	}
}

// exportPlan prints the plan as CSV. The column group is omitted if there is only one.
func exportPlan(c *cli.Context, p *reset.Plan) error {
	w, groups := csv.NewWriter(c.App.Writer), p.Groups()
	for _, group := range groups {
		for _, tp := range source.SortedPartitions(p.Offsets[group]) {
			row := []string{group, tp.Topic, strconv.Itoa(int(tp.Partition)), strconv.FormatInt(p.Offsets[group][tp], 10)}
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
