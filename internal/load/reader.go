package load

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"time"

	"klogfs/internal/base/system"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/format"
)

const (
	// linger is how long the first bytes from a pipe wait for more.
	linger = 5 * time.Millisecond
	// signalDelay is how long an unfinished last line from a pipe waits for a signal. Ctrl-C also ends the program that
	// writes the pipe, perhaps within a line, and the end of the pipe may be seen before the signal.
	signalDelay = 50 * time.Millisecond
)

// A block is a part of an input. It ends with a newline, unless it has none: then it is the last one, or a part of a long line.
type block struct {
	data []byte
	last bool
	err  error
}

// reader cuts inputs into blocks. It uses nothing else, because nobody waits for it: a read can't be canceled.
type reader struct {
	buffers *buffers
	blocks  chan<- block
	opts    *Options
}

func (r *reader) run(ctx context.Context, inputs []*Input) {
	for _, in := range inputs {
		if err := r.readInput(ctx, in); err != nil {
			_ = r.send(ctx, block{err: err}) // if the context has ended, the encoder knows that
			return
		}
	}
}

func (r *reader) readInput(ctx context.Context, in *Input) error {
	from := in.stdin
	if from == nil {
		f, err := openFile(in.path)
		if err != nil {
			return in.failed("open", err)
		}
		defer f.Close() //nolint:errcheck // it was only read
		from = f
	}
	return r.readBlocks(ctx, in, from)
}

func (r *reader) readBlocks(ctx context.Context, in *Input, from io.Reader) error {
	pipe := pipeOf(from)
	from = &filler{from: from, pipe: pipe, read: &r.opts.Progress.Bytes}
	if r.opts.Syntax.Format != format.Values {
		from = usertext.NewReader(from)
	}
	buf := r.buffers.get()
	var begun, inLine bool
	for {
		n, cause := from.Read(r.buffers.room(buf))
		buf = buf[:len(buf)+n]
		end := bytes.LastIndexByte(buf[len(buf)-n:], '\n') + 1
		if end > 0 {
			end += len(buf) - n
		} else if len(buf) == cap(buf) {
			end = len(buf)
		}
		if !begun && (end > 0 || cause != nil) {
			begun = true
			if err := checkStart(in, buf, r.opts); err != nil {
				return err
			}
		}
		if end > 0 {
			whole := buf[:end]
			buf, inLine = append(r.buffers.get(), buf[end:]...), buf[end-1] != '\n'
			if err := r.send(ctx, block{data: whole}); err != nil {
				return err
			}
		}
		if errors.Is(cause, io.EOF) {
			if pipe >= 0 && (inLine || len(buf) > 0) {
				_ = timelimit.Sleep(ctx, signalDelay) // send returns the error
			}
			return r.send(ctx, block{data: buf, last: true})
		} else if cause != nil {
			return in.failed("read", cause)
		}
	}
}

func (r *reader) send(ctx context.Context, b block) error {
	if ctx.Err() == nil {
		select {
		case r.blocks <- b:
			return nil
		case <-ctx.Done():
		}
	}
	return ErrInterrupted
}

// pipeOf returns the descriptor of a pipe, a socket or a terminal, and −1 for other readers.
func pipeOf(r io.Reader) int {
	f, ok := r.(*os.File)
	if !ok {
		return -1
	}
	if info, err := f.Stat(); err != nil || info.Mode().IsRegular() {
		return -1
	}
	system.GrowPipe(int(f.Fd()), localBlockBytes)
	return int(f.Fd())
}

// filler reads an input in large pieces, and counts its bytes.
type filler struct {
	from io.Reader
	// pipe is the result of pipeOf.
	pipe int
	read *atomic.Int64
}

// Read reads once. From a pipe, it goes on until buf is full, or the linger is over and the pipe is empty.
func (f *filler) Read(buf []byte) (int, error) {
	n, err := f.from.Read(buf)
	end := time.Now().Add(linger)
	for err == nil && n < len(buf) && f.pipe >= 0 && system.AwaitReadable(f.pipe, time.Until(end)) {
		var more int
		more, err = f.from.Read(buf[n:])
		n += more
	}
	f.read.Add(int64(n))
	return n, err
}
