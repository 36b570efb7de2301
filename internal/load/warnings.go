package load

import (
	"fmt"
	"sync"

	"klogfs/logstore/produce"
)

// warn gives a warning, unless one with this message was given.
func (e *encoder) warn(in *Input, line int64, message, detail string) {
	if !e.warned[message] {
		e.warned[message] = true
		e.opts.Warn(warningText(in, line, message, detail))
	}
}

func warningText(in *Input, line int64, message, detail string) string {
	return fmt.Sprintf("%s: line %d: %s: %s", in.name, line, message, detail)
}

// oneAtATime makes the functions that report safe for concurrent use.
func oneAtATime(opts *Options) {
	var mu sync.Mutex
	warn := opts.Warn
	badLine := opts.BadLine
	opts.Warn = func(message string) {
		mu.Lock()
		defer mu.Unlock()
		warn(message)
	}
	opts.BadLine = func(err error) {
		mu.Lock()
		defer mu.Unlock()
		badLine(err)
	}
}

// warnAt gives a warning about a line of a chunk.
func (e *encoder) warnAt(c chunk, w produce.Warning) {
	if w.End > 0 && !e.warned[w.Message] {
		_, rest := c.cut(c.startOfLine(w.End))
		e.warn(c.in, rest.firstLine(), w.Message, w.Detail)
	}
}
