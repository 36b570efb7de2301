package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// destination describes where lines are written to.
type destination struct {
	Encoding
	partitions int  // the number of partitions
	keyless    int  // the partition for records without a key
	dry        bool // whether the records are only checked
	// chooser, unless it is nil, gives each later batch of plain lines another partition.
	chooser keylessChooser
}

// encodedLines contains the record batches of some lines. They come from a pool.
type encodedLines struct {
	syntax format.Syntax
	to     destination
	// encoders has the batches of each partition, or nil for a partition without records.
	encoders []*encoder
	// hot has the partitions that have got much more than their share of the last lines. See hot.go.
	hot    []int
	parser format.Parser
	// record is that of the last line. As a variable, it would be allocated for each line.
	record format.ProducerRecord
}

var linesPool = sync.Pool{New: func() any { return new(encodedLines) }}

// encodeLines encodes complete lines as record batches for the partitions of a topic. start is the
// beginning of the first line, if it was written earlier. The caller must release the result.
//
// If a line or a batch is invalid, encodeLines returns an *inputError.
func encodeLines(s *format.Syntax, start, lines []byte, to destination) (*encodedLines, error) {
	if err := inspect(s, start, lines, to.partitions); err != nil {
		return nil, err
	}
	e := newEncodedLines(s, to)
	var err error
	from := 0
	if len(start) > 0 {
		from = bytes.IndexByte(lines, '\n') + 1
		line := append(start, lines[:from-1]...)
		err = e.addLine(line, from)
	}
	if err == nil {
		err = e.addParallel(lines, from)
	}
	if err == nil {
		err = e.checkAges()
	}
	if err != nil {
		e.release()
		return nil, err
	}
	return e, nil
}

func newEncodedLines(s *format.Syntax, to destination) *encodedLines {
	e := linesPool.Get().(*encodedLines)
	e.syntax = *s
	e.to = to
	e.encoders = slices.Grow(e.encoders[:0], to.partitions)[:to.partitions]
	return e
}

func (e *encodedLines) release() { e.releaseKeeping(batch.KeptBuffer) }

// releaseKeeping keeps buffers of up to size bytes for the next user.
func (e *encodedLines) releaseKeeping(size int) {
	e.releaseHot(size)
	for _, enc := range e.encoders {
		if enc != nil {
			enc.releaseTo(&encoders, size)
		}
	}
	clear(e.encoders)
	e.to = destination{}
	e.syntax = format.Syntax{}
	e.record = format.ProducerRecord{}
	e.parser.Trim()
	linesPool.Put(e)
}

// encoder returns the encoder of a partition.
func (e *encodedLines) encoder(partition int) *encoder {
	if e.encoders[partition] == nil {
		e.encoders[partition] = e.poolFor(partition).Get().(*encoder).reset(e.to.Config, e.to.Now)
		e.encoders[partition].dry = e.to.dry
		if e.to.RequestBytes > 0 {
			e.encoders[partition].enlarge(e.to.RequestBytes)
		}
	}
	return e.encoders[partition]
}

