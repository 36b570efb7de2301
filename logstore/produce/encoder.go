package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/segment"
)

// A batch is finished when it reaches this size, in bytes before compression. BatchBytes is the
// default of Kafka's producer (batch.size). It is small, because looking up a record reads the whole
// batch. Larger batches compress better.
const (
	BatchBytes           = 16 << 10
	compressedBatchBytes = 64 << 10
)

// codecOverhead is an upper limit on the bytes that a codec adds to a batch that it can't compress.
const codecOverhead = 128

// encoder encodes records as record batches for one partition. Encoders come from a pool.
type encoder struct {
	builder batch.Builder
	// data contains the finished batches, one after the other.
	data    []byte
	batches []segment.Batch
	// consumed has an entry for each batch: the position in the input after its last record.
	consumed []int

	opts       batch.BuilderOptions
	rules      config.Rules
	targetSize int // size at which a batch is finished
	// The maximum sizes of a batch.
	maxMessageBytes, segmentBytes int64
	limit                         recordLimit

	now  int64
	text int64 // size of the values in the open batch as lines of text
	open bool  // whether a batch has been started
	// dry is set if the records are only checked. Those that are sure to fit are then not encoded.
	dry bool
	age age

	// stored is how many batches the partition has, and err why it may lack the others.
	stored int
	err    error
	// sending is set while a Pipeline has the batches in flight.
	sending sending
}

var encoders = sync.Pool{New: func() any { return new(encoder) }}

func (e *encoder) release() { e.releaseTo(&encoders, batch.KeptBuffer) }

// releaseTo keeps a buffer of up to size bytes for the next user of a pool.
func (e *encoder) releaseTo(pool *sync.Pool, size int) {
	if cap(e.data) > size {
		e.data = nil
	}
	pool.Put(e)
}

func newEncoder(c *config.Topic, now int64) *encoder {
	return encoders.Get().(*encoder).reset(c, now)
}

func (e *encoder) reset(c *config.Topic, now int64) *encoder {
	e.data, e.batches, e.consumed = e.data[:0], e.batches[:0], e.consumed[:0]
	e.opts = batch.BuilderOptions{Codec: c.Compression, Level: c.CompressionLevel}
	most := min(c.MaxMessageBytes, c.SegmentBytes)
	e.targetSize = int(min(BatchBytes, most))
	if c.Compression != batch.CodecNone {
		e.targetSize = int(min(compressedBatchBytes, most-codecOverhead))
	}
	e.maxMessageBytes, e.segmentBytes = c.MaxMessageBytes, c.SegmentBytes
	e.now, e.open, e.limit = now, false, limitOf(c)
	e.rules = c.Rules(now)
	e.dry = false
	e.age = newAge(c, now)
	e.stored = 0
	e.err = nil
	return e
}

// enlarge lets batches grow up to a size, if the topic allows it.
func (e *encoder) enlarge(size int64) {
	most := min(e.maxMessageBytes, e.segmentBytes, size)
	if e.opts.Codec != batch.CodecNone {
		most -= most/32 + codecOverhead // the overhead grows with the number of blocks
	}
	e.targetSize = int(most)
}

// reserve makes room for the batches of some bytes of lines. Growing in steps would leave several times as much garbage.
func (e *encoder) reserve(size int) {
	size += size / 8
	if e.opts.Codec != batch.CodecNone { // only the open batch has its full size
		size = min(size, 2*e.targetSize)
	}
	if cap(e.data)-len(e.data) < size {
		e.data = slices.Grow(e.data, size+size/32) // the next lines may be a few more
	}
}

// addLines adds lines[from:to] as values, and finishes the batch.
func (e *encoder) addLines(lines []byte, from, to int) error {
	if err := e.rules.Check(e.now, false); err != nil && from < to {
		return &inputError{from + bytes.IndexByte(lines[from:to], '\n') + 1, err}
	}
	for from < to {
		e.begin()
		n := e.builder.AppendLines(e.now, lines[from:to], e.targetSize)
		if n == 0 {
			if err := e.finish(); err != nil {
				return err
			}
			continue
		}
		if from += n; n > e.targetSize { // then it is a single line
			if err := e.checkRecord(n - len("\n")); err != nil {
				return &inputError{from, err}
			}
		}
		e.added(n, from)
	}
	return e.finish()
}

// addValue adds a record with a value. end is the position after it in the input.
func (e *encoder) addValue(value []byte, end int) error {
	if err := cmp.Or(e.rules.Check(e.now, false), e.checkRecord(len(value))); err != nil {
		return &inputError{end, err}
	}
	e.begin()
	e.builder.AppendValue(e.now, value)
	e.added(len(value)+1, end)
	return nil
}

// addRecord adds a record. end is the position after it in the input.
func (e *encoder) addRecord(r *format.ProducerRecord, end int) error {
	return e.addRecordAt(r.TimestampOr(e.now), r, end)
}

