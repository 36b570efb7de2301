package produce

// A Warning is about a line that is stored, but probably not as the user means it.
type Warning struct {
	// End is the position after the line in the input. It is 0 if there is no such line.
	End int
	// These are the arguments of Host.Warn.
	Message, Detail string
}

// The kinds of warnings. A writer gives one of each.
const (
	oddTimestamp = iota
	warningKinds
)

// warnings has the first warning of each kind.
type warnings [warningKinds]Warning
