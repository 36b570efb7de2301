package view

import (
	"sync"
	"sync/atomic"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// run is a part of a segment that is decoded ahead. It has the text of its batches, up to the first one that
// the stream must decode.
type run struct {
	segment  *segmentText
	from, to int64
	size     int64 // the memory for it in bytes

	claimed atomic.Bool   // set by the goroutine that decodes the run, or that frees it before
	done    chan struct{} // closed when the run is decoded
	*runBuffers
	next int // the first batch that the stream hasn't passed
}

// runBuffers is the memory of a run, which later ones reuse.
type runBuffers struct {
	log     []byte
	text    []byte
	batches []decodedBatch
}

// decodedBatch is a batch whose text is in a run.
type decodedBatch struct {
	pos      int64 // in the segment
	header   batch.Header
	from, to int // its text
}

var runs = sync.Pool{New: func() any { return new(runBuffers) }}

// readRun reads a run. It returns nil if that fails, or if the run is too long to decode it ahead.
func readRun(text *segmentText, from, to int64, textPerByte float64) *run {
	length := to - from
	if length == 0 || length > format.MaxUnsplit {
		return nil
	}
	b := runs.Get().(*runBuffers)
	if int64(cap(b.log)) < length {
		b.log = make([]byte, length)
	}
	b.log, b.text, b.batches = b.log[:length], b.text[:0], b.batches[:0]
	if text.seg.ReadFull(b.log, from) != nil {
		return nil
	}
	size := length + int64(float64(length)*textPerByte)
	return &run{segment: text, from: from, to: to, size: size, done: make(chan struct{}), runBuffers: b}
}

// free lets other runs use the memory.
func (r *run) free() {
	if !r.claimed.CompareAndSwap(false, true) {
		<-r.done
	}
	if cap(r.text) <= batch.KeptBuffer {
		runs.Put(r.runBuffers)
	}
	r.runBuffers = nil // a goroutine may still wait for its turn to decode the run
}

func (r *run) isDone() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// textOf returns the text of the batch at a position, or nil if it wasn't decoded. If the header has changed,
// the text is outdated: a broker has truncated its log, and written other records there.
func (r *run) textOf(pos int64, h *batch.Header) []byte {
	for ; r.next < len(r.batches) && r.batches[r.next].pos <= pos; r.next++ {
		if b := &r.batches[r.next]; b.pos == pos && b.header == *h {
			return r.text[b.from:b.to]
		}
	}
	return nil
}

// decodeInTurn decodes the run when a core is free.
func (r *run) decodeInTurn() {
	cores := r.segment.views.opts.cores
	cores <- struct{}{}
	r.decode()
	<-cores
}

// decode decodes the run, unless another goroutine does.
func (r *run) decode() {
	if !r.claimed.CompareAndSwap(false, true) {
		return
	}
	defer close(r.done)
	d := batch.NewDecoding()
	defer d.Release()
	for at := 0; at < len(r.log) && int64(len(r.log)+len(r.text)) < r.size; at += d.Records.Header.Size() {
		if !decodeSmall(d, r.log[at:]) || !r.add(r.from+int64(at), &d.Records) {
			return
		}
	}
}

// decodeSmall decodes the batch at the start of b. It returns false if the batch is damaged, has an old format,
// or needs memory of the budget.
func decodeSmall(d *batch.Decoding, b []byte) bool {
	d.Decoder.Expect, d.Decoder.MaxBytes = 0, format.MaxUnsplit
	defer func() { d.Decoder.MaxBytes = 0 }()
	err := d.Decoder.Decode(b, &d.Records)
	return err == nil && d.Records.Header.Magic == batch.Magic && d.Records.Size() <= format.MaxUnsplit
}

// add adds the text of a batch. It returns false if the stream skips the batch, or would fail at it.
func (r *run) add(pos int64, recs *batch.Records) bool {
	if s := r.segment.selection; s != nil && s.ExcludesBatch(&recs.Header) {
		return false
	}
	if r.segment.checkSchemas(recs) != nil {
		return false
	}
	text, err := r.segment.appendBatch(r.text, recs)
	if err != nil {
		return false
	}
	r.batches = append(r.batches, decodedBatch{pos, recs.Header, len(r.text), len(text)})
	r.text = text
	return true
}
