package produce

import (
	"context"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// AppendBatch appends a record batch that a producer has sent in a produce request, or a control
// batch from a transaction coordinator. The log assigns the offsets and the leader epoch. The
// topic's configuration determines the codec and the timestamps. AppendBatch doesn't change raw.
//
// If it returns an error, nothing was stored. The error wraps txn.ErrInvalidBatch,
// RecordErrors with config.ErrInvalidRecord, ErrTooLarge, or one of the errors of Append.
func (p *Producer) AppendBatch(raw []byte) (partition.AppendInfo, error) {
	return p.AppendBatchContext(context.Background(), raw)
}

// AppendBatchContext is like AppendBatch. The context limits how long it waits until it can decompress the batch.
func (p *Producer) AppendBatchContext(ctx context.Context, raw []byte) (partition.AppendInfo, error) {
	config := p.Env.Config.Load()
	e := newEncoder(config, p.Shared.Now())
	defer e.release()
	b, err := p.encodeProduced(ctx, raw, e, config)
	if err != nil {
		return partition.AppendInfo{}, fmt.Errorf("append to %s: %w", p.Name(), err)
	}
	return p.AppendProduced(&b.header, b.marker, e.data, e.batches, e.now)
}

// encodeProduced validates a batch and adds it to the encoder. When it returns, the memory for
// decoding the batch is free again, so the caller doesn't hold it while it waits for other
// appends.
func (p *Producer) encodeProduced(ctx context.Context, raw []byte, e *encoder, c *config.Topic) (producedBatch, error) {
	h, _ := batch.ParseHeader(raw) // checkProduced returns the error
	if h.Attributes.Codec() != batch.CodecNone || c.Recompress && c.Compression != batch.CodecNone {
		if err := awaitTurn(ctx); err != nil {
			return producedBatch{}, err
		}
		defer endTurn()
	}
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	b, err := checkProduced(raw, d, p.Shared.Segments.Budget, c, &e.rules)
	if err == nil {
		err = e.addProduced(raw, &b, d, c)
	}
	return b, err
}

// addProduced adds a validated batch. If compression.type demands another codec, it compresses the
// records again. It doesn't change control batches. This follows
// LogValidator.validateMessagesAndAssignOffsetsCompressed.
func (e *encoder) addProduced(raw []byte, b *producedBatch, d *batch.Decoding, c *config.Topic) error {
	h := &b.header
	if c.Recompress && h.Attributes.Codec() != c.Compression && b.marker == nil {
		return e.recompress(b, d, c)
	}
	if err := e.checkSize(h.Size()); err != nil {
		return err
	}
	start := len(e.data)
	e.data = append(e.data, raw[:h.Size()]...)
	if h.MaxTimestamp != b.maxTimestamp {
		batch.SetMaxTimestamp(e.data[start:], b.maxTimestamp)
	}
	e.batches = append(e.batches, segment.Batch{Size: h.Size(), Text: b.text, Records: int64(h.Count), MaxTimestamp: b.maxTimestamp})
	return nil
}
