package load

import (
	"bytes"
	"context"
	"errors"

	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// file makes chunks of the blocks of one input. It takes JSON for one record in each line, until a line is none. Only from
// there on, it looks for the ends of documents, which takes longer.
type file struct {
	e  *encoder
	in *Input
	// lines is the number of lines before pending, which is the beginning of a long one.
	lines   int64
	pending []byte
	// skipping is set while a dry run drops the rest of a line that is too long.
	skipping bool
	// documents is nil while lines are records.
	documents *documents
}

func (f *file) add(ctx context.Context, b block) error {
	if f.documents != nil {
		defer f.e.buffers.put(b.data)
		return f.addDocuments(ctx, b.data, b.last)
	}
	text := f.join(b.data)
	switch {
	case len(text) == 0:
		f.e.buffers.put(b.data)
		return nil
	case text[len(text)-1] == '\n':
	case b.last:
		text = append(text, '\n')
	case f.takesDocuments(): // the line may be an array of any size
		f.documents = newDocuments(f, f.lines+1)
		return f.addDocuments(ctx, text, false)
	default:
		return f.keep(text)
	}
	c := chunk{in: f.in, text: text, lines: bytes.Count(text, newline), before: f.lines, buffer: text}
	f.lines += int64(c.lines)
	if f.takesDocuments() {
		return f.tryLines(ctx, c, b.last)
	}
	return f.e.encode(ctx, c)
}

// takesDocuments reports whether the input is JSON and nothing else.
func (f *file) takesDocuments() bool {
	s := &f.e.opts.Syntax
	return s.Format == format.JSONL || s.Format == format.Decoded && len(s.Separator) == 0
}

// join returns the data of a block from the start of a line on.
func (f *file) join(data []byte) []byte {
	if f.skipping {
		_, rest, found := bytes.Cut(data, newline)
		if found {
			f.skipping = false
			f.lines++
		}
		return rest
	}
	if len(f.pending) > 0 {
		data, f.pending = append(f.pending, data...), nil
	}
	return data
}

// keep keeps the beginning of a line, unless it is too long already.
func (f *file) keep(start []byte) error {
	if cause := f.checkLength(start); cause != nil {
		f.skipping = true
		return f.e.refuse(&LineError{File: f.in.name, Line: f.lines + 1, Reason: cause.Error(), Err: cause})
	}
	f.pending = start
	return nil
}

func (f *file) checkLength(start []byte) error {
	return produce.CheckLength(f.e.to.config, &f.e.opts.Syntax, start)
}

// tryLines sends the lines that are records, and turns to documents at the first one that isn't.
func (f *file) tryLines(ctx context.Context, c chunk, last bool) error {
	at, bad, err := f.e.sendGood(ctx, c)
	if err != nil || bad == nil {
		return err
	}
	_, rest := c.cut(at)
	if errors.Is(bad, format.ErrNoSchema) {
		return rest.refusal(bad.Err)
	}
	f.documents = newDocuments(f, rest.firstLine())
	return f.addDocuments(ctx, rest.text, last)
}

func (f *file) addDocuments(ctx context.Context, text []byte, last bool) error {
	for f.documents.add(text, last); ; {
		c, bad := f.documents.split()
		if err := f.e.encode(ctx, c); err != nil || bad == nil {
			return err
		}
		if err := f.e.refuse(bad); err != nil {
			return err
		}
	}
}
