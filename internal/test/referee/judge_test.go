package referee

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"testing"
)

// A demand is what a reader must do with an offset.
type demand int

const (
	forbidden demand = iota
	allowed
	required
)

// An expectation is what one read of one log must give.
type expectation struct {
	log     *log
	demands []demand // by the offsets of the history
	// first is where the read begins at the earliest, and last is its last required record, or -1.
	first, last int64
	// translate gives the offset that a record has on the route.
	translate func(offset int64) int64
}

// expect returns what a reader must get from a log on a route.
func expect(l *log, q *question, r *reader, o *outlet) *expectation {
	x := &expectation{log: l, demands: make([]demand, l.end()), last: -1}
	x.translate = func(offset int64) int64 { return o.translate(l, offset) }
	removable := l.removable()
	exists := func(e entry) bool { return l.isCommitted(e) || !o.isRenumbered() }
	end := l.end()
	stopsAtOpen := q.committed && !o.abortsOpen && (!o.passesOpen || q.from == fromGroup)
	mayPassOpen := o.mayPassOpen && q.from != fromGroup
	if stopsAtOpen && !mayPassOpen {
		end = l.stable()
	}
	x.first = q.offsetIn(l)
	for q.from == fromTime && x.first < end && l.entries[x.first].time < q.time {
		x.first++
	}
	// A search by time can end at any entry up to the first one that is surely there.
	begun := q.from != fromTime
	for offset := x.first; offset < end; offset++ {
		e := l.entries[offset]
		if !begun && r.searchesStable && offset >= l.stable() {
			break
		}
		begun = begun || e.time >= q.time && exists(e) && !removable[offset]
		switch {
		case e.marker, !exists(e):
		case q.committed && !l.isCommitted(e) && !r.showsAborted:
		case q.from == fromTime && e.time < q.time && r.filtersByTime:
		case removable[offset], !begun, stopsAtOpen && offset >= l.stable():
			x.demands[offset] = allowed
		default:
			x.demands[offset] = required
			x.last = offset
		}
	}
	return x
}

// A fault is the first thing that is wrong in a read.
type fault struct {
	// at is the offset in the history up to which the read was right.
	at   int64
	text string
	kind faultKind
}

type faultKind int

const (
	wrongRecord faultKind = iota
	// wrongOutcome: the reader got an aborted record, or lacks one of a committed transaction.
	wrongOutcome
	wentBack
	stopped
)

// judge returns nil if a read is right.
func (x *expectation) judge(got *result, clock clock) *fault {
	next := x.first
	demands := slices.Clone(x.demands)
	fail := func(kind faultKind, format string, args ...any) *fault {
		return &fault{next, fmt.Sprintf(format, args...), kind}
	}
	for _, r := range got.Records {
		if r.Key != nil && *r.Key == fillerKey {
			continue
		}
		offset := r.offsetInHistory()
		if offset < 0 || offset >= x.log.end() {
			return fail(wrongRecord, "got %s, which isn't in the history", r)
		}
		if offset < next {
			return fail(wentBack, "got offset %d, but was at %d", offset, next)
		}
		if demands[offset] == forbidden {
			return fail(x.kindAt(offset), "got offset %d, which %s", offset, x.whyForbidden(offset))
		}
		if i := slices.Index(demands[next:offset], required); i >= 0 {
			skipped := next + int64(i)
			return fail(x.kindAt(skipped), "skipped offset %d, and went on at %d", skipped, offset)
		}
		if want := x.record(offset, clock); !reflect.DeepEqual(r, want) {
			return fail(wrongRecord, "got %s, want %s", r, want)
		}
		if newest := x.log.newestOfKey(offset); newest > offset && demands[newest] == allowed {
			demands[newest] = required // a tombstone may only go after the values before it
		}
		next = offset + 1
	}
	if got.Error != "" {
		return fail(stopped, "failed at offset %d of %d: %s", next, x.last, got.Error)
	}
	if next <= x.last {
		return fail(stopped, "ended at offset %d of %d, without an error", next, x.last)
	}
	return nil
}

