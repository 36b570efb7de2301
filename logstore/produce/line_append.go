package produce

import (
	"bytes"
	"context"
	"errors"

	"klogfs/logstore/format"
)

// append appends the whole lines of a write from a position on. The first one begins with pending. It returns how many
// bytes of the write are done.
func (w *LineWriter) append(ctx context.Context, b []byte, from int) (int, error) {
	if from == len(b) {
		w.advance(1)
		return from, nil
	}
	isBehind := w.host.Queue != nil
	if to, ok := w.to.(gatherer); ok && !isBehind && w.mayGather(b[from:]) {
		p := to.producer()
		g := &p.gatherings[w.syntax.Format]
		if g.begin() {
			defer g.finish(p, w.syntax.Format)
		} else if w.joins(g, b, from) {
			w.advance(countLines(b))
			return len(b), nil
		}
	}
	if isBehind {
		return w.appendBehind(ctx, b, from)
	}
	e, err := w.encode(b, from, false)
	if err != nil {
		return 0, err
	}
	stored, reached, err := e.Store(ctx)
	if reached > stored {
		w.partial = &Encoded{e.lines, e.partitions, len(b)}
		return 0, e.explain(err)
	}
	defer e.lines.release()
	switch {
	case stored == 0:
		return 0, err
	case err == nil && w.syntax.IsPlain(): // counting the newlines would take a pass over the text
		w.advance(countLines(b[:from]) + e.Records())
	default:
		w.advance(countLines(b[:from+stored]))
	}
	return from + stored, err
}

// appendBehind checks lines, and leaves them to the host.
func (w *LineWriter) appendBehind(ctx context.Context, b []byte, from int) (int, error) {
	if err := w.check(b, from); err != nil {
		return 0, err
	}
	if err := w.host.Queue(ctx, w.lines+countLines(b[:from])+1, w.pending, b[from:]); err != nil {
		return 0, err
	}
	w.advance(countLines(b))
	return len(b), nil
}

// areShortValues reports whether the topic is sure to take lines. It reads only a few of their bytes.
func (w *LineWriter) areShortValues(lines []byte) bool {
	c := w.to.Config()
	most := int(min(c.MaxMessageBytes, c.SegmentBytes))/2 - codecOverhead
	if !w.syntax.IsPlain() || c.Compact || len(w.pending) >= most {
		return false
	}
	for room := most - len(w.pending); len(lines) > room; room = most {
		end := bytes.LastIndexByte(lines[:room], '\n')
		if end < 0 {
			return false
		}
		lines = lines[end+1:]
	}
	return true
}

// mayGather reports whether lines may share a batch with those of other writers: they are few, and don't need this writer's encoder.
func (w *LineWriter) mayGather(lines []byte) bool {
	switch f := w.syntax.Format; {
	case len(w.pending)+len(lines) > BatchBytes/4 || f == format.Decoded:
		return false
	case f == format.JSONL:
		return !bytes.Contains(append(w.pending, lines...), []byte(`"decoded"`)) // pending keeps its length
	}
	return true
}

// joins adds lines to those of other writers, and reports whether they are stored.
func (w *LineWriter) joins(g *gathering, b []byte, from int) bool {
	if w.syntax.Router != nil && w.check(b, from) != nil { // the shared batch has no router
		return false
	}
	// Each writer of a shared batch that fails tries again, so there must be only one batch.
	c := w.to.Config()
	return g.add(w.pending, b[from:], int(min(BatchBytes, c.MaxMessageBytes-codecOverhead, c.SegmentBytes-codecOverhead)))
}

// check returns the error that encode would return.
func (w *LineWriter) check(b []byte, from int) error {
	if w.areShortValues(b[from:]) {
		return w.locate(b, from, inspect(&w.syntax, w.pending, b[from:], 1))
	}
	e, err := w.encode(b, from, true)
	if err != nil {
		return err
	}
	e.lines.release()
	return nil
}

func (w *LineWriter) encode(b []byte, from int, dry bool) (Encoded, error) {
	e, err := encodeFor(w.to, &w.syntax, w.pending, b[from:], dry)
	return e, w.locate(b, from, err)
}

// locate turns an *inputError for b[from:] into the error for a bad line.
func (w *LineWriter) locate(b []byte, from int, err error) error {
	if input, ok := errors.AsType[*inputError](err); ok {
		return w.badLine(b[:from+input.end-1], input.cause)
	}
	return err
}

// Encode encodes whole lines for the writer's target, apart from all that is written. The caller must release the result.
func (w *LineWriter) Encode(lines []byte) (*Encoded, error) {
	e, err := encodeFor(w.to, &w.syntax, nil, lines, false)
	if err != nil {
		return nil, err
	}
	return &e, nil
}

// checkUnfinished returns an error if the beginning of a line is too long already.
func (w *LineWriter) checkUnfinished(line []byte) error {
	if len(line) == 0 {
		return nil
	}
	c := w.to.Config()
	if err := CheckLength(&c, &w.syntax, line); err != nil {
		return err
	}
	if w.syntax.Format != format.Values || !w.trial.due(&c, len(line)) {
		return nil
	}
	return w.trial.try(&c, line)
}
