package load

import (
	"context"
	"sync"

	"klogfs/internal/source/recent"
)

// schemaCheck warns if the input begins with plain JSON, and the topic's values have schemas. It reads the topic in the background.
type schemaCheck struct {
	// hasSchemas is like that of a recent.Reader. Nothing is checked if it is nil.
	hasSchemas func(ctx context.Context, topic string, mayWrite func()) bool
	// isDecided is set once the check has begun, or the first lines haven't needed it.
	isDecided bool
	// writable is nil until the check has begun, and is closed when new records no longer hide the topic's own.
	writable chan struct{}
	running  sync.WaitGroup
}

// begin looks at lines before they are encoded.
func (s *schemaCheck) begin(ctx context.Context, c chunk, opts *Options) {
	if s.isDecided || s.hasSchemas == nil {
		return
	}
	end := recent.PlainJSON(&opts.Syntax, c.text)
	if end == 0 {
		return
	}
	_, rest := c.cut(c.startOfLine(end))
	w := recent.SchemasWarning
	message := warningText(c.in, rest.firstLine(), w.Message, w.Advice.ForCommand())
	s.isDecided = true
	s.writable = make(chan struct{})
	mayWrite := sync.OnceFunc(func() { close(s.writable) })
	s.running.Go(func() {
		if s.hasSchemas(ctx, opts.Topic, mayWrite) {
			opts.Warn(message)
		}
	})
}

// awaitWritable returns when lines may be stored.
func (s *schemaCheck) awaitWritable() {
	s.isDecided = true
	if s.writable != nil {
		<-s.writable
	}
}
