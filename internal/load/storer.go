package load

import (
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
	// in is the input of the last chunk, and inRecords the number of its records that are stored.
	in        *Input
	inRecords int64
}

// run returns when there are no more chunks. After an error, it calls stop, and drops the rest.
func (s *storer) run(ctx context.Context, chunks <-chan chunk, stop func()) (err error) {
	graceful, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })()
	for c := range chunks {
		switch {
		case err != nil:
		case ctx.Err() != nil:
			err = ErrInterrupted
		default:
			if err = s.store(graceful, c); err != nil && graceful.Err() != nil {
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
	if c.in != s.in {
		s.in, s.inRecords = c.in, 0
	}
	if s.opts.DryRun {
		s.count(c, c.encoded.Records())
		return nil
	}
	begun := time.Now()
	stored, reached, err := c.encoded.Store(ctx)
	if err == nil {
		s.buffers.pace(len(c.text), time.Since(begun))
		s.syncer.stored(len(c.text))
		s.count(c, c.encoded.Records())
		return nil
	}
	sure, rest := c.cut(stored)
	s.count(sure, sure.records(&s.opts.Syntax))
	if reached > stored {
		doubtful, _ := rest.cut(reached - stored)
		s.doubt(doubtful)
	}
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

// doubt adds a chunk to the result of which any records may be stored.
func (s *storer) doubt(c chunk) {
	first, last := Position{File: c.in.name, Line: c.firstLine()}, Position{File: c.in.name, Line: c.lastLine()}
	if c.endsInLine() || s.inRecords > 0 && s.result.Last.Record > 0 {
		first.Record, last.Record = s.inRecords+1, s.inRecords+c.records(&s.opts.Syntax)
	}
	s.result.Doubt = &[2]Position{first, last}
}
