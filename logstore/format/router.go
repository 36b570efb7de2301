package format

// A Router may send a record to another partition than the partitioner has chosen, or refuse it. It is safe for
// concurrent use.
type Router interface {
	// Route returns one of some partitions. named is the JSON of the line's field "partition", or nil if it has none.
	Route(r *ProducerRecord, named []byte, chosen, partitions int) (int, error)
}

// Partition returns the JSON of the field "partition" in the last line, or nil if that has none.
func (p *Parser) Partition() []byte { return p.partition }
