package format

import (
	"klogfs/batch"
	"klogfs/internal/kafka/naming"
)

// A Registry has the schemas that records refer to.
type Registry interface {
	// For returns a function that returns the current schemas of a partition. It returns the same ones as long as all of
	// their answers still hold. It may wait a moment to find out.
	For(tp naming.TopicPartition) func() Schemas
}

// Schemas decode the records of one partition. They look up a schema when a record first needs it, and keep the answer,
// also if it is an error. So the text of a record never changes, nor does its position in a file. Schemas are comparable,
// and safe for concurrent use.
type Schemas interface {
	// HasID reports whether the key or the value of a record has a schema ID.
	HasID(r *batch.Record) bool
	// AppendKey and AppendValue append one line of JSON to dst. They append nothing if they fail, or if there is no ID.
	AppendKey(dst []byte, r *batch.Record) ([]byte, error)
	AppendValue(dst []byte, r *batch.Record) ([]byte, error)
	// MayHaveID is false if no unread record has an ID in its key, or in its value, as far as these are asked for. It is much
	// faster than HasID for each record.
	MayHaveID(recs *batch.Records, keys, values bool) bool
	// CheckValue returns an error if AppendValue fails only because the source of the schema can't be reached.
	CheckValue(r *batch.Record) error

	// Edition is different for all Schemas of a partition.
	Edition() uint64
	// InUse reports whether a schema was found. From then on, formatting is much slower.
	InUse() bool
	// Save returns the answers so far, to be saved with lengths of text.
	Save() string
	// Confirm reports whether these schemas give the answers that Save has returned, in this process or another one.
	Confirm(answers string) bool
}

// A Describer is Schemas that can also tell what an Encoder needs besides the JSON. Its methods are like AppendKey and
// AppendValue. If they append to dst, they also append a JSON object to about.
type Describer interface {
	DescribeKey(dst []byte, about *[]byte, r *batch.Record) ([]byte, error)
	DescribeValue(dst []byte, about *[]byte, r *batch.Record) ([]byte, error)
}

// Formatters has the formatters of one partition.
type Formatters struct {
	tp      naming.TopicPartition
	current func() Schemas
}

// NewFormatters returns the formatters of a partition. The registry may be nil.
func NewFormatters(tp naming.TopicPartition, r Registry) Formatters {
	if r == nil {
		return Formatters{tp, func() Schemas { return nil }}
	}
	return Formatters{tp, r.For(tp)}
}

// Formatter returns the formatter for a format, with the current schemas.
func (f Formatters) Formatter(format Format) Formatter {
	if !format.Decodes() {
		return Formatter{format, f.tp, nil}
	}
	return Formatter{format, f.tp, f.current()}
}

// Edition returns the edition of the schemas, or 0 if they are nil.
func (f Formatter) Edition() uint64 {
	if f.Schemas == nil {
		return 0
	}
	return f.Schemas.Edition()
}
