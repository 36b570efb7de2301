package avro

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/xrash/smetrics"

	"klogfs/internal/schema"
)

var (
	errTooLarge     = unreadable(fmt.Errorf("it has more than %d MiB", schema.MaxPayload>>20))
	errTooManySteps = errors.New("its unions and defaults take too many steps to encode; tag the unions, or write the missing fields")
)

// unreadable returns the error for a value that exceeds a limit of the decoder.
func unreadable(err error) error { return fmt.Errorf("klogfs couldn't read the value again: %w", err) }

// quoteLong is like quote, but has room for a namespace.
func quoteLong(name string) string {
	const most = 100
	quoted := strconv.Quote(shorten(name, most))
	return `"` + shorten(quoted[1:len(quoted)-1], most) + `"`
}

// quoteAll lists as many names as fit into a line.
func quoteAll(names []string) string {
	const most = 160
	var text strings.Builder
	for i, name := range names {
		if text.Len() > most {
			return fmt.Sprintf("%s and %d more", &text, len(names)-i)
		} else if i > 0 {
			text.WriteString(", ")
		}
		text.WriteString(quoteLong(name))
	}
	return text.String()
}

var formTexts = map[form]string{
	formDate:       `a date such as "2026-12-17"`,
	formTimeOfDay:  `a time of day such as "14:00:00"`,
	formTimestamp:  `a time without a zone, such as "2026-12-17T14:00:00"`,
	formDecimal:    `a decimal number such as "12.50"`,
	formBigDecimal: `a decimal number such as "12.50"`,
	formUUID:       `a UUID such as "00112233-4455-6677-8899-aabbccddeeff"`,
	formDuration:   `a duration such as "P1M2DT3.5S"`,
}

var kindTexts = map[kind]string{
	kindNull: "null", kindBoolean: "true or false", kindInt: "an integer", kindLong: "an integer", kindFloat: "a number",
	kindDouble: "a number", kindBytes: "bytes as a string in base64", kindString: "a string", kindArray: "an array", kindMap: "an object",
}

// describe says which JSON a type takes.
func describe(n *node) string {
	switch l := n.meaning(); {
	case l.utc:
		return `a time with a zone, such as "2026-12-17T14:00:00Z"`
	case l.form != formNone:
		return formTexts[l.form]
	case n.kind == kindFixed:
		return fmt.Sprintf("%d bytes in base64", n.size)
	case n.kind == kindRecord:
		return "an object for the record " + quoteLong(n.typeName())
	case n.kind == kindEnum:
		return "one of the symbols " + quoteAll(n.names)
	case n.kind == kindUnion:
		return "one of the types " + quoteAll(n.names)
	}
	return kindTexts[n.kind]
}

// unknownFieldError makes its text late, because unions discard most of these errors.
type unknownFieldError struct {
	record *node
	name   string
}

func (e *unknownFieldError) Error() string {
	text := "the record " + quoteLong(e.record.typeName()) + " has no such field"
	if similar := mostSimilar(e.name, e.record.names); similar != "" {
		return text + "; did you mean " + quoteLong(similar) + "?"
	}
	return text + "; remove it, or use a schema that has it"
}

// mostSimilar returns the name that a user probably meant, or "".
func mostSimilar(given string, names []string) (best string) {
	const longest = 100
	plain := func(s string) string { return strings.ToLower(strings.ReplaceAll(shorten(s, longest), "_", "")) }
	given, highest := plain(given), 0.85
	for _, name := range names {
		if similarity := smetrics.JaroWinkler(given, plain(name), 0.7, 4); similarity > highest {
			best, highest = name, similarity
		}
	}
	return best
}
