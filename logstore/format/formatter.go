package format

import (
	"errors"
	"iter"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
)

// A Formatter formats the records of one partition. Formatters that are equal make the same text.
type Formatter struct {
	Format Format
	naming.TopicPartition
	// Schemas decode the records that have a schema ID. If they are nil, such records are like all others.
	Schemas Schemas
	// SkipsUndecoded makes the format Rows leave out the records whose values can't be decoded.
	SkipsUndecoded bool
}

// In returns the formatter for another format.
func (f Formatter) In(other Format) Formatter {
	if f.Format = other; !other.Decodes() {
		f.Schemas = nil
	}
	return f
}

// MaxBatchText limits the text that AppendRecords makes. A schema can turn a small batch into gigabytes.
const MaxBatchText = 16 * MaxUnsplit

// ErrLongText is returned by AppendRecords if the batch must be formatted record by record.
var ErrLongText = errors.New("too much text for one batch")

// AppendRecords appends the text of a decoded batch's records to dst. If it fails, it returns dst
// without changes.
func (f Formatter) AppendRecords(dst []byte, recs *batch.Records) ([]byte, error) {
	if f.Format == Values {
		return recs.AppendValues(dst, 0)
	}
	w := textWriter{b: dst, kept: partsFor(recs), batchFacts: f.factsOf(recs)}
	var r batch.Record
	for recs.Next(&r) {
		if len(w.b)-len(dst) > MaxBatchText {
			recs.Reset()
			return dst, ErrLongText
		}
		f.write(&w, &recs.Header, &r)
	}
	if err := recs.Err(); err != nil {
		return dst, err
	}
	return w.b, nil
}

// AppendRecord appends the line of one record, with its newline, to dst.
func (f Formatter) AppendRecord(dst []byte, h *batch.Header, r *batch.Record) []byte {
	w := textWriter{b: dst}
	f.write(&w, h, r)
	return w.b
}

// A Writer is faster than its Formatter for many records. It is not safe for concurrent use.
type Writer struct {
	format Formatter
	text   textWriter
}

// NewWriter returns a writer for the records of the formatter's partition.
func (f Formatter) NewWriter() *Writer {
	return &Writer{format: f, text: textWriter{kept: new(commonParts)}}
}

// BeginBatch makes the writer faster for the records of a batch, of which none was read yet. It must get no others until EndBatch.
// The result is true if none has anything to decode.
func (w *Writer) BeginBatch(recs *batch.Records) (isPlain bool) {
	w.text.batchFacts = w.format.factsOf(recs)
	return w.text.isPlain
}

// EndBatch lets the writer take any records again.
func (w *Writer) EndBatch() { w.text.batchFacts = batchFacts{} }

// AppendRecord is like that of the Formatter.
func (w *Writer) AppendRecord(dst []byte, h *batch.Header, r *batch.Record) []byte {
	w.text.b = dst
	w.format.write(&w.text, h, r)
	return w.text.b
}

// Pieces returns the text that AppendRecord appends, in pieces of limited size. Use it for large
// records, whose text can be several times as long. A piece is valid until the next one.
func (f Formatter) Pieces(h *batch.Header, r *batch.Record) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		w := textWriter{b: make([]byte, 0, 2*pieceSize), emit: yield}
		f.write(&w, h, r)
		w.flush()
	}
}

// Size returns the length of the text that AppendRecord appends.
func (f Formatter) Size(h *batch.Header, r *batch.Record) int64 {
	if f.Format == Rows {
		return rowSize(&f, r)
	}
	var s Sizes
	s.add(&f, batchFacts{}, emptyLineSize(f.TopicPartition, h), r)
	return s[f.Format]
}

func (f *Formatter) write(w *textWriter, h *batch.Header, r *batch.Record) {
	switch f.Format {
	case JSONL:
		w.writeJSON(f, h, r)
	case TSV:
		w.tsvKey(r.Key)
		w.writeByte('\t')
		w.tsvField(r.Value)
	case Decoded:
		w.writeDecodedValue(f, r)
	case Rows:
		w.writeRowOrReason(f, r)
		return
	case Values, Count:
		w.writeBytes(r.Value)
	}
	w.writeByte('\n')
}
