package load

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// grace is how long a chunk in flight may take after an interruption. If it is confirmed by then, nothing is in doubt.
const grace = 2 * time.Second

// storer stores chunks one after the other.
type storer struct {
	opts    *Options
	buffers *buffers
	syncer  syncer
	result  Result
	// in is the input of the last chunk, and inRecords the number of its records so far.
	in        *Input
	inRecords int64
	// missing is the first record that isn't known to be stored. It is nil until a chunk has failed.
	missing *Position
	// missingInLine is set if its line is not enough to go on from there.
	missingInLine bool
}

// run returns when there are no more chunks. After an error, it calls stop, and drops those that aren't in flight.
func (s *storer) run(ctx context.Context, chunks <-chan chunk, stop func()) (err error) {
	graceful, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })()
	for c := range chunks {
		if c.in != s.in {
			s.in = c.in
			s.inRecords = 0
		}
		switch inFlight := !c.sent.IsZero(); {
		case err != nil && inFlight:
			_, reached, _ := c.encoded.Store(graceful) // the first error is the cause
			s.doubt(c, reached)
		case err != nil:
		case ctx.Err() != nil && !inFlight:
			err = ErrInterrupted
		default:
			err = s.store(graceful, c)
			if err != nil && graceful.Err() != nil {
				err = fmt.Errorf("%w: %w", ErrInterrupted, err)
			}
		}
		if err != nil {
			stop()
		}
		c.encoded.Release()
		s.buffers.put(c.buffer)
	}
	return err
}

func (s *storer) store(ctx context.Context, c chunk) error {
	if s.opts.DryRun {
		s.count(c, c.encoded.Records())
		return nil
	}
	begun := cmp.Or(c.sent, time.Now())
	stored, reached, err := c.encoded.Store(ctx)
	if err == nil {
		s.buffers.pace(len(c.text), time.Since(begun))
		s.syncer.stored(len(c.text) + c.lines*headerBytes(s.opts.Syntax.Headers))
		s.count(c, c.encoded.Records())
		return nil
	}
	sure, rest := c.cut(stored)
	s.count(sure, sure.records(&s.opts.Syntax))
	s.doubt(rest, reached-stored)
	return err
}

// count adds a chunk that is stored to the result.
func (s *storer) count(c chunk, records int64) {
	if records == 0 {
		return
	}
	s.inRecords += records
	s.result.Records += records
	s.opts.Progress.Records.Add(records)
	if s.result.Last = (Position{File: c.in.name, Line: c.lastLine()}); c.endsInLine() {
		s.result.Last.Record = s.inRecords
	}
}

// doubt notes a chunk that isn't known to be stored. Any of its records before a position may be.
func (s *storer) doubt(c chunk, reached int) {
	if len(c.text) == 0 {
		return
	}
	if s.missing == nil {
		s.missing = &Position{File: c.in.name, Line: c.firstLine(), Record: s.inRecords + 1}
		s.missingInLine = s.inRecords > 0 && s.result.Last.Record > 0
	}
	if reached > 0 {
		doubtful, _ := c.cut(reached)
		first := *s.missing
		last := Position{File: c.in.name, Line: doubtful.lastLine(), Record: s.inRecords + doubtful.records(&s.opts.Syntax)}
		if !s.missingInLine && !doubtful.endsInLine() {
			first.Record = 0
			last.Record = 0
		}
		s.result.Doubt = &[2]Position{first, last}
	}
	s.inRecords += c.records(&s.opts.Syntax)
}
