package textfile

import (
	"context"
	"errors"
	"math"

	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// tail reads text whose positions count from its end. It measures only the text after the positions that
// are read.
type tail struct {
	view Text
	// first and last are the ends of a list of sections, which follow each other. The last one grows.
	first, last *section
	// whole is set when first begins with the first record.
	whole bool
	// truncation is the last one of the log that was followed.
	truncation *partition.Truncation

	// next is the position where a program reads on, and at the place in the text.
	next int64
	at   place
}

// A section is the text of a range of offsets.
type section struct {
	text  Stream
	from  int64 // the first offset
	to    int64 // the offset after it
	start int64 // the position in the file
	next  *section
}

// place is a position in a section.
type place struct {
	section *section
	pos     int64
}

// lastStep is the most bytes of the log that a section has. The first one before the end has Text.Step bytes, and each
// further one twice as many.
const lastStep = 64 << 20

func newTail(v Text, size *announced) *tail {
	t := &tail{view: v, truncation: size.truncation, next: -1}
	t.last = t.newSection(size.Next, math.MaxInt64, size.Bytes)
	t.first = t.last
	return t
}

func (t *tail) newSection(from, to, start int64) *section {
	return &section{text: t.view.Part(from, to).Open(), from: from, to: to, start: start}
}

func (t *tail) close() {
	for s := t.first; s != nil; s = s.next {
		s.text.Close()
	}
}

// end returns the position where the text ends.
func (t *tail) end(ctx context.Context) (int64, error) {
	size, err := t.last.text.SizeContext(ctx)
	if err != nil {
		return 0, err
	}
	end := t.last.start + size
	from, truncation := t.truncation.After(t.view.EndOffset())
	t.truncation = truncation
	if from >= t.last.from {
		return end, nil
	}
	t.cutOff(from)
	t.last.next = t.newSection(from, math.MaxInt64, end)
	t.last = t.last.next
	return t.end(ctx)
}

// cutOff removes the offsets from one on from all sections. The log was truncated there, and has other
// records at these offsets now.
func (t *tail) cutOff(offset int64) {
	for s := t.first; s != nil; s = s.next {
		if s.to > offset {
			s.text.Close()
			s.from, s.to = min(s.from, offset), offset
			s.text = t.view.Part(s.from, s.to).Open()
		}
	}
}

// measureFrom adds sections before the first one, until they have the text at a position, or all text.
func (t *tail) measureFrom(ctx context.Context, pos int64) error {
	for step := t.view.Step(); t.first.start > pos && !t.whole; step = min(2*step, lastStep) {
		from, err := t.view.Before(ctx, t.first.from, step)
		if err != nil {
			return err
		}
		if t.whole = from >= t.first.from; t.whole {
			return nil
		}
		s := t.newSection(from, t.first.from, 0)
		size, err := s.text.SizeContext(ctx)
		if err != nil {
			s.text.Close()
			return err
		}
		s.start, s.next = t.first.start-size, t.first
		t.first = s
	}
	return nil
}

// read returns text from a position on. If the program begins to read before the text, it gets the text
// from its start.
func (t *tail) read(ctx context.Context, pos int64, size int, pages bool) (*view.Bytes, error) {
	if t.truncation.Next.Load() != nil { // the last section must begin at another offset
		if _, err := t.end(ctx); err != nil {
			return nil, err
		}
	}
	if pos == t.next {
		return t.readAt(ctx, t.at, pos, size, 0)
	}
	if err := t.measureFrom(ctx, pos); err != nil {
		return nil, err
	}
	const page = 4096
	if before := t.first.start - pos; before > 0 && before < page && pages {
		return t.readWithZeros(ctx, pos, size) // the program wants only the end of the page
	}
	return t.readAt(ctx, t.placeOf(pos), pos, size, 0)
}

// readWithZeros is like read, but before the text there are zeros, down to the position 0. There a program
// that reads backwards learns that it has seen everything.
func (t *tail) readWithZeros(ctx context.Context, pos int64, size int) (*view.Bytes, error) {
	if err := t.measureFrom(ctx, pos); err != nil {
		return nil, err
	}
	return t.readAt(ctx, t.placeOf(pos), pos, size, int(min(max(t.first.start-pos, 0), int64(size))))
}

// readAt returns some zeros, and then the text at a place. If it fails, a program can still read on where it was.
func (t *tail) readAt(ctx context.Context, at place, pos int64, size, zeros int) (*view.Bytes, error) {
	b := view.NewBytes(size)
	clear(b.B[:zeros])
	n, err := at.fill(ctx, b.B[zeros:])
	if err != nil {
		b.Release()
		return nil, err
	}
	b.B = b.B[:zeros+n]
	t.next, t.at = pos+int64(zeros+n), at
	return b, nil
}

// placeOf returns the place for a position, or the start of the text if the position is before it.
func (t *tail) placeOf(pos int64) place {
	s := t.first
	for s.next != nil && s.next.start <= pos {
		s = s.next
	}
	return place{s, max(pos-s.start, 0)}
}

// fill reads text, and moves the place to its end. If there is text before an error, the next read returns the
// error, unless the read was canceled.
func (at *place) fill(ctx context.Context, b []byte) (n int, err error) {
	for n < len(b) {
		more, err := at.section.text.ReadContext(ctx, at.pos, len(b)-n)
		if err != nil {
			if n == 0 || errors.Is(err, context.Canceled) {
				return 0, err
			}
			return n, nil
		}
		got := copy(b[n:], more.B)
		more.Release()
		n += got
		at.pos += int64(got)
		if got == 0 {
			if at.section.next == nil {
				return n, nil
			}
			*at = place{section: at.section.next}
		}
	}
	return n, nil
}
