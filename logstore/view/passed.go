package view

import (
	"context"
	"slices"
	"sync"

	"klogfs/batch"
	"klogfs/internal/base/fingerprint"
	"klogfs/logstore/partition"
)

// A text that has left out the records of a partition.Passed transaction is wrong once that is committed. Its views then
// fail, and new views get a new text.

// passedSet has the transactions whose records a text has left out.
type passedSet struct {
	// mu is held while the log is asked, so nobody sees a commit before the text has noted the transaction.
	mu  sync.Mutex
	all []*partition.Passed
}

// passes reports whether the text leaves out a batch because its transaction is passed.
func (t *segmentText) passes(h *batch.Header) bool {
	if !h.Attributes.Transactional() || t.selection.isStable() {
		return false
	}
	t.passed.mu.Lock()
	defer t.passed.mu.Unlock()
	passed := t.views.Log.Passed(h)
	if passed != nil && !slices.Contains(t.passed.all, passed) {
		t.passed.all = append(t.passed.all, passed)
	}
	return passed != nil
}

// passedTxns returns the transactions that the text has left out.
func (t *segmentText) passedTxns() []*partition.Passed {
	t.passed.mu.Lock()
	defer t.passed.mu.Unlock()
	return t.passed.all
}

// lacksCommitted reports whether the text lacks records that are committed now.
func (t *segmentText) lacksCommitted() bool {
	return slices.ContainsFunc(t.passedTxns(), (*partition.Passed).IsCommitted)
}

// confirmPassed is like checkPassed, but locks mu. It must be called after text was read.
func (v *View) confirmPassed(ctx context.Context) error {
	if !v.views.Log.HasPassed() {
		return nil
	}
	if err := v.mu.Lock(ctx); err != nil {
		return err
	}
	defer v.mu.Unlock()
	return v.checkPassed()
}

// checkPassed returns an error if the view lacks records that are committed now. The caller must hold mu.
func (v *View) checkPassed() error {
	if !v.views.Log.HasPassed() {
		return nil
	}
	for _, p := range v.pieces {
		if p.text == nil {
			continue
		}
		for _, passed := range p.text.passedTxns() {
			if !slices.Contains(v.passed, passed) {
				v.passed = append(v.passed, passed)
			}
		}
	}
	for _, passed := range v.passed {
		if err := passed.Check(v.views.Log.Name()); err != nil {
			return err
		}
	}
	return nil
}

// leftOut returns a number for the transactions whose records the text lacks. It is 0 if there are none, so both isolation
// levels then have the same numbering.
func (v *View) leftOut() int64 {
	log := v.views.Log
	passed := log.PassedOffsets()
	if v.selection.isStable() {
		passed = nil
	}
	if !log.ReadsCommitted() || len(passed) == 0 && !log.Txns.HasAborted() {
		return 0
	}
	return int64(fingerprint.Of(append(passed, -1)...))
}
