package produce

import (
	"cmp"
	"errors"

	"klogfs/logstore/partition"
)

// The status of a target names the last bad line, and the lines that were lost with it. A script may send those again. So
// once a repeated write has stored some of them, the status must change.

// A refusingTarget can tell what its status shows.
type refusingTarget interface {
	Refused() *partition.RefusedLine
}

// refuse puts the error for a bad line into the status.
func (w *LineWriter) refuse(lost *LostLines) {
	w.refused = partition.RefusedLine{Format: w.syntax.Format.String(), Line: lost.Line, From: lost.From, To: lost.To, Cause: lost.Err.Error()}
	w.to.Refuse(w.refused)
}

// noteBadLine notes that the next line is left out because of an error, which may be nil. It joins the bad lines before it.
func (r *repeatedWrite) noteBadLine(cause error) {
	line := r.w.lines + 1
	if r.bad != nil && r.bad.To == line-1 {
		r.bad.To = line
	} else if lost, ok := errors.AsType[*LostLines](cause); ok && lost.Line == line {
		r.bad = &LostLines{Err: lost.Err, Line: line, From: line, To: line, target: lost.target}
	}
}

// narrowLoss makes the last error name only the line that was left out in its middle. The rest of that line may get the error, too.
func (r *repeatedWrite) narrowLoss() {
	lost := *cmp.Or(r.bad, r.w.loss)
	lost.From = r.w.lines + 1
	lost.To = lost.From
	r.w.loss = &lost
}

// amendRefused takes the lines out of the status that a repeated write may have stored. It has begun after a number of lines.
func (r *repeatedWrite) amendRefused(after int64) {
	w := r.w
	if r.bad != nil {
		w.refuse(r.bad)
		return
	}
	mayHaveStored := w.lines > after || w.partial != nil
	to, ok := w.to.(refusingTarget)
	if !ok || !mayHaveStored || w.refused.To <= after {
		return
	}
	if shown := to.Refused(); shown != nil && *shown == w.refused { // otherwise it is that of another writer
		w.to.Refuse(partition.RefusedLine{})
	}
}
