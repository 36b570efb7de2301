package serve

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"klogfs/batch"
	"klogfs/logstore"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// A broker takes some batches that break the format's rules (LogValidator), so clients that send them exist. A log
// refuses them, because its readers rely on those rules. So they are corrected first.

// The position of a batch's attributes, and those that only a log sets: LogAppendTime and the delete horizon.
const (
	attributesAt                   = 21
	logAttributes batch.Attributes = 0x48
)

// appendSent appends a client's batch with the header h. It may change sent.
func (c *conn) appendSent(p *logstore.Partition, h *batch.Header, sent []byte) (partition.AppendInfo, error) {
	sent = sent[:h.Size()]
	if h.Attributes&logAttributes != 0 {
		if !batch.VerifyCRC(sent, h) {
			return partition.AppendInfo{}, fmt.Errorf("%w: %w", txn.ErrInvalidBatch, batch.ErrCRC)
		}
		binary.BigEndian.PutUint16(sent[attributesAt:], uint16(h.Attributes&^logAttributes))
		batch.SetMaxTimestamp(sent, h.MaxTimestamp) // for the checksum
	}
	info, err := p.AppendBatchContext(c.ctx, sent)
	// A broker refuses wrong offsets in a compressed batch, too. The log has verified the checksum.
	if errors.Is(err, batch.ErrOffsetOrder) && h.Attributes.Codec() == batch.CodecNone && int64(len(sent)) <= p.Config().MaxMessageBytes {
		return p.AppendBatchContext(c.ctx, renumber(sent, h))
	}
	return info, err
}

// renumber returns a copy of an uncompressed batch whose offset deltas count from 0. From the first record that it can't
// parse, it changes nothing, so that the log refuses the batch.
func renumber(sent []byte, h *batch.Header) []byte {
	out := slices.Clone(sent[:batch.HeaderSize])
	rest := sent[batch.HeaderSize:]
	var delta []byte
	for i := range int64(h.Count) {
		before, after, size := cutOffsetDelta(rest)
		if size == 0 {
			break
		}
		delta = binary.AppendVarint(delta[:0], i)
		out = binary.AppendVarint(out, int64(len(before)+len(delta)+len(after)))
		out = append(out, before...)
		out = append(out, delta...)
		out = append(out, after...)
		rest = rest[size:]
	}
	out = append(out, rest...)
	renumbered := *h
	renumbered.Length = int32(len(out) - batch.LogOverhead)
	copy(out, renumbered.Frame())
	batch.SetMaxTimestamp(out, h.MaxTimestamp) // for the checksum
	return out
}

// cutOffsetDelta returns the fields of the first record before and after its offset delta, and the size of the record
// with its length. That size is 0 if the record is malformed.
func cutOffsetDelta(records []byte) (before, after []byte, size int) {
	length, start := binary.Varint(records)
	if start <= 0 || length < 1 || length > int64(len(records)-start) {
		return nil, nil, 0
	}
	fields := records[start : start+int(length)]
	_, timestampSize := binary.Varint(fields[1:]) // after the attributes
	if timestampSize <= 0 {
		return nil, nil, 0
	}
	deltaAt := 1 + timestampSize
	_, deltaSize := binary.Varint(fields[deltaAt:])
	if deltaSize <= 0 {
		return nil, nil, 0
	}
	return fields[:deltaAt], fields[deltaAt+deltaSize:], start + len(fields)
}
