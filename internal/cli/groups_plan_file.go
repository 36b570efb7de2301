package cli

import (
	"bufio"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/reset"
	"klogfs/logstore/layout"
)

// readPlan adds the offsets of --from-file, in the format of --export: topic, partition, offset. If there are several groups,
// the group comes first.
func readPlan(c *cli.Context, p *reset.Plan, groups []string) error {
	name := c.String("from-file")
	rows, err := readPlanRows(name, groups)
	if err != nil {
		return err
	}
	selected := map[string]bool{}
	for _, group := range groups {
		selected[group] = true
	}
	others := 0
	given := map[planKey]int64{}
	for _, row := range rows {
		if isBlankOrHeader(row.fields) {
			continue
		}
		r, err := parsePlanRow(row.fields, groups)
		if err != nil {
			return usage("%s: line %d%v", name, row.line, err)
		}
		if !selected[r.group] {
			others++
			continue
		}
		if earlier, found := given[r.planKey]; found && earlier != r.offset {
			return usage("%s: line %d: an earlier line has the offset %d for %s: remove one of them", name, row.line, earlier, r.tp)
		}
		given[r.planKey] = r.offset
		if _, err := p.Source.Topic(c.Context, r.tp.Topic); err != nil {
			return fmt.Errorf("%s: line %d: %w", name, row.line, explainTopic(c, p.Source, r.tp.Topic, err))
		}
		if err := p.AddOffset(c.Context, r.group, r.tp, r.offset); err != nil {
			return fmt.Errorf("%s: line %d: %w", name, row.line, err)
		}
	}
	if len(p.Offsets) == 0 && others > 0 {
		return usage("%s has offsets only for other groups: compare its first column with --group, also for spaces", name)
	}
	if len(p.Offsets) == 0 || others > 0 {
		found := usertext.Count(len(p.Offsets), "selected group", "selected groups")
		warn(c, "%s has offsets for %s, and %s for others", name, found, usertext.Count(others, "line", "lines"))
	}
	return nil
}

func readPlanRows(name string, groups []string) ([]csvRow, error) {
	raw, err := usertext.ReadBytes(name, usertext.MaxList)
	if err != nil {
		return nil, err
	}
	text, err := usertext.Decode(raw)
	// A zero byte shows that a file is no text, unless a group has one in its name.
	if err == nil && !slices.ContainsFunc(groups, func(group string) bool { return strings.Contains(group, "\x00") }) {
		_, err = usertext.Clean(text)
	}
	var rows []csvRow
	if err == nil {
		rows, err = parseCSV(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return rows, nil
}

func isBlankOrHeader(row []string) bool {
	joined := strings.ToLower(strings.Join(strings.Fields(strings.Join(row, ",")), ""))
	return strings.Trim(joined, ",") == "" || joined == "topic,partition,offset" || joined == "group,topic,partition,offset"
}

type planKey struct {
	group string
	tp    naming.TopicPartition
}

type planRow struct {
	planKey
	offset int64
}

// parsePlanRow parses a row. Its errors go on after the number of the line.
func parsePlanRow(row []string, groups []string) (r planRow, err error) {
	switch {
	case len(row) == 4:
		r.group = row[0]
		row = row[1:]
	case len(row) != 3:
		return r, errors.New(" is not [group,]topic,partition,offset: remove other lines, and separate the fields with commas, " +
			"not semicolons or tabs")
	case len(groups) > 1:
		return r, errors.New(" has no group, but several are selected: select one, or write group,topic,partition,offset")
	case len(groups) == 1:
		r.group = groups[0]
	}
	number, err1 := strconv.ParseInt(strings.TrimSpace(row[1]), 10, 32)
	offset, err2 := strconv.ParseInt(strings.TrimSpace(row[2]), 10, 64)
	if err1 != nil || err2 != nil {
		return r, fmt.Errorf(": partition and offset must be numbers in plain digits, not %.40q and %.40q", row[1], row[2])
	}
	topic := strings.TrimSpace(row[0]) // people write spaces after commas, and no topic has any
	r.tp = naming.TopicPartition{Topic: topic, Partition: int32(number)}
	r.offset = offset
	if err := layout.ValidateTopic(r.tp.Topic); err != nil {
		return r, fmt.Errorf(": %w", err)
	}
	return r, nil
}

// exportPlan prints new offsets as CSV, in Kafka's format. That has no way to mark a name as text, so it warns of formulas.
func exportPlan(c *cli.Context, rows []newOffset, withGroups bool) error {
	w := bufio.NewWriter(c.App.Writer)
	warned := map[string]bool{}
	field := func(kind, name string) string {
		if isFormula(name) && !warned[name] {
			warned[name] = true
			warn(c, "a spreadsheet would run the name of the %s %q as a formula: import the columns as text", kind, name)
		}
		return quoteCSV(shown(c.App.Writer, name))
	}
	for _, r := range rows {
		if withGroups {
			fmt.Fprintf(w, "%s,", field("group", r.Group))
		}
		fmt.Fprintf(w, "%s,%d,%d\n", field("topic", r.Topic), r.Partition, r.NewOffset)
	}
	return w.Flush()
}
