package format

import (
	"errors"
	"iter"
)

// ErrUnchecked is wrapped by the errors of a Router that say nothing about a record, because the topic can't be read now.
var ErrUnchecked = errors.New("the topic's records can't be checked")

// A Router knows the records that a topic has. It chooses the partitions of new ones, and refuses those that don't belong
// there. It is safe for concurrent use.
type Router interface {
	// Inspect gets a sample of some lines before any of them is routed, each with the position after it. With an error, it
	// returns the position after the line that is refused.
	Inspect(s *Syntax, partitions int, sample iter.Seq2[int, []byte]) (end int, err error)
	// Route returns one of some partitions. keyless is the partition for a record without a key. Plain lines aren't routed.
	Route(r *ProducerRecord, from Origin, partitions, keyless int) (int, error)
	// CheckAges is called before records are stored that have their own timestamps. Retention deletes the records before the
	// time expiry. With an error, CheckAges returns the index of the first age that is refused.
	CheckAges(expiry int64, ages []Age) (refused int, err error)
}

// Origin is what a line says about its record.
type Origin struct {
	// Partition is the JSON of the field "partition", or nil if the line has none.
	Partition []byte
	// IsEncoded is set if an Encoder has chosen the schema of the value, or that it has none.
	IsEncoded bool
}

// Origin returns that of the last line.
func (p *Parser) Origin() Origin { return p.origin }

// Age describes the new records of one partition. Its timestamps are −1 if there is no such record.
type Age struct {
	Partition int
	// Expired is the timestamp of the first record, if retention would delete that.
	Expired int64
	// Retained is the timestamp of the first record that retention keeps.
	Retained int64
}
