package groups

// ResetPastEnd resets the offsets that are past the ends of the logs.
//
// Deprecated: Settle and BeforeAppend also reset the offsets in open transactions.
func (g *Groups) ResetPastEnd() {
	g.committing.Lock()
	defer g.committing.Unlock()
	g.resetAll()
}
