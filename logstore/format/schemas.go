package format

import (
	"errors"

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
	// AppendColumn is like AppendKey, or else like AppendValue, but decimals are numbers.
	AppendColumn(dst []byte, r *batch.Record, isKey bool) ([]byte, error)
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

// ErrUnavailable matches an error that doesn't tell whether a schema exists, because its source has failed or refused to answer.
var ErrUnavailable = errors.New("the source of schemas is unavailable")

// A Describer is Schemas that can also tell what an Encoder needs besides the JSON. Its methods are like AppendKey and
// AppendValue. If they append to dst, they also append a JSON object to about.
type Describer interface {
	DescribeKey(dst []byte, about *[]byte, r *batch.Record) ([]byte, error)
	DescribeValue(dst []byte, about *[]byte, r *batch.Record) ([]byte, error)
}

// Formatters has the formatters of one partition.
type Formatters struct {
	plain   Formatter
	current func() Schemas
}

// NewFormatters returns the formatters of a partition. The registry may be nil.
func NewFormatters(tp naming.TopicPartition, r Registry, skipsUndecoded bool) Formatters {
	f := Formatters{plain: Formatter{TopicPartition: tp, SkipsUndecoded: skipsUndecoded}}
	if r != nil {
		f.current = r.For(tp)
	}
	return f
}

// Formatter returns the formatter for a format, with the current schemas.
func (f Formatters) Formatter(format Format) Formatter {
	made := f.plain.In(format)
	if format.Decodes() && f.current != nil {
		made.Schemas = f.current()
	}
	return made
}

// Edition returns the edition of the schemas, or 0 if they are nil.
func (f Formatter) Edition() uint64 {
	if f.Schemas == nil {
		return 0
	}
	return f.Schemas.Edition()
}
