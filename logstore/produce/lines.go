package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// destination describes where lines are written to.
type destination struct {
	Encoding
	partitions int // the number of partitions
	keyless    int // the partition for records without a key
}

// encodedLines contains the record batches of some lines. They come from a pool.
type encodedLines struct {
	syntax format.Syntax
	to     destination
	// encoders has the batches of each partition, or nil for a partition without records.
	encoders []*encoder
	parser   format.Parser
	warnings warnings
}

var linesPool = sync.Pool{New: func() any { return new(encodedLines) }}

// encodeLines encodes complete lines as record batches for the partitions of a topic. start is the
// beginning of the first line, if it was written earlier. The caller must release the result.
//
// If a line or a batch is invalid, encodeLines returns an *inputError.
func encodeLines(s *format.Syntax, start, lines []byte, to destination) (*encodedLines, error) {
	e := newEncodedLines(s, to)
	var err error
	from := 0
	if len(start) > 0 {
		from = bytes.IndexByte(lines, '\n') + 1
		err = e.addLine(append(start, lines[:from-1]...), from)
	}
	if err == nil {
		err = e.addParallel(lines, from)
	}
	if err != nil {
		e.release()
		return nil, err
	}
	return e, nil
}

func newEncodedLines(s *format.Syntax, to destination) *encodedLines {
	e := linesPool.Get().(*encodedLines)
	e.syntax, e.to, e.warnings = *s, to, warnings{}
	e.encoders = slices.Grow(e.encoders[:0], to.partitions)[:to.partitions]
	return e
}

func (e *encodedLines) release() {
	for _, enc := range e.encoders {
		if enc != nil {
			enc.release()
		}
	}
	clear(e.encoders)
	e.to.Config, e.syntax = nil, format.Syntax{}
	e.parser.Trim()
	linesPool.Put(e)
}

// encoder returns the encoder of a partition.
func (e *encodedLines) encoder(partition int) *encoder {
	if e.encoders[partition] == nil {
		e.encoders[partition] = newEncoder(e.to.Config, e.to.Now)
		if e.to.RequestBytes > 0 {
			e.encoders[partition].enlarge(e.to.RequestBytes)
		}
	}
	return e.encoders[partition]
}

// addParallel adds the lines from a position on. If there are many, all cores share the work. Uncompressed values are only
// copied, and more goroutines wouldn't make that faster.
func (e *encodedLines) addParallel(lines []byte, from int) error {
	const leastShare = 128 << 10
	n := min((len(lines)-from)/leastShare, runtime.GOMAXPROCS(0), runtime.NumCPU())
	if copied := e.syntax.IsPlain() && e.to.Config.Compression == batch.CodecNone; copied || n < 2 {
		return e.addLines(lines, from, len(lines))
	}
	shares, errs := make([]*encodedLines, n), make([]error, n)
	var wg sync.WaitGroup
	end := len(lines)
	for i := n - 1; i > 0; i-- {
		start, stop := lineAfter(lines, from+i*(len(lines)-from)/n), end
		shares[i], end = newEncodedLines(&e.syntax, e.to), start
		defer shares[i].release()
		wg.Go(func() { errs[i] = shares[i].addLines(lines, start, stop) })
	}
	errs[0] = e.addLines(lines, from, end)
	wg.Wait()
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	for _, share := range shares[1:] {
		for i, w := range share.warnings {
			e.warnings[i] = cmp.Or(e.warnings[i], w)
		}
		for partition, enc := range share.encoders {
			if enc != nil {
				e.encoder(partition).appendFrom(enc)
			}
		}
	}
	return nil
}

// lineAfter returns the start of the first line after a position, or the end of the lines.
func lineAfter(lines []byte, pos int) int { return pos + bytes.IndexByte(lines[pos:], '\n') + 1 }

// addLines adds lines[from:to] and finishes the batches.
func (e *encodedLines) addLines(lines []byte, from, to int) error {
	if e.syntax.IsPlain() {
		return e.encoder(e.to.keyless).addLines(lines, from, to)
	}
	for from < to {
		next := from + bytes.IndexByte(lines[from:to], '\n') + 1
		if err := e.addLine(lines[from:next-1], next); err != nil {
			return err
		}
		from = next
	}
	for _, enc := range e.encoders {
		if enc != nil {
			if err := enc.finish(); err != nil {
				return err
			}
		}
	}
	return nil
}

