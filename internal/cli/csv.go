package cli

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"

	"klogfs/internal/base/usertext"
)

type csvRow struct {
	// line is the number of the line in which the row begins.
	line   int
	fields []string
}

// parseCSV parses a text whose lines end with LF, CRLF or CR, and may begin with a byte order mark. It skips empty lines.
func parseCSV(text string) (rows []csvRow, _ error) {
	r := csv.NewReader(strings.NewReader(normalizeCSV(text)))
	r.FieldsPerRecord = -1
	for {
		fields, err := r.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if e, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, fmt.Errorf(`line %d has a stray quote: put the whole field in quotes, and write "" for a quote in it`, e.StartLine)
		}
		line, _ := r.FieldPos(0)
		rows = append(rows, csvRow{line, fields})
	}
}

// normalizeCSV prepares a text for package csv. That knows neither byte order marks nor lines that end with CR. It also drops
// the CR of a CRLF between quotes, which would change the name of a group.
func normalizeCSV(text string) string {
	const bom = usertext.BOM
	outside := strings.NewReplacer("\r\n"+bom, "\n", "\r"+bom, "\n", "\n"+bom, "\n", "\r\n", "\n", "\r", "\n")
	var out strings.Builder
	quoted := false
	for part := range strings.SplitAfterSeq(strings.TrimPrefix(text, bom), `"`) {
		if quoted {
			out.WriteString(strings.ReplaceAll(part, "\r\n", "\r\r\n"))
		} else {
			out.WriteString(outside.Replace(part))
		}
		quoted = !quoted
	}
	return out.String()
}

// quoteCSV returns a text as a field. Unlike csv.Writer, it also quotes a byte order mark, so that parseCSV keeps it.
func quoteCSV(text string) string {
	if strings.ContainsAny(text, "\",\r\n"+usertext.BOM) || strings.IndexFunc(text, unicode.IsSpace) == 0 {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}

// isFormula reports whether a spreadsheet may run a text that it finds in a CSV file.
func isFormula(text string) bool { return text != "" && strings.Contains("=+-@\t\r", text[:1]) }
