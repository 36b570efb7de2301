package fs

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/textfile"
)

// This file decides which size a program gets for a view that isn't measured. It is the exact one, unless the program is
// known to work with an estimate, or measuring would cost too much. docs/limits.md has the rules.

// Special names in Options.EstimateFor.
const (
	estimateForAll  = "all"
	estimateForNone = "none"
)

// sizedText is the part of a source.Text that the texts of open files and of topics have, too.
type sizedText interface {
	Unmeasured(ctx context.Context, most int64) (int64, error)
	SizeContext(ctx context.Context) (int64, error)
	Numbering(ctx context.Context) (uint64, error)
}

// announced is a size that is known at once.
type announced struct {
	bytes int64
	exact bool
	// text is what the size is of. It may be a source.StableText.
	text sizedText
	// reader is nil unless the file is open.
	reader source.TextReader
}

// announce returns the size that the open files have. If no file is open, it returns that of the current text.
func (n *viewNode) announce(request context.Context) (announced, error) {
	if err := n.m.refresh(request, n.p); err != nil {
		return announced{}, err
	}
	return awaitText(request, n, func(ctx context.Context) (size announced, err error) {
		if r, ok := n.reader().(source.TextReader); ok {
			size.bytes, err = r.SizeContext(ctx)
			size.exact = !r.IsEstimate()
			size.text = r.Text()
			size.reader = r
			if !errors.Is(err, fs.ErrClosed) { // it may have been closed since
				return size, err
			}
		}
		text, err := n.selectText(ctx)
		if err != nil {
			return announced{}, err
		}
		size = announced{text: text}
		size.bytes, size.exact, err = text.Announce(ctx)
		return size, err
	})
}

// awaitText calls f, until the caller is terminated.
func awaitText[T any](request context.Context, n *viewNode, f func(context.Context) (T, error)) (value T, err error) {
	if n.format.Decodes() {
		return abandonable(request, n.m, f)
	}
	err = n.m.untilEnded(request, func(ctx context.Context) (err error) {
		value, err = f(ctx)
		return err
	})
	return value, err
}

// told is what programs were told about the size of a node's open files. Several can use one file, as in
// { head -n 1; wc -c; } < values.
type told struct {
	// fromEnd are the processes that count positions from the end of the estimate.
	fromEnd []caller.ID
	// misled is set if a program that may compute with the size has got the estimate, and measured if it has got the length.
	misled, measured bool
	// last is nil before the first stat. readTo is where the furthest read has ended.
	last   *announced
	readTo int64
}

func (t *told) noteRead(off int64, size int) {
	if size > 0 {
		t.readTo = max(t.readTo, off+int64(size))
	}
}

// onlyLists reports whether a program gets the likely size in place of an estimate. Readers need the margin of that, but this
// node will never have one.
func (n *viewNode) onlyLists(request context.Context, program caller.Program) bool {
	if !program.OnlyLists() || n.reader() != nil {
		return false
	}
	use, err := n.useOf(request, program, nil)
	return err == nil && use == caller.Lists
}

// sizeFor returns the size for a program, if the announced one is an estimate.
func (n *viewNode) sizeFor(request context.Context, program caller.Program, estimate announced) (size int64, exact bool, err error) {
	thread := kernel.Thread(request)
	if n.upperHalf(thread) == textfile.FromEnd {
		return estimate.bytes, false, nil
	}
	r, tell := estimate.reader, n.tell
	if r == nil || !n.isOpenIn(thread) { // lsof looks at the files of others
		r, tell = nil, func(func(*told)) {}
	}
	use, err := n.useOf(request, program, r)
	if err != nil {
		return 0, false, err
	}
	if use == caller.Unknown || use == caller.NeedsSize {
		size, err := n.measure(request, program.Name, estimate.text, n.m.limitFor(use, r != nil))
		if err == nil {
			tell(func(t *told) { t.misled, t.measured = false, true })
		}
		if !errors.Is(err, errOverLimit) {
			return size, true, err
		}
	}
	switch {
	case use == caller.Tails, use == caller.Unknown && program.Name == "": // it may be a tail in a container
		process := thread.Process()
		tell(func(t *told) { t.fromEnd = append(t.fromEnd, process) })
	case use == caller.Unknown:
		tell(func(t *told) { t.misled = true })
	}
	return estimate.bytes, false, nil
}

