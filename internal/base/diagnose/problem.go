// Package diagnose says what is wrong with the input of a producer, where, and what to do. It also recognizes input that isn't
// what its format expects. klogfs produce and the files of a mount share it, and each words the result for its own users.
package diagnose

import (
	"cmp"
	"fmt"
)

// Advice says what to do, if that depends on how the user writes.
type Advice struct {
	// Mount is for the files of a mount.
	Mount string
	// Command is for klogfs produce. If it is empty, Mount applies there too.
	Command string
}

// Always returns advice that applies to a mount and to the command.
func Always(text string) Advice { return Advice{Mount: text} }

// ForCommand returns the advice for klogfs produce.
func (a Advice) ForCommand() string { return cmp.Or(a.Command, a.Mount) }

// A Problem is the error for a text that is refused.
type Problem struct {
	// Byte counts from 1 in the text that was parsed. It is 0 if the problem has no position.
	Byte   int
	Reason string
	Advice Advice
	// Err is the cause, or nil. Reason has its text.
	Err error
}

// At returns a problem at a position that counts from 0.
func At(position int, format string, args ...any) *Problem {
	return &Problem{Byte: position + 1, Reason: fmt.Sprintf(format, args...)}
}

// Error returns the position, the reason and the advice for a mount.
func (p *Problem) Error() string {
	text := join(p.Reason, p.Advice.Mount)
	if p.Byte == 0 {
		return text
	}
	return fmt.Sprintf("byte %d: %s", p.Byte, text)
}

// ForCommand returns the reason and the advice for klogfs produce, which tells the position itself.
func (p *Problem) ForCommand() string { return join(p.Reason, p.Advice.ForCommand()) }

// Unwrap returns Err.
func (p *Problem) Unwrap() error { return p.Err }

func join(reason, advice string) string {
	if advice == "" {
		return reason
	}
	return reason + "; " + advice
}
