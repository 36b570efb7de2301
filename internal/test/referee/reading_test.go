package referee

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"klogfs/batch"
)

// A reading is a question that was put to a reader on a route.
type reading struct {
	outlet   *outlet
	reader   *reader
	question *question
	expected []*expectation
	// headersBefore tells whether a cleaner has changed a log during the read.
	headersBefore map[*log][]batch.Header

	// done is closed when the reader has answered.
	done    chan struct{}
	results []result
	err     error
	hung    bool
}

// ask lets some readers answer all questions, side by side, and judges them.
func (r *run) ask(t *testing.T, o *outlet, readers []*reader, questions []*question) {
	t.Helper()
	for _, q := range questions {
		var readings []*reading
		for _, rd := range readers {
			if q.from != fromGroup || !rd.lacksGroups {
				readings = append(readings, r.begin(o, rd, q))
			}
		}
		for _, g := range readings {
			r.judge(t, g)
		}
		if t.Failed() && slices.ContainsFunc(readings, func(g *reading) bool { return g.hung }) {
			t.Fatal("a reader has hung, so the other questions are left out")
		}
	}
}

// begin starts to read the logs in which the reader must get a record.
func (r *run) begin(o *outlet, rd *reader, q *question) *reading {
	g := &reading{outlet: o, reader: rd, question: q, done: make(chan struct{})}
	req := &request{
		Address: o.address, Isolation: isolation(q.committed), From: q.from, Time: r.clock[q.time], Group: groups[q.group],
		MaxBytes: q.maxBytes, Follows: q.follows, Seconds: 60,
	}
	if q.follows {
		req.Seconds = 180
	}
	for _, l := range q.logs {
		x := expect(l, q, rd, o)
		mayHang := rd.failsAtEmptyBatches && l.compacted || rd.mixesUpAborts && l.abortsOverlap
		if x.last < 0 || q.follows && mayHang { // a hang looks like waiting for the act
			continue
		}
		g.expected = append(g.expected, x)
		p := part{Topic: o.prefix + l.name, Partition: l.partition, Last: x.translate(x.last)}
		if q.from == fromOffset {
			p.Offset = x.translate(x.first)
		}
		req.Parts = append(req.Parts, p)
	}
	go func() {
		defer close(g.done)
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Duration(req.Seconds)*time.Second)
		defer cancel()
		g.err = g.noteHeaders(ctx)
		if g.err == nil && len(req.Parts) > 0 {
			g.results, g.err = rd.read(ctx, req)
		}
		g.hung = ctx.Err() != nil
	}()
	return g
}

// judge waits for a reading, and reports each fault that has no excuse.
func (r *run) judge(t *testing.T, g *reading) {
	t.Helper()
	<-g.done
	name := g.reader.name
	if g.err != nil {
		t.Errorf("%s, %s: %v", name, g.question, g.err)
		return
	}
	if r.verdicts[name] == nil {
		r.verdicts[name] = map[string]int{}
	}
	count := r.tallies[g.reader]
	count.reads += len(g.expected)
	for i, x := range g.expected {
		f := x.judge(&g.results[i], r.clock)
		if f == nil {
			r.verdicts[name]["right"]++
		} else if excuse := r.excuse(t, g, x, &g.results[i], f); excuse != "" {
			r.verdicts[name]["excused, "+excuse]++
			if excuse != brokerFindsNothing {
				count.excused++
			}
		} else {
			r.verdicts[name]["wrong"]++
			t.Errorf("%s, %s, %s: %s", name, g.question, x.log, f.text)
		}
	}
	r.tallies[g.reader] = count
}

func (r *run) report() {
	for _, name := range slices.Sorted(maps.Keys(r.verdicts)) {
		r.t.Logf("reads of %s: %v", name, r.verdicts[name])
		if r.verdicts[name]["right"] == 0 {
			r.t.Errorf("%s has read nothing right", name)
		}
	}
}
