package top

import (
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/activity"
)

// table has the rows for the last sample.
type table struct {
	// sample is nil before the first one.
	sample *activity.Sample
	// total is the sum of the topics, which are its children.
	total row
	rows  map[naming.TopicPartition]*row
}

// wholeTopic is the partition number in the row of a topic.
const wholeTopic = -1

// update computes all rows from a new sample. Rows keep their history as long as their name exists.
func (t *table) update(s *activity.Sample) {
	step, old := stepBetween(t.sample, s), t.rows
	t.sample, t.rows, t.total.children = s, make(map[naming.TopicPartition]*row, len(old)), nil
	keep := func(tp naming.TopicPartition) *row {
		r := old[tp]
		if r == nil {
			r = newRow(tp)
		}
		t.rows[tp], r.children = r, nil
		return r
	}
	var topic *row
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if topic == nil || topic.Topic != p.Topic {
			topic = keep(naming.TopicPartition{Topic: p.Topic, Partition: wholeTopic})
			t.total.children = append(t.total.children, topic)
		}
		r := keep(naming.TopicPartition{Topic: p.Topic, Partition: p.Number})
		r.measure(p, step)
		topic.children = append(topic.children, r)
	}
	for _, topic := range t.total.children {
		topic.sum()
	}
	t.total.sum()
}

// forgetRates is called when a sample has failed. The sizes and lags stay as they were last seen.
func (t *table) forgetRates() {
	for _, r := range t.rows {
		r.rates = unknownRates
	}
	t.total.rates = unknownRates
}

// step is the time between two samples.
type step struct {
	from, to *activity.Sample
	// seconds is unknown if the samples can't be compared.
	seconds float64
}

func stepBetween(from, to *activity.Sample) step {
	if from == nil || !from.Started.Equal(to.Started) || to.Elapsed <= from.Elapsed {
		return step{to, to, unknown}
	}
	return step{from, to, (to.Elapsed - from.Elapsed).Seconds()}
}

// ofCommits returns the step between the readings of the commits. If the groups are slow to answer, two samples have
// the same reading.
func (s step) ofCommits() step {
	between := (s.to.Elapsed - s.to.CommitsAge) - (s.from.Elapsed - s.from.CommitsAge)
	if known(s.seconds) && s.from.HasCommits && s.to.HasCommits && between > 0 {
		return step{s.from, s.to, between.Seconds()}
	}
	return step{s.from, s.to, unknown}
}

// rate returns how fast a number has grown. It is unknown if the number has shrunk.
func (s step) rate(from, to int64) float64 {
	if from < 0 || to < from {
		return unknown
	}
	return float64(to-from) / s.seconds
}