// addParallel adds the lines from a position on. If there are many, all cores share the work.
func (e *encodedLines) addParallel(lines []byte, from int) error {
	cores := e.coresFor(len(lines) - from)
	n, from, err := e.limitShares(cores, lines, from)
	if err != nil {
		return err
	}
	if n < 2 {
		return e.addLines(lines, from, len(lines), cores)
	}
	shares, errs := make([]*encodedLines, n), make([]error, n)
	var wg sync.WaitGroup
	end := len(lines)
	for i := n - 1; i > 0; i-- {
		start, stop := lineAfter(lines, from+i*(len(lines)-from)/n), end
		shares[i], end = newEncodedLines(&e.syntax, e.to), start
		defer shares[i].release()
		wg.Go(func() { errs[i] = shares[i].addLines(lines, start, stop, cores/n) })
	}
	errs[0] = e.addLines(lines, from, end, cores/n)
	wg.Wait()
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	for _, share := range shares[1:] {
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

// addLines adds lines[from:to], and finishes the batches on up to some cores.
func (e *encodedLines) addLines(lines []byte, from, to, cores int) error {
	add := e.addRecords
	if e.syntax.IsPlain() {
		add = e.addValues
		cores = 1
	}
	if err := add(lines, from, to); err != nil {
		return err
	}
	return e.finish(cores)
}

// addRecords adds the records of lines[from:to].
func (e *encodedLines) addRecords(lines []byte, from, to int) error {
	if f := e.syntax.Format; f == format.TSV || f == format.JSONL {
		e.syntax.IsUTF8 = utf8.Valid(lines[from:to])
	}
	for from < to {
		next := from + bytes.IndexByte(lines[from:to], '\n') + 1
		if err := e.addLine(lines[from:next-1], next); err != nil {
			return err
		}
		from = next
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
	r := &e.record
	*r = format.ProducerRecord{Timestamp: e.to.Now}
	if err := e.parser.ParseAs(&e.syntax, line, r); err != nil {
		return &inputError{end, err}
	}
	partition, err := e.route(r)
	if err != nil {
		return routerError(end, err)
	}
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	enc := e.encoder(partition)
	if err := enc.checkRecord(size); err != nil {
		return &inputError{end, err}
	}
	enc.age.add(r.Timestamp, end)
	return enc.addRecordAt(r.Timestamp, r, end)
}

// route returns the partition for the record of the last line.
func (e *encodedLines) route(r *format.ProducerRecord) (int, error) {
	if router := e.syntax.Router; router != nil {
		return router.Route(r, e.parser.Origin(), e.to.partitions, e.to.keyless)
	}
	if r.Key == nil {
		return e.to.keyless, nil
	}
	return e.to.Config.Partitioner.Partition(r.Key, e.to.partitions, e.to.keyless), nil
}

// mostAtOnce is how many partitions of a mounted cluster get their batches at the same time. Each needs a thread.
const mostAtOnce = 32

// store appends the batches that their partitions don't have yet, and returns the error that came first. After that, it
// begins no other partition.
func (e *encodedLines) store(ctx context.Context, partitions []Log) error {
	if e.to.RequestBytes > 0 && len(partitions) > 1 {
		return e.storeAtOnce(ctx, partitions)
	}
	for i, enc := range e.encoders {
		if enc == nil {
			continue
		}
		if err := enc.store(ctx, partitions[i]); err != nil {
			return err
		}
	}
	return nil
}

// storeAtOnce is like store, but doesn't wait for one partition before it turns to the next.
func (e *encodedLines) storeAtOnce(ctx context.Context, partitions []Log) error {
	var g errgroup.Group
	if !areSenders(partitions) {
		g.SetLimit(mostAtOnce)
	}
	var failed atomic.Bool
	for i, enc := range e.encoders {
		if enc == nil {
			continue
		}
		g.Go(func() error {
			if failed.Load() && enc.sending == nil {
				return nil
			}
			err := enc.store(ctx, partitions[i])
			failed.CompareAndSwap(false, err != nil)
			return err
		})
	}
	return g.Wait()
}

// isUnconfirmed reports whether a cluster may have batches that don't count as stored.
func (e *encodedLines) isUnconfirmed() bool {
	return slices.ContainsFunc(e.encoders, func(enc *encoder) bool { return enc != nil && errors.Is(enc.err, ErrUnconfirmed) })
}

// encodeFor is like encodeLines, for a target. With dry, the result can't be stored.
func encodeFor(to Target, s *format.Syntax, start, lines []byte, dry bool) (Encoded, error) {
	size := len(lines)
	if dry {
		size = 0
	}
	partitions, keyless, err := to.Choose(size)
	if err != nil {
		return Encoded{}, err
	}
	where := newDestination(partitions, keyless, size)
	where.dry = dry
	e, err := encodeLines(s, start, lines, where)
	if err != nil {
		return Encoded{}, fmt.Errorf("append to %s: %w", to.Name(), err)
	}
	return Encoded{e, partitions, len(lines)}, nil
}
