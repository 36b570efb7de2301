package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
)

// A toolTable is a table in the layout of Kafka's scripts.
type toolTable struct {
	columns []toolColumn
	rows    [][]string
	// alwaysEscapes escapes names also in a pipe. Without it, scripts get them byte for byte.
	alwaysEscapes bool
}

type toolColumn struct {
	// title has a space if the cells have several words. Then they are printed as they are, and else as names.
	title string
	// width is the least width. A longer cell widens the column.
	width  int
	hidden bool
}

// noValue is in a cell whose value doesn't exist or is unknown.
const noValue = "-"

// add adds a row with a cell for each column, also for hidden ones.
func (t *toolTable) add(cells ...string) { t.rows = append(t.rows, cells) }

// print prints the titles and the rows. The last column isn't padded.
func (t *toolTable) print(w io.Writer) error {
	lines := make([]strings.Builder, 1+len(t.rows))
	last := len(t.columns) - 1
	for t.columns[last].hidden {
		last--
	}
	for i, column := range t.columns[:last+1] {
		if column.hidden {
			continue
		}
		cells := []string{column.title}
		for _, row := range t.rows {
			text := row[i]
			switch {
			case strings.Contains(column.title, " "):
			case t.alwaysEscapes:
				text = escapedCell(text)
			default:
				text = nameCell(w, text)
			}
			cells = append(cells, text)
			column.width = max(column.width, len(text))
		}
		for line, text := range cells {
			if i == last {
				fmt.Fprintln(&lines[line], text)
			} else {
				fmt.Fprintf(&lines[line], "%-*s ", column.width, text)
			}
		}
	}
	for i := range lines {
		if _, err := io.WriteString(w, lines[i].String()); err != nil {
			return err
		}
	}
	return nil
}

// printAfterBlank prints an empty line and the table, as kafka-consumer-groups.sh does for most.
func (t *toolTable) printAfterBlank(w io.Writer) error {
	fmt.Fprintln(w)
	return t.print(w)
}

// valueCell returns the cell for a value that may be missing.
func valueCell[T any](value *T) string {
	if value == nil {
		return noValue
	}
	return fmt.Sprint(*value)
}

// orUnknown returns the cell for a figure that exists, but may not have been read.
func orUnknown(cell string, isUnknown bool) string {
	if isUnknown {
		return "unknown"
	}
	return cell
}

// unknowns counts the partitions for which a figure can't be read, and keeps the first cause.
type unknowns struct {
	count int
	first error
}

func (u *unknowns) add(cause error) {
	u.count++
	u.first = cmp.Or(u.first, cause)
}

func (u *unknowns) warn(c *cli.Context, what string) {
	if u.count > 0 {
		warn(c, "%s for %s: %v", what, usertext.Count(u.count, "partition", "partitions"), u.first)
	}
}
