package cli

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source/reset"
	"klogfs/logstore"
)

// readPlan adds the offsets of --from-file, in the format of --export: topic, partition, offset. If there are several groups,
// the group comes first.
func readPlan(c *cli.Context, p *reset.Plan, groups []string) error {
	name := c.String("from-file")
	text, err := usertext.ReadFile(name, usertext.MaxList)
	if err != nil {
		return err
	}
	if c.IsSet("topic") {
		warn(c, "--topic has no effect with --from-file: all partitions in the file are reset")
	}
	selected := map[string]bool{}
	for _, group := range groups {
		selected[group] = true
	}
	rows := csv.NewReader(bytes.NewReader(text))
	rows.FieldsPerRecord, rows.ReuseRecord = -1, true
	others := 0
	for {
		row, err := rows.Read()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
		line, _ := rows.FieldPos(0)
		if isBlankOrHeader(row) {
			continue
		}
		r, err := parsePlanRow(row, groups)
		if err != nil {
			return usage("%s: line %d%v", name, line, err)
		}
		if !selected[r.group] {
			others++
			continue
		}
		if err := p.AddOffset(c.Context, r.group, r.tp, r.offset); err != nil {
			return fmt.Errorf("%s: line %d: %w", name, line, err)
		}
	}
	if len(p.Offsets) == 0 || others > 0 {
		warn(c, "%s has offsets for %s, and %s for others", name, plural(len(p.Offsets), "selected group", "selected groups"), plural(others, "line", "lines"))
	}
	return nil
}

func isBlankOrHeader(row []string) bool {
	joined := strings.ToLower(strings.Join(strings.Fields(strings.Join(row, ",")), ""))
	return strings.Trim(joined, ",") == "" || joined == "topic,partition,offset" || joined == "group,topic,partition,offset"
}

type planRow struct {
	group  string
	tp     logstore.TopicPartition
	offset int64
}

// parsePlanRow parses a row. Its errors go on after the number of the line.
func parsePlanRow(row, groups []string) (r planRow, err error) {
	switch {
	case len(row) == 4:
		r.group, row = row[0], row[1:]
	case len(row) != 3:
		return r, errors.New(" is not [group,]topic,partition,offset: remove other lines, and separate the fields with commas, not semicolons or tabs")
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
	r.tp, r.offset = logstore.TopicPartition{Topic: strings.TrimSpace(row[0]), Partition: int32(number)}, offset
	if err := logstore.ValidateTopic(r.tp.Topic); err != nil {
		return r, fmt.Errorf(": %w", err)
	}
	return r, nil
}
