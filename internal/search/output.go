package search

import (
	"bufio"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// output collects short lines, so that they need few system calls. None waits longer than flushDelay.
type output struct {
	mu    sync.Mutex
	w     *bufio.Writer
	timer *time.Timer // nil while nothing waits
}

const flushDelay = 10 * time.Millisecond

func newOutput(w io.Writer) *output { return &output{w: bufio.NewWriterSize(w, 64<<10)} }

// write writes whole lines. It may return the error of an earlier call. The caller must hold mu.
func (o *output) write(lines []byte) error {
	if len(lines) > o.w.Available() { // so that no write ends within a line
		_ = o.w.Flush() // Write returns the error, too
	}
	if o.timer == nil {
		o.timer = time.AfterFunc(flushDelay, func() { _ = o.flush() }) // the next call returns the error
	}
	_, err := o.w.Write(lines)
	return err
}

func (o *output) flush() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.timer != nil {
		o.timer.Stop()
		o.timer = nil
	}
	return o.w.Flush()
}

// Progress tells how far a search is.
type Progress struct {
	// Done of Total offsets were searched, with about Bytes in the logs. Found is the number of selected records,
	// which may still wait for their turn.
	Done, Total, Bytes, Found int64
	// Following is set once the records that were there at the start are searched.
	Following bool
}

type progress struct {
	done, total, bytes, found atomic.Int64
	following                 atomic.Bool
}

// add counts a job that has ended.
func (p *progress) add(j *job, bytes int64) {
	p.found.Add(j.found())
	p.done.Add(j.next - j.only.From)
	if !j.stopped { // else the part is read again
		p.bytes.Add(bytes)
	}
}

// Progress returns how far the search is. It may be called while Run runs.
func (s *Search) Progress() Progress {
	p := &s.progress
	return Progress{p.done.Load(), p.total.Load(), p.bytes.Load(), p.found.Load(), p.following.Load()}
}
