package commit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/system"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
)

const (
	// atomicWrite is PIPE_BUF. A pipe takes so many bytes whole or not at all, so a kill leaves no part of a shorter line there.
	atomicWrite = 4096
	// signalWait is how long the reader has to take the rest of the text after a signal.
	signalWait = time.Second
	// pollTime is how often a wait for the reader looks at the pipe and at the context.
	pollTime = 10 * time.Millisecond
	// mostPending is the number of records from which a write asks how far the reader is.
	mostPending = 4096
)

// An output writes text, and knows which records were delivered whole.
type output struct {
	w    io.Writer
	file *os.File
	mode os.FileMode
	// stopping ends with a signal, and stopped after signalWait.
	stopping, stopped context.Context

	mu sync.Mutex
	// tracked is the length of the text that the search has announced. written is how many of these bytes were written.
	tracked, written int64
	// pending is in the order of the text. passed counts those that have left it.
	pending []progress
	passed  int64
	// passedEnd is where the last of those ends in the text.
	passedEnd int64
	// delivered has the offsets after the delivered records. In a regular file, they still need a sync.
	delivered map[naming.TopicPartition]*int64
}

// progress says that a partition is delivered up to the offset next once the text is up to the position end.
type progress struct {
	end, next int64
	delivered *int64
}

const noOffset = -1

func newOutput(ctx context.Context, w io.Writer, file *os.File) (*output, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	stopped, stop := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() { time.AfterFunc(signalWait, stop) })
	o := &output{w: w, file: file, mode: info.Mode(), stopping: ctx, stopped: stopped, delivered: map[naming.TopicPartition]*int64{}}
	_, err = o.unread()
	return o, err
}

func (o *output) isPipe() bool { return o.mode&os.ModeNamedPipe != 0 }

func (o *output) isReaderGone() bool { return system.IsReaderGone(int(o.file.Fd())) }

// isOnDisk reports whether the output is a regular file or a block device.
func (o *output) isOnDisk() bool { return o.mode.IsRegular() || o.mode.Type() == os.ModeDevice }

// unread returns how many bytes wait in the pipe. Those of other writers count, too, which only delays a commit.
func (o *output) unread() (int64, error) {
	if !o.isPipe() {
		return 0, nil
	}
	n, err := system.UnreadInPipe(int(o.file.Fd()))
	if err != nil {
		return 0, fmt.Errorf("can't tell what the reader has taken from the pipe: %w: write to a file instead", err)
	}
	return int64(n), nil
}

// Track implements search.Tracker.
func (o *output) Track(tp naming.TopicPartition) func(size int, next int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delivered := new(int64(noOffset))
	o.delivered[tp] = delivered
	last := int64(-1) // the number of the partition's last progress
	return func(size int, next int64) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.tracked += int64(size)
		if i := last - o.passed; i >= 0 && o.pending[i].end == o.tracked { // a reader that pauses must not make the list grow
			o.pending[i].next = next
			return
		}
		last = o.passed + int64(len(o.pending))
		o.pending = append(o.pending, progress{o.tracked, next, delivered})
	}
}

// Write writes whole records. After a signal, it stops at the end of a record.
func (o *output) Write(text []byte) (n int, _ error) {
	for n < len(text) {
		part := text[n:]
		if !o.isOnDisk() {
			part = firstLines(part)
			if err := o.awaitRoom(); err != nil {
				return n, err
			}
		}
		more, err := o.w.Write(part)
		if err != nil && o.mode.IsRegular() {
			return 0, errors.Join(err, o.takeBack(more))
		}
		n += more
		if err = errors.Join(err, o.noteWritten(more)); err != nil {
			return n, err
		}
	}
	return n, nil
}

// takeBack removes the bytes of a failed write from the end of a regular file. The next run would append a record to a part of one.
func (o *output) takeBack(bytes int) error {
	if bytes == 0 {
		return nil
	}
	pos, err := o.file.Seek(-int64(bytes), io.SeekCurrent)
	if err != nil {
		return err
	}
	info, err := o.file.Stat()
	if err != nil || info.Size() != pos+int64(bytes) { // somebody else has appended
		return err
	}
	return o.file.Truncate(pos)
}

// endsWithinLine reports whether the output is a regular file that lacks its last newline, as far as this user may read it.
func (o *output) endsWithinLine() bool {
	info, err := o.file.Stat()
	if err != nil || !o.mode.IsRegular() || info.Size() == 0 {
		return false
	}
	readable, err := os.Open(fmt.Sprint("/dev/fd/", o.file.Fd()))
	if err != nil {
		return false
	}
	last := make([]byte, 1)
	_, err = readable.ReadAt(last, info.Size()-1)
	return errors.Join(err, readable.Close()) == nil && last[0] != '\n'
}

// firstLines returns as many lines as fit into one atomic write, or the beginning of a longer one.
func firstLines(text []byte) []byte {
	if len(text) <= atomicWrite {
		return text
	}
	if end := bytes.LastIndexByte(text[:atomicWrite], '\n'); end >= 0 {
		return text[:end+1]
	}
	return text[:atomicWrite]
}

// awaitRoom waits until a write won't block, because no signal could end that.
func (o *output) awaitRoom() error {
	for {
		if o.stopped.Err() != nil || o.stopping.Err() != nil && !o.isWithinRecord() {
			return o.stopping.Err()
		}
		if system.AwaitWritable(int(o.file.Fd()), pollTime) {
			return nil
		}
	}
}

// isWithinRecord reports whether only a part of a record's text was written.
func (o *output) isWithinRecord() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.written != o.passedEnd && !slices.ContainsFunc(o.pending, func(p progress) bool { return p.end == o.written })
}

func (o *output) noteWritten(n int) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.written += int64(n)
	if len(o.pending) < mostPending {
		return nil
	}
	return o.deliver()
}

// deliver moves the offsets on as far as the text was taken. The caller must hold mu. A write in progress is in the pipe before it
// counts as written, so the result is never too far.
func (o *output) deliver() error {
	unread, err := o.unread()
	if err != nil {
		return err
	}
	taken := max(o.written-unread, 0)
	n := 0
	for ; n < len(o.pending) && o.pending[n].end <= taken; n++ {
		*o.pending[n].delivered = o.pending[n].next
		o.passedEnd = o.pending[n].end
	}
	o.pending = o.pending[n:]
	o.passed += int64(n)
	return nil
}

// offsets returns the offsets that may be committed, and whether that covers all text so far.
func (o *output) offsets() (offsets map[naming.TopicPartition]int64, isAll bool, _ error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	err := o.deliver()
	offsets = map[naming.TopicPartition]int64{}
	for tp, next := range o.delivered {
		if *next != noOffset {
			offsets[tp] = *next
		}
	}
	return offsets, len(o.pending) == 0, err
}

// sync makes the text durable that was written so far.
func (o *output) sync() error {
	if !o.isOnDisk() {
		return nil
	}
	if err := o.file.Sync(); err != nil {
		return fmt.Errorf("the last records are not committed: %w", err)
	}
	return nil
}

// awaitEmpty waits until the reader has taken all text or has gone. After a signal, it waits for at most signalWait.
func (o *output) awaitEmpty() {
	for {
		unread, err := o.unread() // offsets returns the error
		if err != nil || unread == 0 || o.isReaderGone() || timelimit.Sleep(o.stopped, pollTime) != nil {
			return
		}
	}
}
