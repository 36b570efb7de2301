package produce

import "fmt"

// A warning is about a line that is stored, but probably not as the user means it.
type warning struct {
	end int // the position after the line in the input; 0 if there is no such line
	// These are the arguments of Host.Warn.
	message, detail string
}

// The kinds of warnings. A writer gives one of each.
const (
	oddTimestamp = iota
	ignoredField
	warningKinds
)

// warnings has the first warning of each kind.
type warnings [warningKinds]warning

// noteIgnored keeps the first line whose field "decoded" was edited in vain.
func (e *encodedLines) noteIgnored(end int) {
	if field := e.parser.Ignored(); field != "" && e.warnings[ignoredField].end == 0 {
		detail := fmt.Sprintf("%q is stored, and decoded.%[1]s differs from it; to store that, remove %[1]q with jq -c 'del(.%[1]s)'", field)
		e.warnings[ignoredField] = warning{end, `the field "decoded" is ignored`, detail}
	}
}
