package produce

import (
	"bytes"
	"fmt"
)

// A Warning is about a line that is stored, but probably not as the user means it.
type Warning struct {
	// End is the position after the line in the input. It is 0 if there is no such line.
	End int
	// These are the arguments of Host.Warn.
	Message, Detail string
}

// The kinds of warnings. A writer gives one of each.
const (
	ignoredField = iota
	missingSeparator
	spreadsheetQuotes
	cutKey
	emptyRow
	otherEncoding
	replacedBytes
	warningKinds
)

// warnings has the first warning of each kind.
type warnings [warningKinds]Warning

// noteIgnored keeps the first line whose field "decoded" was edited in vain.
func (e *encodedLines) noteIgnored(end int) {
	if field := e.parser.Ignored(); field != "" && e.warnings[ignoredField].End == 0 {
		detail := fmt.Sprintf("%q is stored, and decoded.%[1]s differs from it. If you have edited that, remove %[1]q with jq -c 'del(.%[1]s)'. "+
			"For a record from another registry, use klogfs produce --%[1]s-schema", field)
		e.warnings[ignoredField] = Warning{End: end, Message: "decoded." + field + " is ignored", Detail: detail}
	}
}

// noteKeyless keeps the first line that should have a key, but lacks the separator.
func (e *encodedLines) noteKeyless(line []byte, end int) {
	if separator := e.syntax.Separator; e.warnings[missingSeparator].End == 0 && !bytes.Contains(line, separator) {
		message := fmt.Sprintf("the separator %q is missing", separator)
		e.warnings[missingSeparator] = Warning{End: end, Message: message, Detail: "the whole line is the value, and the key is null"}
	}
}
