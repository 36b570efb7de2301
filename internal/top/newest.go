package top

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/activity"
)

// mostPartitions is how many partitions of a topic are asked for their newest records.
const mostPartitions = 8

// newestRecords has the records that the details show.
type newestRecords struct {
	newestMsg
	// reading is set while the source is asked.
	reading bool
}

// newestMsg has the newest records of a row, the newest first.
type newestMsg struct {
	row *row
	// sample and logs are the state of the store before the records were read.
	sample  *activity.Sample
	logs    []logEnd
	records []record
	err     error
}

// logEnd changes when a partition has other records.
type logEnd struct {
	tp  naming.TopicPartition
	id  uint32
	end int64
}

type record struct {
	activity.Record
	partition int32
}

// busiest returns the logs of a row that have records, or those of them that get the most.
func busiest(r *row) (logs []logEnd) {
	rows := slices.DeleteFunc(slices.Clone(r.partitions()), func(p *row) bool { return p.part.End <= 0 })
	for _, p := range (&Options{Sort: byIn}).sorted(rows)[:min(len(rows), mostPartitions)] {
		logs = append(logs, logEnd{p.TopicPartition, p.part.ID, p.part.End})
	}
	return logs
}

// readNewest returns a command that reads the records for the details, or nil if they haven't changed.
func (m *model) readNewest() tea.Cmd {
	old, r := &m.newest, m.selected()
	if m.page != pageDetails || old.reading || old.row == r && old.sample == m.table.sample {
		return nil
	}
	msg := newestMsg{row: r, sample: m.table.sample, logs: busiest(r)}
	if old.row == r && old.err == nil && slices.Equal(old.logs, msg.logs) {
		return nil
	}
	old.reading = true
	return func() tea.Msg {
		for _, log := range msg.logs {
			records, err := m.source.Newest(m.ctx, log.tp)
			msg.err = cmp.Or(msg.err, err)
			for _, r := range records {
				msg.records = append(msg.records, record{r, log.tp.Partition})
			}
		}
		if len(msg.logs) > 1 {
			slices.SortStableFunc(msg.records, func(a, b record) int { return cmp.Compare(b.Timestamp, a.Timestamp) })
		}
		return msg
	}
}

// recordLines returns the newest records of a row as a table.
func (m *model) recordLines(r *row) (lines []string) {
	switch n := &m.newest; {
	case n.row != r:
		return []string{styleQuiet.Render("reading the newest records")}
	case n.err != nil:
		lines = append(lines, styleProblem.Render(m.escape(n.err.Error())))
	case len(n.records) == 0:
		return []string{styleQuiet.Render("no records at the end of the log")}
	case len(n.logs) == mostPartitions && len(r.children) > mostPartitions:
		lines = append(lines, styleQuiet.Render(fmt.Sprintf("records of the %d busiest partitions", mostPartitions)))
	}
	cells := [][]string{{"PART", "OFFSET", "TIME", "KEY", "VALUE"}}
	for _, rec := range m.newest.records[:min(len(m.newest.records), m.height)] {
		cells = append(cells, m.recordCells(&rec))
	}
	var widths [4]int
	for _, line := range cells {
		for i := range widths {
			widths[i] = max(widths[i], ansi.StringWidth(line[i]))
		}
	}
	for i, c := range cells {
		place := fmt.Sprintf("%*s  %*s  %-*s  ", widths[0], c[0], widths[1], c[1], widths[2], c[2])
		if content := m.left(c[3], min(widths[3], m.width/5)) + "  " + c[4]; i == 0 {
			lines = append(lines, styleBold.Render(place+content))
		} else {
			lines = append(lines, styleQuiet.Render(place)+content)
		}
	}
	return lines
}

func (m *model) recordCells(r *record) []string {
	cells := []string{strconv.Itoa(int(r.partition)), strconv.FormatInt(r.Offset, 10), m.recordTime(r.Timestamp)}
	if r.Error != "" {
		return append(cells, "", styleProblem.Render(m.escape(r.Error)))
	}
	value := m.preview(r.Value)
	if r.ValueBytes > int64(len(r.Value)) {
		value += styleQuiet.Render(m.more + " " + longBytes(figure(r.ValueBytes)))
	}
	return append(cells, m.preview(r.Key), value)
}

func (m *model) preview(b []byte) string {
	if b == nil {
		return styleQuiet.Render("null")
	}
	return m.escape(string(b))
}

// recordTime returns the local time of a record, with the date unless that is today.
func (m *model) recordTime(ms int64) string {
	t, now := time.UnixMilli(ms), m.table.sample.Started.Add(m.table.sample.Elapsed).Local()
	switch {
	case ms < 0:
		return "-"
	case t.Format(time.DateOnly) == now.Format(time.DateOnly):
		return t.Format(time.TimeOnly)
	}
	return t.Format(time.DateTime)
}
