package cli

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/reset"
	"klogfs/logstore/groups"
)

// resetRules are the flags that choose new offsets.
var resetRules = []string{
	"to-earliest", "to-latest", "to-current", "to-offset", "shift-by", "since", "to-datetime", "by-duration", "from-file",
}

func resetFlags() []cli.Flag {
	return group("Reset",
		boolFlag("to-earliest", "to the log start offset"),
		boolFlag("to-latest", "to the log end offset"),
		boolFlag("to-current", "to the committed offset"),
		&cli.Int64Flag{Name: "to-offset", DefaultText: "none", Usage: "`OFFSET`: to this offset in each partition"},
		&cli.Int64Flag{Name: "shift-by", DefaultText: "none", Usage: "`N` offsets forward, or back if N is negative"},
		&cli.StringFlag{Name: "since", Usage: "to the first record at or after `TIME`, such as 14:00 or 1h"},
		&cli.StringFlag{Name: "to-datetime", Usage: "like --since, but a `TIME` without a zone is UTC"},
		&cli.StringFlag{Name: "by-duration", Usage: "to the first record of the last `DURATION`, such as PT15M"},
		&cli.StringFlag{Name: "from-file", Usage: "to the offsets in `FILE`, in the format of --export"},
		boolFlag("dry-run", "only print the new offsets; this is the default"),
		boolFlag("execute", "commit the new offsets"),
		boolFlag("export", "only print the new offsets, as CSV"),
	)
}

// newOffset is a line of groups --reset-offsets --json.
type newOffset struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// PreviousOffset is null if the group had none.
	PreviousOffset *int64 `json:"previousOffset"`
	NewOffset      int64  `json:"newOffset"`
	Executed       bool   `json:"executed"`
}

func (o newOffset) isChange() bool {
	return o.PreviousOffset == nil || *o.PreviousOffset != o.NewOffset
}

func groupsReset(c *cli.Context, s source.Source) error {
	switch {
	case c.Bool("execute") && (c.Bool("dry-run") || c.Bool("export")):
		return usage("--execute can't be combined with --dry-run or --export")
	case c.Bool("export") && c.Bool("json"):
		return usage("--export can't be combined with --json")
	}
	p, err := planReset(c, s)
	if err != nil {
		return err
	}
	rows, err := newOffsets(c, p)
	if err == nil && c.Bool("execute") {
		err = p.Commit(c.Context)
	}
	if err == nil {
		err = printNewOffsets(c, rows, len(p.Offsets))
	}
	switch {
	case err != nil:
		return err
	case len(rows) == 0:
		note(c, "nothing was committed: no offset is selected")
	case !c.Bool("execute") && (c.Bool("dry-run") || c.Bool("export")):
		note(c, "nothing was committed: only --execute commits offsets")
	case !c.Bool("execute"):
		warnOfMembers(c, p)
		note(c, "nothing was committed: add --execute to commit these offsets")
	case !slices.ContainsFunc(rows, newOffset.isChange):
		note(c, "nothing has changed: these offsets were already committed")
	}
	return nil
}

// warnOfMembers points out the groups for which --execute would fail.
func warnOfMembers(c *cli.Context, p *reset.Plan) {
	for _, name := range p.Groups() {
		members, err := p.Source.Members(c.Context, name)
		if err == nil && len(members) > 0 { // after an error, --execute will find out
			warn(c, "group %q has active members: stop its consumers before you add --execute", name)
		}
	}
}

