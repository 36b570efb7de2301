package partition

import (
	"errors"
	"fmt"
	"math"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// ErrOtherHistory is returned for fetched batches that can't follow the last batch of a log.
var ErrOtherHistory = errors.New("the leader's log doesn't continue the copy")

// Fetched is record batches as the leader of a partition has them. The zero value has none.
type Fetched struct {
	// Data has the batches, and Headers their headers.
	Data    []byte
	Headers []batch.Header
}

// Parse replaces the batches by those in the answer to a fetch, which may end within a batch. It stops before a
// damaged batch, and returns an error if that is the first one.
func (f *Fetched) Parse(data []byte) error {
	f.Data, f.Headers = nil, f.Headers[:0]
	for rest := data; len(rest) >= batch.LogOverhead && batch.StatedSize(rest) <= int64(len(rest)); rest = data[len(f.Data):] {
		h, err := batch.ParseHeader(rest)
		if err == nil && !batch.VerifyCRC(rest, &h) {
			err = batch.ErrCRC
		}
		n, damaged := len(f.Headers), err != nil
		if n == 0 && damaged {
			return err
		}
		if n > 0 && (damaged || !follows(&h, &f.Headers[n-1])) {
			return nil //nolint:nilerr // the next fetch begins with this batch
		}
		f.Data, f.Headers = data[:len(f.Data)+h.Size()], append(f.Headers, h)
	}
	return nil
}

// follows reports whether a batch can be appended together with the one before it.
func follows(h, before *batch.Header) bool {
	return h.BaseOffset >= before.NextOffset() && fitsSegmentAt(h, before.NextOffset())
}

// fitsSegmentAt reports whether a segment with a base offset can have a batch. Its indexes have offsets of 32 bits.
func fitsSegmentAt(h *batch.Header, base int64) bool { return h.LastOffset()-base <= math.MaxInt32 }

// HasGaps reports whether the leader's cleaner has removed records at or after the offset that was fetched.
func (f *Fetched) HasGaps(offset int64) bool {
	for i := range f.Headers {
		h := &f.Headers[i]
		if h.LeastOffset() > offset || !h.Wrapper() && h.Count <= h.LastOffsetDelta {
			return true
		}
		offset = h.NextOffset()
	}
	return false
}

// AppendFetched appends batches without changing them (UnifiedLog.appendAsFollower). Offsets may be missing before
// and between them. After an error, the log may have the first ones, and the next call completes its indexes. Only
// one goroutine may call it at a time.
//
// A new segment begins at the end of the log, even if its first batch begins later. So recovery can tell the
// leader's gaps from batches that a crash has removed at the end of a segment.
func (p *Log) AppendFetched(f *Fetched) error {
	switch end := p.EndOffset(); {
	case len(f.Headers) == 0:
	case f.Headers[0].BaseOffset < end:
		return fmt.Errorf("%w: it has a batch that begins at offset %d, but the copy ends at %d", ErrOtherHistory, f.Headers[0].BaseOffset, end)
	case !fitsSegmentAt(&f.Headers[0], end):
		if err := p.skipTo(f.Headers[0].BaseOffset); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkWritable(); err != nil {
		return err
	}
	if err := p.writeFetched(f.Data, f.Headers); err != nil {
		return err
	}
	if err := p.active().WriteAborted(); err != nil || len(f.Headers) == 0 {
		return err
	}
	p.lastFetched, p.unmarked = f.Headers[len(f.Headers)-1], p.unmarked+int64(len(f.Data))
	return nil
}

// skipTo begins a segment after a gap that is too long to be within one.
func (p *Log) skipTo(base int64) error {
	if err := p.Sync(); err != nil {
		return err
	}
	if err := p.Shared.AllowGaps(map[*Log]int64{p: p.LogStartOffset()}); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkWritable(); err != nil {
		return err
	}
	return p.rollTo(base)
}

// writeFetched writes batches, with one write for each segment and leader epoch. The caller must hold mu.
func (p *Log) writeFetched(data []byte, headers []batch.Header) error {
	batches, markers, err := describeFetched(data, headers, p.EndOffset())
	if err == nil {
		err = p.cutTornTail()
	}
	for err == nil && len(batches) > 0 {
		n, size := p.active().Fit(batches[:sameEpoch(headers)], p.Shared.Now())
		if n == 0 {
			err = p.rollLocked()
			continue
		}
		if err := p.followEpoch(&headers[0]); err != nil {
			return err
		}
		err = p.writeActive(data[:size], batches[:n], func() {
			for i := range headers[:n] {
				p.addProduced(&headers[i], markers[headers[i].BaseOffset])
			}
			p.noteFetched(headers[:n])
		})
		data, headers, batches = data[size:], headers[n:], batches[n:]
	}
	return err
}

// describeFetched describes batches for a log that ends at an offset. It also returns their markers, by offset.
func describeFetched(data []byte, headers []batch.Header, end int64) ([]segment.Batch, map[int64]*txn.Marker, error) {
	batches, markers := make([]segment.Batch, len(headers)), map[int64]*txn.Marker{}
	for i := range headers {
		h := &headers[i]
		batches[i] = segment.Batch{Size: h.Size(), Records: h.NextOffset() - end, MaxTimestamp: h.MaxTimestamp}
		if h.Attributes.Control() {
			var err error
			if markers[h.BaseOffset], err = txn.DecodeMarker(data[:h.Size()]); err != nil {
				return nil, nil, fmt.Errorf("control batch at offset %d: %w", h.BaseOffset, err)
			}
		}
		data, end = data[h.Size():], h.NextOffset()
	}
	return batches, markers, nil
}

// sameEpoch returns how many batches in a row have the leader epoch of the first one.
func sameEpoch(headers []batch.Header) int {
	n := 1
	for n < len(headers) && headers[n].PartitionLeaderEpoch == headers[0].PartitionLeaderEpoch {
		n++
	}
	return n
}

// followEpoch writes the leader epoch of the next batch to the checkpoint. The batch must not be written without it:
// the leader finds records that it doesn't have by their epoch. The caller must hold mu.
func (p *Log) followEpoch(h *batch.Header) error {
	epoch, end := h.PartitionLeaderEpoch, p.EndOffset()
	switch last := EpochAt(p.epochs, end-1); {
	case epoch < 0: // messages of formats 0 and 1 have none
		return nil
	case epoch < last:
		return fmt.Errorf("%w: offset %d has leader epoch %d, but the copy ends with epoch %d", ErrOtherHistory, h.BaseOffset, epoch, last)
	case epoch != EpochAt(p.epochs, end):
		p.epochs, p.epochWritten = epochsBelow(p.epochs, end), false
		if epoch > last {
			p.epochs = append(p.epochs, layout.Epoch{Epoch: epoch, StartOffset: end})
		}
	}
	if p.epochWritten {
		return nil
	}
	err := p.writeEpochs()
	p.epochWritten = err == nil
	return err
}
