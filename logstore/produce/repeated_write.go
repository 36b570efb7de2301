package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc64"
	"slices"

	"klogfs/logstore/config"
	"klogfs/logstore/format"
)

// A digest stands for some bytes, which may be too many to keep.
type digest struct {
	size int
	sum  uint64
}

func (d digest) with(b []byte) digest {
	return digest{d.size + len(b), crc64.Update(d.sum, crc64.MakeTable(crc64.ECMA), b)}
}

func (d digest) isAtStartOf(b []byte) bool {
	return d.size > 0 && len(b) >= d.size && digest{}.with(b[:d.size]) == d
}

// repetition is what it takes to recognize a failed write when it comes again, and to go on with it.
type repetition struct {
	// A repetition agrees with start, and begins with line. That reaches to the first newline, so a write that only looks
	// like a repetition still ends the unfinished line with the right bytes. It also covers all that may be stored.
	start []byte
	line  digest
	// taken is what a short write has stored before the failed bytes. Java sends that again, too.
	taken digest
	// done is how many of the failed bytes are stored or left out.
	done int
	// refused is the whole write, if it would always fail.
	refused digest
	// cuts has the places within a line at which it has ended. The program may have dropped text there.
	cuts []int
	// told is how often the program has got the error, and hasGrown is set once it has added text.
	told     int
	hasGrown bool
}

func (r *repetition) agreesWith(b []byte) bool {
	n := min(len(b), len(r.start))
	return n > 0 && bytes.Equal(b[:n], r.start[:n])
}

func (r *repetition) isRepeatedBy(b []byte) bool { return r.agreesWith(b) && r.line.isAtStartOf(b) }

// isBuffer reports whether a refused write may come again because the program can't get rid of it: it has grown, or it
// may leave no room for that.
func (r *repetition) isBuffer(b []byte) bool {
	return r.hasGrown || len(b) > r.refused.size || len(b) >= blockBytes
}

// mayLeaveOut reports whether b has refused lines that have failed often enough. An unchanged write fails once more,
// because a program may only try again before it gives up.
func (r *repetition) mayLeaveOut(b []byte) bool {
	return r.isBuffer(b) && (r.told > 1 || r.told > 0 && r.hasGrown) && r.refused.isAtStartOf(b)
}

// expect prepares for a repetition of a write that has failed.
func (w *LineWriter) expect(r *repetition, b []byte, cause error) {
	firstLine, others, _ := bytes.Cut(b, newline)
	// If a later part of a call fails, as in sendfile(2), the program gets only a short count, and tries again.
	if r.start != nil || w.begun == 0 && len(others) == 0 {
		r.told++
	}
	size := max(min(len(firstLine)+1, len(b), pieceBytes), r.done) // the kernel may split it at another place
	if w.partial != nil {
		size = r.done + w.partial.size
	}
	r.line = digest{}.with(b[:size])
	r.start = bytes.Clone(b[:min(len(b), blockBytes)])
	r.refused = digest{}
	if !w.isFinal(cause) {
		return
	}
	r.refused = digest{}.with(b)
	if !bytes.HasSuffix(b, newline) && !slices.Contains(r.cuts, len(b)) {
		r.cuts = append(r.cuts, len(b))
	}
}

// isFinal reports whether the same lines would get an error again, unless the topic or its schemas change.
func (w *LineWriter) isFinal(err error) bool {
	if lost, ok := errors.AsType[*LostLines](err); ok {
		return lost != w.loss
	}
	if w.host.Queue != nil { // the error is that of earlier lines
		return false
	}
	return errors.Is(err, ErrTooLarge) || errors.Is(err, config.ErrInvalidRecord) || errors.Is(err, ErrUnrepeatable)
}

// takenBefore returns how much of b a short write has stored, if b repeats that together with the bytes that have failed.
func (w *LineWriter) takenBefore(b []byte) int {
	f := w.failed
	if f == nil || !f.taken.isAtStartOf(b) || f.isRepeatedBy(b) || !f.isRepeatedBy(b[f.taken.size:]) {
		return 0
	}
	return f.taken.size
}

// repeatedWrite is a write that repeats a failed one, while it is stored.
type repeatedWrite struct {
	repetition
	w *LineWriter
	b []byte
	// loss is the error that the program has got.
	loss *LostLines
	// leftOut is the number of lines that it has left out, from the line first to the line last.
	leftOut, first, last int64
	// bad has the last bad lines in a row among those, or is nil.
	bad *LostLines
}

