package fs

import (
	"maps"
	"time"

	"klogfs/logstore/format"
)

// refillTime is how long an empty budget takes to be full again.
const refillTime = 10 * time.Minute

// budget is what may be measured for programs that haven't opened a file. The zero value is full. It is not safe for
// concurrent use.
//
// Records are paid for once for all their formats, so that a copy of a directory gets the same treatment for each file.
type budget struct {
	spent   float64 // bytes of logs
	updated time.Time
	paid    map[records]*payment
}

type payment struct {
	bytes int64
	at    time.Time
	used  [format.Count]bool
}

// spend pays for measuring some bytes of a view's log, and reports whether the budget of a size had enough.
func (b *budget) spend(view measuredView, bytes, size int64, now time.Time) bool {
	b.spent = max(b.spent-float64(size)*float64(now.Sub(b.updated))/float64(refillTime), 0)
	b.updated = now
	maps.DeleteFunc(b.paid, func(_ records, p *payment) bool { return now.Sub(p.at) > refillTime })
	p, due := b.paid[view.records], bytes
	if p != nil && !p.used[view.format] {
		due = max(bytes-p.bytes, 0)
	}
	if b.spent+float64(due) > float64(size) {
		return false
	}
	b.spent += float64(due)
	if p == nil {
		p = &payment{at: now}
		if b.paid == nil {
			b.paid = map[records]*payment{}
		}
		b.paid[view.records] = p
	}
	p.bytes = max(p.bytes, bytes)
	return true
}

// used is called when a view is measured. Before that, an interrupted program may try again for free.
func (b *budget) used(view measuredView) {
	if p := b.paid[view.records]; p != nil {
		p.used[view.format] = true
	}
}
