package view

import (
	"context"
	"errors"
	"sync/atomic"

	"klogfs/logstore/format"
)

const (
	// decodingCost is about how many times as long measuring takes if records have schemas.
	decodingCost = 16
)

// usualText is how much text is allowed for each byte of the log that may then be measured at once.
var usualText = [format.Count]int64{format.Decoded: 4, format.JSONL: decodingCost, format.Rows: 8}

// errTooLong is returned if a text would take too long to measure.
var errTooLong = errors.New("too long to measure")

// atOnce returns how many bytes of the log can be measured while somebody waits.
func (v *View) atOnce(withSchemas bool) int64 {
	if withSchemas {
		return v.views.opts.MeasureAtOnce / decodingCost
	}
	return v.views.opts.MeasureAtOnce
}

// measureAtOnce returns the length of the text, or errTooLong. left is how many bytes of the log aren't measured.
//
// Only measuring shows whether the records have schemas, and how much text these make of a small, compressed log. So it may
// give up. What it has measured is kept.
func (v *View) measureAtOnce(ctx context.Context, left int64) (int64, error) {
	schemas := v.format.Schemas
	if left > v.atOnce(schemas != nil && schemas.InUse()) {
		return 0, errTooLong
	}
	g := v.newGoal(wholeText)
	if schemas != nil {
		g.allowed = &allowance{schemas: schemas}
		if most := v.atOnce(true); left <= most {
			g.allowed.left.Store(most * usualText[v.format.Format])
		}
	}
	return v.size(ctx, g)
}

// An allowance is how many bytes of text may still be measured if schemas are in use. Nil has no limit.
type allowance struct {
	schemas format.Schemas
	left    atomic.Int64
}

// spend counts text that was measured, and reports whether more may be.
func (a *allowance) spend(text int64) bool {
	return a == nil || !a.schemas.InUse() || a.left.Add(-text) > 0
}
