package produce

import (
	"slices"

	"klogfs/batch"
	"klogfs/logstore/config"
)

// recompress adds a validated batch with the topic's codec.
func (e *encoder) recompress(b *producedBatch, d *batch.Decoding, c *config.Topic) error {
	h := &b.header
	if c.Compression != batch.CodecNone {
		size := d.Records.Size()
		if err := e.tryInParts(&d.Records); err != nil {
			return explainUnpacking(err, h, d, compressedLimit(c))
		}
		e.data = slices.Grow(e.data, batch.HeaderSize+size) // growing in steps would take several times as much
	}
	e.opts.Transactional = h.Attributes.Transactional()
	e.opts.Producer = &batch.Producer{ID: h.ProducerID, Epoch: h.ProducerEpoch, BaseSequence: h.BaseSequence}
	e.begin()
	var r batch.Record
	var headers []batch.RecordHeader
	for d.Records.Next(&r) {
		headers = r.AppendHeaders(headers[:0])
		e.builder.Append(r.Timestamp, r.Key, r.Value, headers)
		if c.Compression == batch.CodecNone && int64(e.builder.Len()) > c.MaxMessageBytes {
			break // finish refuses the batch
		}
	}
	if err := d.Records.Err(); err != nil { // a large batch was decompressed again, and the context has ended
		return explainUnpacking(err, h, d, compressedLimit(c))
	}
	e.text = b.text
	return e.finish()
}

// tryInParts refuses a very large batch whose parts are too large after compression. Compressing it as a whole takes
// memory for all its records, which a batch that is refused shouldn't get.
func (e *encoder) tryInParts(records *batch.Records) error {
	const mostUntried, partSize = 32 << 20, 8 << 20
	if records.Size() <= mostUntried {
		return nil
	}
	defer records.Reset()
	var r batch.Record
	var headers []batch.RecordHeader
	var part batch.Builder
	buf := make([]byte, 0, 2*partSize)
	size := 0
	for more := records.Next(&r); more; {
		part.Begin(buf[:0], e.opts)
		for ; more && part.Len() < partSize; more = records.Next(&r) {
			headers = r.AppendHeaders(headers[:0])
			part.Append(r.Timestamp, r.Key, r.Value, headers)
		}
		var err error
		if buf, err = part.Finish(); err != nil {
			return err
		}
		size += len(buf)
		if err := e.checkSize(size); err != nil {
			return err
		}
	}
	return records.Err()
}
