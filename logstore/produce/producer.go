package produce

import (
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// Producer appends records to one log.
type Producer struct {
	*partition.Log
	// refused is the last line that a LineWriter has refused.
	refused partition.LastRefused
	// gatherings has one gathering for each format of lines.
	gatherings [format.Count]gathering
}

// New returns a Producer that appends to a log.
func New(log *partition.Log) *Producer { return &Producer{Log: log} }

// Refused returns the last line that a LineWriter has refused, or nil.
func (p *Producer) Refused() *partition.RefusedLine { return p.refused.Load() }