// addLine adds the record of a line. end is the position after the line in the input.
func (e *encodedLines) addLine(line []byte, end int) error {
	if e.syntax.IsPlain() {
		return e.encoder(e.to.keyless).addValue(line, end)
	}
	if e.syntax.IsBlank(line) {
		return nil
	}
	r := format.ProducerRecord{Timestamp: e.to.Now}
	if err := e.parser.ParseAs(&e.syntax, line, &r); err != nil {
		return &inputError{end, err}
	}
	e.noteIgnored(end)
	partition, size := e.to.keyless, len(r.Key)+len(r.Value)
	if r.Key != nil {
		partition = PartitionForKey(r.Key, e.to.partitions)
	} else {
		e.noteKeyless(line, end)
	}
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	if err := e.encoder(partition).checkRecord(size); err != nil {
		return &inputError{end, err}
	}
	if r.Timestamp != e.to.Now {
		e.noteTimestamp(r.Timestamp, end)
	}
	return e.encoder(partition).addRecordAt(r.Timestamp, &r, end)
}

// store appends the batches to the partitions. size is the size of the input. store returns how
// many bytes of the input and how many records were stored.
//
// If only some of the batches for a single partition were stored, n tells which. In other cases, n
// is 0 if there is an error: a record may not be durable, or some partitions may have stored theirs.
func (e *encodedLines) store(ctx context.Context, partitions []Log, size int) (n int, records int64, err error) {
	if e.to.RequestBytes > 0 && len(partitions) > 1 {
		return e.storeAtOnce(ctx, partitions, size)
	}
	for i, enc := range e.encoders {
		if enc == nil {
			continue
		}
		done, err := partitions[i].StoreBatches(ctx, enc.data, enc.batches, enc.now)
		for _, b := range enc.batches[:done] {
			records += b.Records
		}
		if err != nil && len(partitions) == 1 && done > 0 && done < len(enc.batches) && !errors.Is(err, ErrUnconfirmed) {
			return enc.consumed[done-1], records, err
		}
		if err != nil {
			return 0, records, err
		}
	}
	return size, records, nil
}

// storeAtOnce is like store, but doesn't wait for one partition before it turns to the next.
func (e *encodedLines) storeAtOnce(ctx context.Context, partitions []Log, size int) (n int, records int64, err error) {
	done, errs, err := e.storeEach(ctx, partitions)
	for i, enc := range e.encoders {
		for j := range done[i] {
			records += enc.batches[j].Records
		}
	}
	switch {
	case err == nil:
		return size, records, nil
	case (records > 0 || errors.Is(errors.Join(errs...), ErrUnconfirmed)) && !errors.Is(err, ErrUnconfirmed):
		err = fmt.Errorf("%w; some of %w", err, ErrUnconfirmed)
	}
	return 0, records, err
}

// mostAtOnce is how many partitions of a cluster get their batches at the same time. Each needs a connection.
const mostAtOnce = 32

// storeEach returns how many batches each partition has stored, its error, and the error that came first. After that, it
// begins no other partition.
func (e *encodedLines) storeEach(ctx context.Context, partitions []Log) (done []int, errs []error, first error) {
	done, errs = make([]int, len(partitions)), make([]error, len(partitions))
	var g errgroup.Group
	g.SetLimit(mostAtOnce)
	var failed atomic.Bool
	for i, enc := range e.encoders {
		if enc == nil {
			continue
		}
		store := func() error {
			if !failed.Load() {
				done[i], errs[i] = partitions[i].StoreBatches(ctx, enc.data, enc.batches, enc.now)
				failed.CompareAndSwap(false, errs[i] != nil)
			}
			return errs[i]
		}
		if e.to.RequestBytes > 0 {
			g.Go(store)
		} else if err := store(); err != nil {
			return done, errs, err
		}
	}
	return done, errs, g.Wait()
}

// encodeFor is like encodeLines, for a target. It also returns the partitions to store the result in.
func encodeFor(to Target, s *format.Syntax, start, lines []byte) (*encodedLines, []Log, error) {
	partitions, keyless, err := to.Choose(len(lines))
	if err != nil {
		return nil, nil, err
	}
	e, err := encodeLines(s, start, lines, destination{partitions[keyless].Encoding(), len(partitions), keyless})
	if err != nil {
		return nil, nil, fmt.Errorf("append to %s: %w", to.Name(), err)
	}
	return e, partitions, nil
}
