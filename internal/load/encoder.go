package load

import (
	"context"
	"errors"
	"time"

	"klogfs/internal/source/admission"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// mostReported is how many bad lines a dry run reports. It only counts the others.
const mostReported = 20

// encoder turns blocks into encoded chunks.
type encoder struct {
	opts    *Options
	to      *topic
	buffers *buffers
	chunks  chan<- chunk
	// pipeline keeps a cluster busy while the storer waits for the chunk before.
	pipeline produce.Pipeline

	badLines int64
	lastBad  *LineError
}

// run returns at the end of the inputs, or when it has sent all that comes before an error.
func (e *encoder) run(ctx context.Context, inputs []*Input, blocks <-chan block) error {
	for _, in := range inputs {
		f := &file{e: e, in: in}
		e.lastBad = nil
		for b := (block{}); !b.last; {
			select {
			case b = <-blocks:
			case <-ctx.Done():
				return ErrInterrupted
			}
			if b.err != nil {
				return b.err
			}
			if err := f.add(ctx, b); err != nil {
				return err
			}
		}
	}
	return nil
}

// encode sends all good lines of a chunk, and refuses the bad ones.
func (e *encoder) encode(ctx context.Context, c chunk) error {
	// After a bad line, the steps begin small again. Otherwise, each of many bad lines would cost as much as the whole chunk.
	for step := len(c.text); len(c.text) > 0; step *= 2 {
		head, tail := c.cut(c.endOfLine(step))
		at, cause, err := e.sendGood(ctx, head)
		if (err != nil || cause != nil) && ctx.Err() != nil { // the line may have been waiting for the cluster
			return ErrInterrupted
		}
		if err != nil {
			return err
		}
		if cause != nil {
			_, bad := c.cut(at)
			if err := e.refuse(bad.refusal(cause.Err)); err != nil {
				return err
			}
			_, tail = c.cut(cause.End)
			step = 1
		}
		c = tail
	}
	return nil
}

// sendGood sends the lines before the first bad one, and returns where that begins. If all are good, the chunk's text
// may be overwritten at once.
func (e *encoder) sendGood(ctx context.Context, c chunk) (at int, bad *produce.LineError, err error) {
	most := mostLines(e.opts.Syntax.Headers, e.buffers.size)
	for done := 0; ; {
		part, rest := c.cutAfter(most)
		at, bad, err = e.sendPart(ctx, part)
		if bad != nil {
			return done + at, &produce.LineError{End: done + bad.End, Err: bad.Err}, err
		}
		if err != nil || rest.lines == 0 {
			return 0, nil, err
		}
		done += len(part.text)
		c = rest
	}
}

// sendPart is like sendGood, for lines that can be encoded at once.
func (e *encoder) sendPart(ctx context.Context, c chunk) (at int, bad *produce.LineError, err error) {
	parts, keyless, err := e.to.choose(ctx, len(c.text))
	for err == nil && len(c.text) > 0 {
		if c.encoded, err = e.prepare(c, parts, keyless); err == nil {
			return at, bad, e.send(ctx, c)
		}
		if refused, ok := errors.AsType[*produce.LineError](err); ok { // an earlier line may be bad too
			at, bad, err = c.startOfLine(refused.End), refused, nil
			good, rest := c.cut(at)
			c = good.withoutLine(rest.firstLine())
		}
	}
	return at, bad, err
}

func (e *encoder) send(ctx context.Context, c chunk) error {
	if ctx.Err() != nil {
		c.encoded.Release()
		return ErrInterrupted
	}
	batches, ok := c.encoded.(*produce.Encoded)
	if ok && !e.opts.DryRun && e.pipeline.Send(batches) {
		c.sent = time.Now()
	}
	e.chunks <- c // the storer takes all, because it must know what was sent
	return nil
}

// refuse returns the error of a bad line, unless a dry run can go on after it.
func (e *encoder) refuse(bad *LineError) error {
	if !e.opts.DryRun || errors.Is(bad, format.ErrNoSchema) || errors.Is(bad, admission.ErrRefused) {
		return bad
	}
	if last := e.lastBad; last != nil && last.Line == bad.Line && !bad.inArray {
		return nil // each word of a text is a bad document
	}
	e.lastBad = bad
	if e.badLines++; e.badLines <= mostReported {
		e.opts.BadLine(bad)
	}
	return nil
}
