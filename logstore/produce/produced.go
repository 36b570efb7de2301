package produce

import (
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/txn"
)

// producedBatch describes a valid batch from a producer or a transaction coordinator.
type producedBatch struct {
	header batch.Header
	// text is the size of the values as lines of text, in bytes. maxTimestamp is the largest
	// timestamp of the records.
	text, maxTimestamp int64
	// marker is the marker in a control batch. It is nil for data.
	marker *txn.Marker
}

// checkProduced validates a batch and decodes its records into d. It ignores the base offset and
// the leader epoch, because the log assigns them. The error wraps txn.ErrInvalidBatch,
// config.ErrInvalidRecord or ErrTooLarge.
func checkProduced(raw []byte, d *batch.Decoding, budget *batch.Budget, c *config.Topic, rules *config.Rules) (producedBatch, error) {
	var b producedBatch
	var err error
	if b.header, err = batch.ParseHeader(raw); err == nil {
		err = checkProducedHeader(&b.header)
	}
	if err != nil {
		return b, invalidBatch(err)
	}
	if err := unpack(raw, &b.header, d, budget, compressedLimit(c)); err != nil {
		return b, err
	}
	if b.header.Attributes.Control() {
		return b, b.readMarker(d)
	}
	return b, b.checkRecords(d, rules, compressedLimit(c))
}

// invalidBatch returns an error that wraps txn.ErrInvalidBatch. The result is never a
// *batch.CorruptionError, because the batch isn't in the log.
func invalidBatch(cause error) error {
	var c *batch.CorruptionError
	if errors.As(cause, &c) {
		return fmt.Errorf("%w: byte %d: %w", txn.ErrInvalidBatch, c.Position, c.Cause)
	}
	return fmt.Errorf("%w: %w", txn.ErrInvalidBatch, cause)
}

// These errors are for headers that are valid in a log, but not in a batch from a producer. They
// follow LogValidator.validateBatch.
var (
	errOldFormat     = errors.New("the message format is not 2")
	errLogAppendTime = errors.New("the timestamp type is LogAppendTime, which only the log may set")
	errDeleteHorizon = errors.New("it has a delete horizon, which only the cleaner may set")
	errRecordCount   = errors.New("it has no records, or the last offset delta doesn't match their number")
	errNoProducer    = errors.New("it is transactional but has no producer ID")
	errNoSequence    = errors.New("it has a producer ID but an invalid epoch or no sequence number")
)

// checkProducedHeader validates the header of a batch from a producer.
func checkProducedHeader(h *batch.Header) error {
	a := h.Attributes
	switch {
	case h.Magic != batch.Magic:
		return errOldFormat
	case a.TimestampType() == batch.LogAppendTime:
		return errLogAppendTime
	case a.HasDeleteHorizon():
		return errDeleteHorizon
	case h.Count < 1 || h.LastOffsetDelta != h.Count-1:
		return errRecordCount
	case a.Control() && (h.Count != 1 || !a.Transactional()):
		return txn.ErrMarker
	case a.Transactional() && h.ProducerID < 0:
		return errNoProducer
	case h.ProducerID >= 0 && (h.ProducerEpoch < -1 || h.BaseSequence < 0 && !a.Control()):
		return errNoSequence
	}
	return nil
}

// checkRecords validates each record against the topic's configuration.
func (b *producedBatch) checkRecords(d *batch.Decoding, rules *config.Rules, limit recordLimit) error {
	b.maxTimestamp = -1
	next := b.header.BaseOffset
	var r batch.Record
	var refused RecordErrors
	for d.Records.Next(&r) {
		if r.Offset != next {
			return invalidBatch(batch.ErrOffsetOrder)
		}
		if int64(r.Size()) > limit.bytes {
			return limit.exceeded(fmt.Sprintf("record of %d bytes", r.Size()))
		}
		if r.HeaderCount() > batch.MaxHeaders {
			return invalidBatch(batch.ErrTooManyHeaders)
		}
		if err := rules.Check(r.Timestamp, r.Key != nil); err != nil && len(refused) < mostRecordErrors {
			refused = append(refused, RecordError{int32(next - b.header.BaseOffset), explainTimestamp(err, r.Timestamp)})
		}
		next++
		b.text += int64(len(r.Value)) + 1
		b.maxTimestamp = max(b.maxTimestamp, r.Timestamp)
	}
	if err := d.Records.Err(); err != nil {
		return explainUnpacking(err, &b.header, d, limit)
	}
	if len(refused) > 0 {
		return refused
	}
	d.Records.Reset()
	return nil
}

// readMarker reads the record of a control batch.
func (b *producedBatch) readMarker(d *batch.Decoding) error {
	var r batch.Record
	if !d.Records.Next(&r) || d.Records.Next(new(batch.Record)) || d.Records.Err() != nil {
		return invalidBatch(txn.ErrMarker)
	}
	marker, err := txn.ParseMarker(&r)
	if err != nil {
		return invalidBatch(err)
	}
	b.marker, b.maxTimestamp = &marker, r.Timestamp
	return nil
}
