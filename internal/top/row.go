package top

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/activity"
)

// unknown is a figure that the source can't tell. It is sorted below all others.
var unknown = math.NaN()

func known(v float64) bool { return !math.IsNaN(v) }

func figure(n int64) float64 {
	if n < 0 {
		return unknown
	}
	return float64(n)
}

// plus adds the figures that are known.
func plus(a, b float64) float64 {
	switch {
	case !known(a):
		return b
	case !known(b):
		return a
	}
	return a + b
}

// rates are for each second. in, out and commits count records.
type rates struct{ in, inBytes, out, outBytes, commits float64 }

var unknownRates = rates{unknown, unknown, unknown, unknown, unknown}

// row is a partition, a topic, or the sum of all topics.
type row struct {
	naming.TopicPartition
	name string
	// part is set for a partition. Other rows have children.
	part     *activity.Partition
	children []*row

	rates
	inHistory, outHistory history
	// lag is that of the group that is furthest behind.
	size, lag, mirrorLag float64
	groups               []group
	state                state
}

// group is a consumer group in a row.
type group struct {
	name         string
	lag, commits float64
	// quiet is the seconds since its offset in a partition has last grown.
	quiet float64
}

// commitPause is the longest time between two commits of a group that still consumes, in seconds. Kafka's consumers commit
// every 5 seconds by default.
const commitPause = 6

// advance sets the rate of a group from its growth in the last seconds. The growth is spread over the time since the previous
// commit, and its rate lasts until the next one. Otherwise a steady consumer would jump between 0 and too much. The first
// commit after a pause of over commitPause isn't spread, so its rate is too high.
func (g *group) advance(last group, rate, seconds float64) {
	switch {
	case rate > 0 && last.quiet <= commitPause:
		g.commits, g.quiet = rate*seconds/(last.quiet+seconds), 0
	case rate > 0:
		g.commits, g.quiet = rate, 0
	case rate == 0 && last.quiet+seconds <= commitPause:
		g.commits, g.quiet = last.commits, last.quiet+seconds
	default:
		g.commits = rate
	}
}

func newRow(tp naming.TopicPartition) *row {
	if tp.Partition == wholeTopic {
		return &row{TopicPartition: tp, name: tp.Topic}
	}
	return &row{TopicPartition: tp, name: tp.String()}
}

// measure sets the figures of a partition. The rate of records is that of offsets, so the marker of a transaction counts as
// one.
func (r *row) measure(now *activity.Partition, s step) {
	before := r.part
	if before == nil || before.ID != now.ID || !known(s.seconds) {
		before, s.seconds = now, unknown
	}
	r.part, r.size, r.mirrorLag, r.state = now, figure(now.Bytes), unknown, stateOf(before, now)
	if knowsMirrorLag(now.Mirror) {
		r.mirrorLag = figure(now.Mirror.Records)
	}
	r.rates = rates{in: s.rate(before.End, now.End), inBytes: s.rate(before.AddedBytes, now.AddedBytes), outBytes: unknown}
	if now.AddedBytes == activity.Unknown { // a cluster tells only the size
		r.inBytes = s.rate(before.Bytes, now.Bytes)
	}
	r.measureGroups(before, s.ofCommits())
	r.out = r.commits
	if s.to.CountsReads() {
		if !s.from.CountsReads() {
			s.seconds = unknown
		}
		r.out, r.outBytes = s.rate(before.ReadRecords, now.ReadRecords), s.rate(before.ReadBytes, now.ReadBytes)
	}
	r.finish()
}

// measureGroups sets groups and commits.
func (r *row) measureGroups(before *activity.Partition, s step) {
	last := make(map[string]group, len(r.groups))
	for _, g := range r.groups {
		last[g.name] = g
	}
	r.groups, r.commits = r.groups[:0], unknown
	if known(s.seconds) {
		r.commits = 0
	}
	for _, c := range r.part.Commits {
		g := group{c.Group, unknown, unknown, math.Inf(1)}
		if r.part.End >= 0 {
			g.lag = float64(max(r.part.End-max(c.Offset, 0), 0))
		}
		if i, ok := slices.BinarySearchFunc(before.Commits, c.Group, func(c activity.Commit, name string) int { return strings.Compare(c.Group, name) }); ok {
			g.advance(last[c.Group], s.rate(before.Commits[i].Offset, c.Offset), s.seconds)
		}
		r.groups, r.commits = append(r.groups, g), plus(r.commits, g.commits)
	}
}

// sum sets the figures of a row with children.
func (r *row) sum() {
	r.rates, r.size, r.mirrorLag, r.state = unknownRates, unknown, unknown, stateOK
	groups := map[string]group{}
	for _, c := range r.children {
		r.rates = rates{plus(r.in, c.in), plus(r.inBytes, c.inBytes), plus(r.out, c.out), plus(r.outBytes, c.outBytes), plus(r.commits, c.commits)}
		r.size, r.mirrorLag, r.state = plus(r.size, c.size), plus(r.mirrorLag, c.mirrorLag), max(r.state, c.state)
		for _, g := range c.groups {
			if sum, ok := groups[g.name]; ok {
				g.lag, g.commits = plus(sum.lag, g.lag), plus(sum.commits, g.commits)
			}
			groups[g.name] = g
		}
	}
	r.groups = slices.AppendSeq(r.groups[:0], maps.Values(groups))
	r.finish()
}

// finish sets what follows from the other figures.
func (r *row) finish() {
	slices.SortFunc(r.groups, func(a, b group) int { return cmp.Or(cmp.Compare(b.lag, a.lag), strings.Compare(a.name, b.name)) })
	if r.lag = unknown; len(r.groups) > 0 {
		r.lag = r.groups[0].lag
	}
	r.inHistory.add(r.in)
	r.outHistory.add(r.out)
}

// partitions returns the rows of a topic's partitions, or the row itself.
func (r *row) partitions() []*row {
	if r.part != nil {
		return []*row{r}
	}
	return r.children
}

// history has the last rates, the newest last. Unknown ones are 0.
type history [64]float32

func (h *history) add(rate float64) {
	copy(h[:], h[1:])
	h[len(h)-1] = float32(plus(rate, 0))
}
