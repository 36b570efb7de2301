package remote

import (
	"context"

	"klogfs/batch"
	"klogfs/internal/base/recycle"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// decodeAhead turns the batches after those of a stream into text, on other cores. It leaves the rest of a run to the
// stream if a batch is large or damaged. So the text and the errors of a stream don't depend on it.
//
// A decodeAhead is not safe for concurrent use.
type decodeAhead struct {
	// runs follow each other, and bytes is their memory. rest comes after them.
	runs  []*run
	bytes int64
	rest  extent
	// textPerByte is how much text a byte of the log has given last.
	textPerByte float64
}

// A run is a part of an extent with about stepText bytes of text, or a single batch with more.
type run struct {
	extent
	bytes int64
	// done is closed when text has that of the first decoded bytes of the batches.
	done    chan struct{}
	text    []byte
	decoded int
}

// fill begins runs while there is memory for them, and batches that have arrived.
func (a *decodeAhead) fill(x *index, fetched *fetchAhead) {
	for a.rest.from < x.only.To {
		if a.rest.from == a.rest.next {
			c, _ := fetched.arrived(a.rest.next)
			if !c.has(a.rest.next) {
				return
			}
			fetched.advance(c, x.only.To)
			a.rest = c.since(a.rest.next)
		}
		perByte := max(a.textPerByte, 1)
		first, rest := a.rest.cut(int(stepText / perByte))
		r := &run{extent: first, bytes: int64(perByte*float64(len(first.batches))) + stepText/4, done: make(chan struct{})}
		if !x.p.s.decodeRoom.take(a.bytes, r.bytes, 1) {
			return
		}
		a.runs, a.bytes, a.rest = append(a.runs, r), a.bytes+r.bytes, rest
		go r.decode(x)
	}
}

// next removes the first run and returns it when it is done. If there was no memory for one, it has no text. It
// returns nil if it doesn't have the offset.
func (a *decodeAhead) next(ctx context.Context, x *index, offset int64) (*run, error) {
	r := &run{extent: a.rest}
	if len(a.runs) > 0 {
		r = a.runs[0]
	}
	switch {
	case !r.has(offset):
		a.stop(x)
		return nil, nil
	case len(a.runs) == 0:
		r.extent, a.rest = a.rest.cut(pieceBytes)
		return r, nil
	}
	select {
	case <-r.done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	x.p.s.decodeRoom.left.Add(r.bytes)
	a.runs[0], a.runs, a.bytes = nil, a.runs[1:], a.bytes-r.bytes
	return r, nil
}

// stop frees the runs.
func (a *decodeAhead) stop(x *index) {
	if a.bytes > 0 {
		x.p.s.decodeRoom.left.Add(a.bytes)
	}
	*a = decodeAhead{textPerByte: a.textPerByte}
}

// decode decodes as many batches as it can. It never needs the store's budget.
func (r *run) decode(x *index) {
	defer close(r.done)
	d := batch.NewDecoding()
	defer d.Release()
	d.Decoder.Expect, d.Decoder.MaxBytes = 0, format.MaxUnsplit
	defer func() { d.Decoder.MaxBytes = 0 }()
	r.text = recycle.Get(int(r.bytes))[:0]
	w := x.format.NewWriter()
	only := x.only
	only.From = r.from
	for h, b := range batch.All(r.batches) {
		if only.From >= only.To || h.LastOffset() < only.From || h.Magic < batch.Magic {
			return
		}
		if !only.ExcludesBatch(h) && (d.Decoder.Decode(b, &d.Records) != nil || !r.add(x.format, w, &only, &d.Records)) {
			return
		}
		only.From, r.decoded = h.NextOffset(), r.decoded+len(b)
	}
}

// add adds the text of a batch. It returns false if the run would get twice its memory, or if the stream would fail at the batch.
func (r *run) add(f format.Formatter, w *format.Writer, only *view.Selection, recs *batch.Records) bool {
	text, err, most := r.text, error(nil), int(2*r.bytes)
	if recs.Size() > min(most-len(text), 2*format.MaxUnsplit) || f.CheckSchemas(recs, only.Includes) != nil {
		return false
	}
	if f.Format == format.Values && only.IncludesBatch(&recs.Header) { // values are shorter than their records
		text, err = f.AppendRecords(text, recs)
	} else {
		w.BeginBatch(recs)
		for record := new(batch.Record); len(text) <= most && recs.Next(record); {
			if only.Includes(record) {
				text = w.AppendRecord(text, &recs.Header, record)
			}
		}
		err = recs.Err()
	}
	if err != nil || len(text) > most {
		return false
	}
	r.text = text
	return true
}
