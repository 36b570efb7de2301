// Package grouplag tells how far a consumer group is behind in each partition. klogfs groups describe prints its rows, and
// a mount shows them in a group's status.json.
//
//	row.go   a row's offsets and member
//	age.go   what must be read from the log: the age of the oldest unread record, deleted records, open transactions
package grouplag

import (
	"slices"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
)

// A Row describes a group in one partition. What doesn't exist or is unknown is null.
type Row struct {
	Group         string  `json:"group"`
	Topic         string  `json:"topic"`
	Partition     int32   `json:"partition"`
	LeaderEpoch   *int32  `json:"leaderEpoch"`
	CurrentOffset *int64  `json:"currentOffset"`
	LogEndOffset  *int64  `json:"logEndOffset"`
	Lag           *int64  `json:"lag"`
	ConsumerID    *string `json:"consumerId"`
	Host          *string `json:"host"`
	ClientID      *string `json:"clientId"`
	// Age is nil until AddAges is called.
	*Age

	// countsFromStart is set if all records are unread while nothing is committed. Kafka's tool shows no lag then.
	countsFromStart bool
}

// Rows returns a row for each partition that has a commit or a member, or is among others, sorted. In the others, a group
// without a commit begins at the log start offset.
func Rows(
	group string, commits map[naming.TopicPartition]groups.Committed, members map[naming.TopicPartition]source.Member,
	others []naming.TopicPartition,
) []*Row {
	isOther := map[naming.TopicPartition]bool{}
	for _, tp := range slices.Concat(source.SortedPartitions(commits), source.SortedPartitions(members)) {
		isOther[tp] = false
	}
	for _, tp := range others {
		isOther[tp] = true
	}
	rows := make([]*Row, 0, len(isOther))
	for _, tp := range source.SortedPartitions(isOther) {
		row := &Row{Group: group, Topic: tp.Topic, Partition: tp.Partition, countsFromStart: isOther[tp]}
		commit, hasCommit := commits[tp]
		if hasCommit {
			row.CurrentOffset = &commit.Offset
		}
		if hasCommit && commit.LeaderEpoch >= 0 {
			row.LeaderEpoch = &commit.LeaderEpoch
		}
		if m, ok := members[tp]; ok {
			row.ConsumerID = &m.ID
			row.Host = &m.Host
			row.ClientID = &m.ClientID
		}
		rows = append(rows, row)
	}
	return rows
}

// TopicPartition returns the row's partition.
func (row *Row) TopicPartition() naming.TopicPartition {
	return naming.TopicPartition{Topic: row.Topic, Partition: row.Partition}
}

// SetEnd sets the log end offset, which may be nil, and the lag.
func (row *Row) SetEnd(end *int64) {
	row.LogEndOffset = end
	if row.CurrentOffset != nil && end != nil {
		row.Lag = new(*end - *row.CurrentOffset)
	}
}
