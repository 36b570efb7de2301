package batch

// GoOn sets the end offset of the log before the next batch.
//
// Deprecated: use [Scanner.ContinueAt].
func (s *Scanner) GoOn(next int64) { s.ContinueAt(next) }