// newOffsets compares a plan with the committed offsets. It points out groups whose names may be mistyped.
func newOffsets(c *cli.Context, p *reset.Plan) (rows []newOffset, _ error) {
	for _, name := range p.Groups() {
		committed, err := source.CommittedOffsets(c.Context, p.Source, name)
		if errors.Is(err, groups.ErrUnknownGroup) {
			suggestion := suggestGroup(c, p.Source, name)
			if suggestion != "" && c.Bool("execute") {
				warn(c, "creating the new group %q%s", name, suggestion)
			} else if suggestion != "" || len(p.Offsets[name]) == 0 {
				note(c, "group %q has no offsets yet%s", name, suggestion)
			}
		} else if err != nil {
			return nil, explainGroup(c, p.Source, "reset offsets of", name, err)
		}
		for _, tp := range source.SortedPartitions(p.Offsets[name]) {
			row := newOffset{Group: name, Topic: tp.Topic, Partition: tp.Partition, NewOffset: p.Offsets[name][tp]}
			row.Executed = c.Bool("execute")
			if previous, ok := committed[tp]; ok {
				row.PreviousOffset = &previous
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

func printNewOffsets(c *cli.Context, rows []newOffset, groups int) error {
	switch {
	case c.Bool("export"):
		return exportPlan(c, rows, groups > 1)
	case c.Bool("json"):
		return printJSONRows(c, rows)
	}
	table := toolTable{columns: []toolColumn{
		{"GROUP", 15, false}, {"TOPIC", 15, false}, {"PARTITION", 10, false}, {"NEW-OFFSET", 0, false},
	}}
	for _, r := range rows {
		table.add(r.Group, r.Topic, fmt.Sprint(r.Partition), fmt.Sprint(r.NewOffset))
	}
	return table.printAfterBlank(c.App.Writer)
}

// planReset returns the new offsets that the flags ask for.
func planReset(c *cli.Context, s source.Source) (*reset.Plan, error) {
	outside := &outsideLog{c: c, partitions: map[naming.TopicPartition]bool{}}
	defer outside.warnOfRest()
	rule, err := parseResetRule(c, s, outside)
	if err != nil {
		return nil, err
	}
	names, err := groupsToChange(c, s)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !utf8.ValidString(name) {
			return nil, fmt.Errorf("%q: %w: it is not UTF-8", name, groups.ErrInvalidGroup)
		}
	}
	p := &reset.Plan{Source: s, Moved: outside.moved}
	switch {
	case len(names) == 0:
		return p, nil
	case c.IsSet("from-file"):
		return p, readPlan(c, p, names)
	}
	partitions, err := selectedPartitions(c, s)
	for _, name := range names {
		if err == nil {
			err = p.AddGroup(c.Context, name, partitions, rule)
		}
	}
	return p, err
}

// parseResetRule returns the rule that the flags choose, or nil for --from-file.
func parseResetRule(c *cli.Context, s source.Source, outside *outsideLog) (reset.Rule, error) {
	given := slices.DeleteFunc(slices.Clone(resetRules), func(flag string) bool { return !isGiven(c, flag) })
	if len(given) != 1 {
		return nil, usage("--reset-offsets needs exactly one of --%s", strings.Join(resetRules, ", --"))
	}
	switch flag := given[0]; flag {
	case "since":
		ms, err := timeFlag(c, flag, time.Now())
		return outside.watchTime(reset.ToTime(time.UnixMilli(ms))), err
	case "to-datetime":
		ms, err := utcTimeFlag(c, flag, time.Now())
		return outside.watchTime(reset.ToTime(time.UnixMilli(ms))), err
	case "by-duration":
		d, err := parseDuration(c.String(flag))
		return outside.watchTime(reset.ToTime(time.Now().Add(-d))), err
	}
	return map[string]reset.Rule{
		"to-earliest": reset.ToEarliest, "to-latest": reset.ToLatest, "to-current": reset.ShiftBy(0),
		"to-offset": reset.ToOffset(c.Int64("to-offset")), "shift-by": reset.ShiftBy(c.Int64("shift-by")),
	}[given[0]], nil
}

// utcTimeFlag takes a time without a zone as UTC, like Kafka's script. Other flags don't, so it says how it has understood the time.
func utcTimeFlag(c *cli.Context, flag string, now time.Time) (int64, error) {
	ms, err := timeFlag(c, flag, now.UTC())
	if err != nil {
		return 0, err
	}
	elsewhere, err := timestamp.Parse(c.String(flag), now.In(time.FixedZone("", 60)))
	lacksZone := err != nil || elsewhere != ms
	local := time.UnixMilli(ms)
	zone, offset := local.Zone()
	if lacksZone && (zone != "UTC" || offset != 0) {
		const layout = "2006-01-02 15:04:05.999 MST"
		note(c, "--%s %s means %s, which is %s in local time; --since takes a local time",
			flag, c.String(flag), local.UTC().Format(layout), local.Format(layout))
	}
	return ms, nil
}

// selectedPartitions returns the partitions given with --topic, or nil for --all-topics.
func selectedPartitions(c *cli.Context, s source.Source) ([]naming.TopicPartition, error) {
	if c.Bool("all-topics") == c.IsSet("topic") {
		return nil, usage("give --topic or --all-topics")
	}
	return namedPartitions(c, s)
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