// repeat stores what a failed write has left of b.
func (w *LineWriter) repeat(ctx context.Context, b []byte, known *repetition) (int, error) {
	r := repeatedWrite{repetition: *known, w: w, b: b, loss: w.loss}
	r.hasGrown = r.hasGrown || len(b) > r.refused.size && r.refused.isAtStartOf(b)
	before := w.lines
	if w.place != goodLine {
		before++
	}
	err := r.store(ctx, len(b))
	sifts := r.isFinal(err) && r.mayLeaveOut(b)
	if sifts && w.place != goodLine {
		w.place = reportedLine
	}
	if sifts {
		err = r.sift(ctx, r.refused.size)
	}
	if sifts && err == nil {
		err = r.store(ctx, len(b))
	}
	r.amendRefused(before)
	onlyLeftOut := r.first == before+1 && r.leftOut == r.last-before && r.last == r.loss.To
	if !onlyLeftOut && (w.lines > before || err == nil && w.place == goodLine) {
		r.warn(before + 1)
	}
	if err != nil && (sifts || known.done > 0) { // a short count would hide the error
		return 0, w.fail(b, r.repetition, err)
	}
	stored := r.done
	r.done = 0
	return w.endWrite(b, stored, r.repetition, err)
}

// isFinal reports whether lines with an error may be left out. A program that adds nothing may be waiting for its schema.
func (r *repeatedWrite) isFinal(err error) bool {
	return r.w.isFinal(err) && (r.hasGrown || !errors.Is(err, format.ErrNoSchema))
}

// store stores the write up to a position. It begins with the batches that the failed write has left.
func (r *repeatedWrite) store(ctx context.Context, end int) error {
	if e := r.w.partial; e != nil {
		if e.lines == nil {
			return fmt.Errorf("append to %s: %w", r.w.to.Name(), ErrUnrepeatable)
		}
		if err := e.lines.store(ctx, e.partitions); err != nil {
			return e.explain(err)
		}
		r.w.advance(countLines(r.b[r.done:][:e.size]))
		r.done += e.size
	}
	if r.done >= end {
		return nil
	}
	n, err := r.w.write(ctx, r.b[r.done:end])
	r.done += n
	return err
}

// sift is like store, but leaves out what can never be stored. It finds those lines by halving.
func (r *repeatedWrite) sift(ctx context.Context, end int) error {
	for r.done < end {
		isCut := slices.ContainsFunc(r.cuts, func(cut int) bool { return r.done < cut && cut <= end })
		var err error
		if !isCut && r.w.partial == nil {
			err = r.store(ctx, end)
			if !r.isFinal(err) {
				return err
			}
		}
		text := r.b[r.done:end]
		half := 1 + max(bytes.LastIndexByte(text[:len(text)/2], '\n'), bytes.IndexByte(text, '\n'))
		switch e := r.w.partial; {
		case e != nil && e.size > len(text): // the next error names the lines that are new
			return nil
		case e != nil:
			r.leaveOut(text[:e.size])
		case half == 0 || half == len(text):
			r.noteBadLine(err)
			r.leaveOut(text)
		default:
			if err := r.sift(ctx, r.done+half); err != nil {
				return err
			}
		}
	}
	return nil
}

// leaveOut drops the lines that the next bytes touch.
func (r *repeatedWrite) leaveOut(text []byte) {
	w := r.w
	lines := countLines(text[:len(text)-1]) + 1
	r.leftOut += lines
	r.first = cmp.Or(r.first, w.lines+1)
	r.last = w.lines + lines
	r.done += len(text)
	w.advance(countLines(text))
	if !bytes.HasSuffix(text, newline) {
		w.place = cutLine
		r.narrowLoss()
	}
}

// warn corrects the error that has named the lines as lost.
func (r *repeatedWrite) warn(line int64) {
	var except string
	if r.leftOut == 1 {
		except = fmt.Sprint(", except for line ", r.first)
	} else if r.leftOut > 1 {
		except = fmt.Sprintf(", except for %d of the lines %d to %d", r.leftOut, r.first, r.last)
	}
	if r.w.host.Amend != nil && r.leftOut > 0 {
		r.w.host.Amend(r.loss, fmt.Sprintf("the write was repeated, and the input is stored from line %d on%s", line, except))
	} else if r.w.host.Warn != nil {
		r.w.host.Warn(line, "a failed write was repeated", "the input is stored from this line on"+except)
	}
}