// addRecordAt is like addRecord, but uses the given timestamp as it is. 0 means 1970, and -1 means
// no timestamp.
func (e *encoder) addRecordAt(timestamp int64, r *format.ProducerRecord, end int) error {
	if err := e.rules.Check(timestamp, r.Key != nil); err != nil {
		return &inputError{end, explainTimestamp(err, timestamp)}
	}
	if e.dry && (e.surelyFits(batch.HeaderSize, r) || batch.HeaderSize+batch.RecordSize(0, 0, r.Key, r.Value, r.Headers) <= e.targetSize) {
		return nil
	}
	mayBeFull := e.open && e.builder.Count() > 0 && !e.surelyFits(e.builder.Len(), r)
	if mayBeFull && e.builder.LenWith(timestamp, r.Key, r.Value, r.Headers) > e.targetSize {
		if err := e.finish(); err != nil {
			return err
		}
	}
	e.begin()
	e.builder.Append(timestamp, r.Key, r.Value, r.Headers)
	e.added(len(r.Value)+1, end)
	return nil
}

// surelyFits reports whether a record fits into a batch of some size by far. That saves computing its own size.
func (e *encoder) surelyFits(size int, r *format.ProducerRecord) bool {
	const otherFields = 64
	return len(r.Headers) == 0 && size+len(r.Key)+len(r.Value)+otherFields <= e.targetSize
}

// checkRecord returns ErrTooLarge if a record's key, value and headers are too large before compression. Without
// compression, checkSize tells more.
func (e *encoder) checkRecord(size int) error {
	if int64(size) > e.limit.bytes && e.opts.Codec != batch.CodecNone {
		return e.limit.exceeded(fmt.Sprintf("record of %d bytes", size))
	}
	return nil
}

// begin starts a batch if none is open.
func (e *encoder) begin() {
	if e.open {
		return
	}
	e.builder.Begin(e.data, e.opts)
	e.consumed = append(e.consumed, 0)
	e.open, e.text = true, 0
}

// added updates text and consumed after records were added to the open batch.
func (e *encoder) added(text, end int) {
	e.text += int64(text)
	e.consumed[len(e.consumed)-1] = end
}

// finish finishes the open batch, if there is one.
func (e *encoder) finish() error {
	if !e.open {
		return nil
	}
	e.open = false
	start, records, end := len(e.data), e.builder.Count(), e.consumed[len(e.consumed)-1]
	var err error
	if e.data, err = e.builder.Finish(); err != nil {
		return &inputError{end, err}
	}
	size := len(e.data) - start
	if err := e.checkSize(size); err != nil {
		return &inputError{end, err}
	}
	e.batches = append(e.batches, segment.Batch{Size: size, Text: e.text, Records: int64(records), MaxTimestamp: e.builder.MaxTimestamp()})
	return nil
}

// checkSize returns ErrTooLarge if a batch exceeds max.message.bytes or segment.bytes.
func (e *encoder) checkSize(size int) error {
	key, most := "max.message.bytes", e.maxMessageBytes
	if e.segmentBytes < most {
		key, most = "segment.bytes", e.segmentBytes
	}
	if int64(size) > most {
		return fmt.Errorf("record batch of %d bytes is over %s (%d): %w", size, key, most, ErrTooLarge)
	}
	return nil
}

// appendFrom appends the finished batches of another encoder.
func (e *encoder) appendFrom(other *encoder) {
	e.batches = append(e.batches, other.batches...)
	e.consumed = append(e.consumed, other.consumed...)
	e.data = append(e.data, other.data...)
	e.age.add(other.age.expired, other.age.expiredEnd)
	e.age.add(other.age.retained, 0)
}

// resender is a Log that can take batches again which it has not confirmed, and still stores them only once.
type resender interface {
	// StoreAgain is like StoreBatches. It returns ErrUnconfirmed if it can no longer tell what is stored.
	StoreAgain(ctx context.Context, data []byte, batches []segment.Batch, now int64) (int, error)
}

// store appends the batches that the partition doesn't have yet.
func (e *encoder) store(ctx context.Context, to Log) error {
	if e.stored == len(e.batches) && e.err == nil {
		return nil
	}
	data := e.data
	for _, b := range e.batches[:e.stored] {
		data = data[b.Size:]
	}
	var n int
	if e.sending != nil {
		n, e.err = e.sending.Wait(ctx)
		e.sending = nil
	} else if !errors.Is(e.err, ErrUnconfirmed) {
		n, e.err = to.StoreBatches(ctx, data, e.batches[e.stored:], e.now)
	} else if again, ok := to.(resender); ok {
		n, e.err = again.StoreAgain(ctx, data, e.batches[e.stored:], e.now)
	}
	e.stored += n
	return e.err
}

// inputError is returned for a part of the input that can't be encoded.
type inputError struct {
	end   int // the position after that part
	cause error
}

func (e *inputError) Error() string { return e.cause.Error() }

func (e *inputError) Unwrap() error { return e.cause }
