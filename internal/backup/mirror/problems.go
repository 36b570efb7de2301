package mirror

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/partition"
)

// ErrFull replaces all errors that a full disk causes.
var ErrFull = errors.New("the disk is full: the mirror waits, and goes on when there is room")

// problem is an error that some partitions, topics or tasks have in common.
type problem struct {
	err error
	// names has all of them, and first is the least of these. It is empty for a problem of the whole mirror.
	names []string
	first string
}

// Error returns the message with what it concerns.
func (p *problem) Error() string {
	if p.first == "" {
		return p.err.Error()
	}
	if len(p.names) > 1 {
		return fmt.Sprintf("%s and %d more: %v", p.first, len(p.names)-1, p.err)
	}
	return fmt.Sprintf("%s: %v", p.first, p.err)
}

// Unwrap returns the error.
func (p *problem) Unwrap() error { return p.err }

// problems has problems by the message of their error.
type problems map[string]*problem

func (ps problems) add(what string, err error) {
	if partition.IsFull(err) {
		err = ErrFull
	}
	p := ps[err.Error()]
	if p == nil {
		p = &problem{err: err, first: what}
		ps[err.Error()] = p
	}
	p.first = min(p.first, what)
	p.names = append(p.names, what)
}

func (ps problems) sorted() []*problem {
	return slices.SortedFunc(maps.Values(ps), func(a, b *problem) int { return strings.Compare(a.first, b.first) })
}

// needsPerson reports whether an error stays until somebody does something about it.
func needsPerson(err error) bool {
	return errors.Is(err, cluster.ErrDenied) || errors.Is(err, errNoTopic) || errors.Is(err, partition.ErrOtherHistory)
}

// advise adds what to do to the error of a replica.
func (m *Mirror) advise(err error, byName bool) error {
	const replaced = "the topic was created again, or has lost records"
	switch {
	case !errors.Is(err, partition.ErrOtherHistory):
		return err
	case !byName:
		return fmt.Errorf("%w: if the cluster was restored from a backup, keep this copy and begin a new one", err)
	case m.bucket != nil:
		return fmt.Errorf("%w: %s: --exclude the topic here, and mirror it to a new prefix", err, replaced)
	}
	return fmt.Errorf("%w: %s: stop the mirror, and move the partition's directory out to copy it again", err, replaced)
}

// failures has the last errors of periodic tasks. The zero value is ready to use.
type failures struct{ byTask sync.Map }

func (f *failures) set(task string, err error) {
	if err == nil {
		f.byTask.Delete(task)
	} else {
		f.byTask.Store(task, err)
	}
}

func (f *failures) get(task string) error {
	value, _ := f.byTask.Load(task)
	err, _ := value.(error)
	return err
}

func (f *failures) addTo(ps problems) {
	for task, err := range f.byTask.Range {
		ps.add(task.(string), err.(error))
	}
}
