package batch

import "context"

// GoOn sets the end offset of the log before the next batch.
//
// Deprecated: use [Scanner.ContinueAt].
func (s *Scanner) GoOn(next int64) { s.ContinueAt(next) }

// Overdraw returns a context whose decoders act as if Decoder.Overdraws were set.
//
// Deprecated: set [Decoder.Overdraws].
func Overdraw(ctx context.Context) context.Context { return context.WithValue(ctx, overdraws{}, true) }

type overdraws struct{}
