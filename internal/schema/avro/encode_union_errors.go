package avro

import (
	"errors"
	"fmt"
	"math"

	"klogfs/internal/schema/value"
)

// A failure is a reading that doesn't fit.
type failure struct {
	reading
	err error
	// likeness compares the outside of the value with the branch. progress is how far the encoder got inside of it.
	likeness, progress int
}

// consider replaces f by a failure that the user more likely meant.
func (f *failure) consider(other failure) {
	if f.err == nil || other.likeness > f.likeness || other.likeness == f.likeness && other.progress > f.progress {
		*f = other
	}
}

// likeness rates a reading. A record gains for each member that it knows, and loses for each other one.
func likeness(n *node, v *value.Value, r reading) (score int) {
	switch branch := n.children[r.branch]; {
	case r.tagged && branch.shape()&shapeOf(&v.Children[0]) != 0:
		return math.MaxInt
	case r.tagged:
		return 0
	case branch.isPlainNumber() && v.Kind == value.Number:
		return int(branch.kind) // the widest
	case branch.isPlainNumber():
		return -1 // few strings are meant as NaN
	case branch.kind == kindRecord:
		for i := range v.Children {
			if _, ok := branch.index[string(v.Children[i].Name)]; ok {
				score += 2
			} else {
				score--
			}
		}
	}
	return score
}

// explain returns the error, with the name of the branch unless that is obvious.
func (f *failure) explain(n *node) error {
	if f.tagged || !n.isTagged() {
		return f.err
	}
	return inBranch(&branchError{name: n.names[f.branch]}, f.err)
}

// A branchError says for which branch a value was read.
type branchError struct {
	name   string
	pinned bool
	err    error
}

// inBranch puts err into e, and keeps its path outside. Only the innermost union adds its branch, so that errors stay short.
func inBranch(e *branchError, err error) error {
	if _, named := errors.AsType[*branchError](err); named {
		return err
	} else if inner, ok := errors.AsType[*value.PathError](err); ok {
		e.err = inner.Err
		return &value.PathError{Path: inner.Path, Err: e}
	}
	e.err = err
	return e
}

func (e *branchError) Error() string {
	if e.pinned {
		return fmt.Sprintf(`%v ("branches" demands %s)`, e.err, quoteLong(e.name))
	}
	return fmt.Sprintf("%v (the closest branch is %s)", e.err, quoteLong(e.name))
}

func (e *branchError) Unwrap() error { return e.err }

// ambiguous returns the error for a value that fits in several ways. A tagged reading is the last one.
func ambiguous(n *node, v *value.Value, readings []reading) error {
	first := quoteLong(n.names[readings[0].branch])
	if last := readings[len(readings)-1]; last.tagged {
		return fmt.Errorf(`%s may be the tag of a branch, or a name in the branch %s; write {TAG:…} around the value, or name the branch in "branches"`,
			quoteLong(string(v.Children[0].Name)), first)
	}
	names := make([]string, len(readings))
	for i, r := range readings {
		names[i] = n.names[r.branch]
	}
	example := "…"
	if branch := n.children[readings[0].branch]; branch.kind == kindBytes && branch.logical.form == formNone {
		example = `{"base64":…}` // a string in this tag could be Avro's own JSON
	}
	return fmt.Errorf("%s fits the branches %s; choose one with a tag, such as {%s:%s}, or use records.jsonl, which names it",
		v, quoteAll(names), first, example)
}
