package history

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// Problem is something in a bucket that no mirror does.
type Problem struct {
	// Text is a sentence that names the object or the rule.
	Text string
	// Lost is set if a part of the state can't be read. Otherwise the bucket still has the original, or the problem is with other states.
	Lost bool
	// Warning is set if the problem is no damage.
	Warning bool
	// Threat is set if nothing is wrong yet, but a rule of the bucket will cause damage.
	Threat bool
}

func (p Problem) String() string { return p.Text }

// Verify compares a state with the listings of the bucket, and looks for gaps in the history. It reads all layers and tables, but
// no content of files. So it finds an object whose bytes were changed only if that is shorter, or has versions.
func Verify(ctx context.Context, store objects.Store, reader *blocks.Reader, state *format.State) ([]Problem, error) {
	problems, err := verifyObjects(ctx, store, reader, state)
	if err != nil {
		return problems, err
	}
	gaps, err := verifyStates(ctx, store, state)
	return append(problems, gaps...), err
}

// report collects problems of one kind, and only counts them if they are many.
type report struct {
	lost     bool
	problems []Problem
	more     int
}

func (r *report) add(text string, args ...any) {
	const most = 100
	if len(r.problems) == most {
		r.more++
		return
	}
	r.problems = append(r.problems, Problem{Text: fmt.Sprintf(text, args...), Lost: r.lost})
}

func (r *report) all() []Problem {
	if r.more == 0 {
		return r.problems
	}
	return append(r.problems, Problem{Text: fmt.Sprintf("there are %d more such problems", r.more), Lost: r.lost})
}

func verifyObjects(ctx context.Context, store objects.Store, reader *blocks.Reader, state *format.State) ([]Problem, error) {
	lost := report{lost: true}
	var hidden report
	var archived []objects.Info
	w := newWalker(reader)
	w.damaged = func(err error) { lost.add("a list of files or pieces can't be read: %v", err) }
	usage, err := usageOf(ctx, w, state)
	if err != nil {
		return nil, err
	}
	for info, err := range originals(store.Versions(ctx, format.DataPrefix)) {
		if err != nil {
			return nil, err
		}
		use := usage[info.Key]
		delete(usage, info.Key)
		if use != nil && info.Archived {
			archived = append(archived, info)
		}
		switch {
		case use == nil:
		case info.Size < use.End:
			lost.add("object %s has %d bytes, but must have at least %d", info.Key, info.Size, use.End)
		case info.Hidden:
			hidden.add("object %s was deleted or overwritten, but the bucket still has its original version", info.Key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(usage)) {
		lost.add("object %s is missing", key)
	}
	thawed, err := verifyThawed(ctx, store, archived)
	return slices.Concat(lost.all(), hidden.all(), thawed), err
}

// verifyStates finds states that are gone although they haven't expired.
func verifyStates(ctx context.Context, store objects.Store, state *format.State) ([]Problem, error) {
	var gaps report
	var top, above listed // above is the last state that wasn't hidden
	gone := func(from, to int64) {
		gaps.add("the states %d to %d (objects %s to %s) were deleted or overwritten, or later ones are forged", from, to, format.StateKey(from), format.StateKey(to))
	}
	var lowest int64
	for l, err := range states(store.Versions(ctx, format.StatePrefix)) {
		if err != nil {
			return nil, err
		}
		if top.number == 0 {
			top = l
		}
		lowest = l.number
		if l.hidden {
			continue
		}
		if above.number == 0 && top.hidden {
			gone(l.number+1, top.number)
		}
		if above.number > l.number+1 {
			gone(l.number+1, above.number-1)
		}
		above = l
		if store.Now().Sub(l.stored) > state.History { // a sweep may be deleting the rest
			break
		}
	}
	if above.number == 0 && top.hidden {
		gone(lowest, top.number)
	}
	return gaps.all(), nil
}