// isOpenIn reports whether a thread has the view open. It returns true if klogfs can't see the thread's files.
func (n *viewNode) isOpenIn(thread caller.ID) bool {
	open, err := n.inProc().IsOpenIn(thread)
	return open || err != nil || !thread.IsVisible()
}

// useOf returns what a program does with the size. r is nil unless it has the file open.
func (n *viewNode) useOf(request context.Context, program caller.Program, r source.TextReader) (caller.Use, error) {
	use, names := program.Use, n.m.opts.EstimateFor
	if use == caller.Lists && r != nil { // such as sysseek of zsh
		use = caller.Unknown
	}
	switch {
	case n.m.opts.AllowOther && kernel.Thread(request).ChecksAccess():
		return caller.Lists, nil
	case n.m.opts.ExactSizes:
		return caller.NeedsSize, nil
	case use == caller.Unknown && (slices.Contains(names, estimateForAll) || slices.Contains(names, program.Name)):
		use = caller.Tails
	case use != caller.NeedsSize && slices.Contains(names, estimateForNone) && !slices.Contains(names, program.Name):
		use = caller.Unknown
	}
	if r == nil || use != caller.Tails && use != caller.Streams {
		return use, nil
	}
	n.mu.Lock()
	measured := n.told.measured
	n.mu.Unlock()
	if measured { // the size must not jump back
		return caller.NeedsSize, nil
	}
	if within, err := n.reaches(request, program, r); !within {
		return caller.NeedsSize, err
	}
	return use, nil
}

// reaches reports whether the text is as long as a program's jump. It measures only what the program passes anyway.
func (n *viewNode) reaches(request context.Context, program caller.Program, r source.TextReader) (bool, error) {
	if program.Reach == 0 {
		return true, nil
	}
	view := measuredView{records: n.records(), format: n.format, by: program}
	wanted := tree.Measurement{File: n.name, Program: program.Name, LogBytes: program.Reach}
	return awaitMeasurement(request, n, view, wanted, limit{bytes: math.MaxInt64}, func(ctx context.Context) (bool, error) {
		if program.Use == caller.Tails {
			return r.HasTail(ctx, program.Reach)
		}
		text := r.Text().Open()
		defer text.Close()
		b, err := text.ReadContext(ctx, program.Reach, 1)
		if err != nil {
			return batch.IsCorruption(err), err
		}
		defer b.Release()
		return len(b.B) > 0, nil
	})
}

// limitFor returns how much a program may cost.
func (m *Mount) limitFor(use caller.Use, open bool) limit {
	switch {
	case use == caller.NeedsSize:
		return limit{bytes: math.MaxInt64}
	case open:
		return limit{bytes: m.measuring.limits.open}
	}
	return limit{bytes: m.measuring.limits.budget, budget: &m.measuring.budget}
}

// tell changes what was told, if the file is open.
func (n *viewNode) tell(change func(*told)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.open) > 0 {
		change(&n.told)
	}
}

// upperHalf returns what the positions in the upper half of an estimate mean for a thread.
func (n *viewNode) upperHalf(thread caller.ID) textfile.UpperHalf {
	n.mu.Lock()
	t := n.told
	n.mu.Unlock()
	switch {
	case len(t.fromEnd) > 0 && (slices.Contains(t.fromEnd, thread) || slices.Contains(t.fromEnd, thread.Process())):
		return textfile.FromEnd
	case t.misled:
		return textfile.Refused
	}
	return textfile.FromStart
}