func (x *expectation) kindAt(offset int64) faultKind {
	if x.log.entries[offset].txn != nil {
		return wrongOutcome
	}
	return wrongRecord
}

// lacksOnlyTransactions reports whether all required records from an offset on are in transactions.
func (x *expectation) lacksOnlyTransactions(from int64) bool {
	for offset := from; offset <= x.last; offset++ {
		if x.demands[offset] == required && x.log.entries[offset].txn == nil {
			return false
		}
	}
	return true
}

func (x *expectation) whyForbidden(offset int64) string {
	switch e := x.log.entries[offset]; {
	case x.log.isAborted(e):
		return "was aborted"
	case x.log.isOpen(e):
		return "is in an open transaction"
	case offset >= x.log.stable():
		return "isn't stable"
	}
	return "is too old"
}

func (x *expectation) record(offset int64, clock clock) record {
	e := x.log.entries[offset]
	headers := [][2]string{{offsetHeader, strconv.FormatInt(offset, 10)}}
	return record{Offset: x.translate(offset), Timestamp: clock[e.time], Key: e.key, Value: e.value, Headers: headers}
}

// offsetInHistory returns -1 if the record doesn't say.
func (r record) offsetInHistory() int64 {
	if len(r.Headers) != 1 {
		return -1
	}
	offset, err := strconv.ParseInt(r.Headers[0][1], 10, 64)
	if err != nil {
		return -1
	}
	return offset
}

func (r record) String() string {
	text, _ := json.Marshal(r) // it has only numbers and strings
	return string(text)
}

// TestJudge shows that the judge can fail.
func TestJudge(t *testing.T) {
	aborted, open := &transaction{aborts: true}, &transaction{end: never}
	a, b := new("a"), new("b")
	l := &log{topic: &topic{compacted: true}, now: 1, entries: []entry{
		{key: a}, {key: b}, {key: b, txn: aborted}, {marker: true, txn: aborted}, {key: a}, {key: a, txn: open}, {key: b},
	}}
	x := expect(l, &question{from: fromStart, committed: true}, &reader{}, &outlet{})
	read := func(offsets ...int64) *result {
		var got result
		for _, offset := range offsets {
			got.Records = append(got.Records, x.record(offset, clock{1}))
		}
		return &got
	}
	for _, right := range []*result{read(0, 1, 4), read(1, 4)} {
		if f := x.judge(right, clock{1}); f != nil {
			t.Errorf("%v: %s", right, f.text)
		}
	}
	changed, failed := read(1, 4), read(1, 4)
	changed.Records[1].Value = new("")
	failed.Error = "an error"
	for _, wrong := range []*result{read(), read(0, 1), read(0, 4), read(1, 1, 4), read(1, 0, 4), read(1, 2, 4), read(1, 4, 6), changed, failed} {
		if x.judge(wrong, clock{1}) == nil {
			t.Errorf("%v has passed", wrong)
		}
	}

	passed := expect(l, &question{from: fromStart, committed: true}, &reader{}, &outlet{passesOpen: true})
	if passed.judge(read(1, 4, 6), clock{1}) != nil || passed.judge(read(1, 4), clock{1}) == nil || passed.judge(read(1, 4, 5, 6), clock{1}) == nil {
		t.Error("without a writer, a read must have the records behind an open transaction, and none of its own")
	}

	l.losesTombstones = true
	l.entries[5].txn = nil
	l.entries[6].value = b
	expired := expect(l, &question{from: fromStart}, &reader{}, &outlet{})
	if expired.judge(read(6), clock{1}) != nil || expired.judge(read(0, 6), clock{1}) == nil {
		t.Error("a tombstone may be missing exactly if the earlier records of its key are")
	}
}
