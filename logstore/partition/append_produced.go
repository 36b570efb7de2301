package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// AppendInfo describes an appended record batch
// (org.apache.kafka.storage.internals.log.LogAppendInfo).
type AppendInfo struct {
	FirstOffset, LastOffset int64
	// Duplicate is set if the log already has the batch, because an idempotent producer has sent it
	// again. The offsets are those of the stored batch.
	Duplicate bool
	// LogAppendTime is the timestamp that the log has given to the records. It is 0 if they keep their own.
	LogAppendTime int64
}

// AppendProduced appends a batch of a producer, or a marker of a transaction coordinator. It
// appends nothing if the log already has the batch, or if the producer can't send it now. h is the
// header as it was sent.
func (p *Log) AppendProduced(h *batch.Header, marker *txn.Marker, data []byte, batches []segment.Batch, now int64) (info AppendInfo, err error) {
	err = p.appending(func() (err error) {
		info, err = p.appendProducedLocked(h, marker, data, batches, now)
		return err
	})
	if err == nil && !info.Duplicate && !h.Attributes.Control() {
		p.noteRecord()
	}
	return info, err
}

func (p *Log) appendProducedLocked(h *batch.Header, marker *txn.Marker, data []byte, batches []segment.Batch, now int64) (AppendInfo, error) {
	if err := p.checkWritable(); err != nil {
		return AppendInfo{}, err // also for a duplicate, because the stored batch may be lost
	}
	if h.ProducerID >= 0 {
		info, err := p.checkProducer(h, marker)
		if err != nil {
			return AppendInfo{}, fmt.Errorf("append to %s: %w", p.Name(), err)
		}
		if info.Duplicate {
			return info, nil
		}
	}
	var stored batch.Header
	done, err := p.appendLocked(data, batches, now, func() {
		stored, _ = batch.ParseHeader(data) // valid, and now it has its offsets
		p.addProduced(&stored, marker)
	})
	if done == 0 {
		p.producers.Failed(h)
		return AppendInfo{}, err
	}
	info := AppendInfo{FirstOffset: stored.BaseOffset, LastOffset: stored.LastOffset()}
	if stored.Attributes.TimestampType() == batch.LogAppendTime {
		info.LogAppendTime = now
	}
	return info, err
}

// checkProducer returns an error if a producer can't send a batch now, and describes the batch if the log already has it.
func (p *Log) checkProducer(h *batch.Header, marker *txn.Marker) (AppendInfo, error) {
	known, err := p.producers.Check(h, marker)
	// A snapshot has only the last batch of each producer, but five can be in flight when the process ends. If one of these
	// was refused, the producer would send its records again with new sequence numbers.
	if below, may := p.producers.Forgotten(h.ProducerID); may && errors.Is(err, txn.ErrOutOfOrderSequence) {
		earlier, failed := p.batchesOf(h.ProducerID, below)
		if failed != nil {
			return AppendInfo{}, failed
		}
		p.producers.Remember(h.ProducerID, earlier)
		known, err = p.producers.Check(h, marker)
	}
	if known == nil {
		return AppendInfo{}, err
	}
	info := AppendInfo{FirstOffset: known.LastOffset - int64(known.OffsetDelta), LastOffset: known.LastOffset, Duplicate: true}
	if p.Env.Config.Load().TimestampType == batch.LogAppendTime {
		info.LogAppendTime = known.MaxTimestamp
	}
	return info, nil
}

// batchesOf returns the last batches of a producer in the 64 MiB of the log below an offset, in order.
func (p *Log) batchesOf(producer, below int64) (found []batch.Header, _ error) {
	const enough = 4
	left := int64(64 << 20)
	for _, s := range slices.Backward(p.LiveSegments()) {
		stop, err := positionOf(s, below)
		if err != nil {
			return nil, err
		}
		pos, err := s.SeekPosition(max(0, stop-left))
		if err != nil {
			return nil, err
		}
		var last []batch.Header
		w := s.WalkTo(pos, stop, math.MaxInt64)
		for w.Next() {
			if w.Err == nil && w.Header.ProducerID == producer && !w.Header.Attributes.Control() {
				last = append(last[max(0, len(last)-enough):], w.Header)
			}
		}
		found, err, left = append(last, found...), w.IOErr, left-stop
		if w.Close(); err != nil || left <= 0 || len(found) >= enough {
			return found, err
		}
	}
	return found, nil
}

// NextSequence returns the sequence number that a producer's next record must have.
func (p *Log) NextSequence(producer int64, epoch int16) int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.checkWritable() != nil || p.producers.ByID[producer] == nil {
		return 0
	}
	return p.producers.ByID[producer].Next(epoch)
}

// EndTransaction appends the marker that commits or aborts a producer's transaction. A higher epoch than that of its
// batches fences the producer. No limit of the topic applies, because readers would wait for the marker forever.
func (p *Log) EndTransaction(producer int64, epoch int16, kind batch.ControlType) error {
	return p.appending(func() error {
		if err := p.checkWritable(); err != nil {
			return err
		}
		now := p.Shared.Now()
		data, marker, err := p.producers.NextMarker(producer, epoch, kind, now)
		if err != nil {
			return err
		}
		h, err := batch.ParseHeader(data)
		if err == nil {
			_, err = p.appendProducedLocked(&h, marker, data, []segment.Batch{{Size: len(data), Records: 1, MaxTimestamp: now}}, now)
		}
		return err
	})
}

// HighestProducerID returns the highest ID below a limit of the producers that our own log remembers, or −1.
func (p *Log) HighestProducerID(below int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	highest := int64(-1)
	if p.checkWritable() != nil {
		return highest
	}
	for id := range p.producers.ByID {
		if id < below {
			highest = max(highest, id)
		}
	}
	return highest
}

// addProduced updates the state of the producers and the transaction index with an appended batch.
func (p *Log) addProduced(h *batch.Header, marker *txn.Marker) {
	txn, aborted := p.producers.Add(h, marker)
	if !aborted {
		return
	}
	p.producers.Forget(p.Segments()[0].Base)
	s := p.active()
	if err := s.AddAborted(txn); err != nil {
		p.Env.Log.Warn("can't write the transaction index, will retry with the next transaction", slog.Int64("segment", s.Base), slog.Any("cause", err))
	}
}
