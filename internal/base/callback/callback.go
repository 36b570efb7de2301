// Package callback lets a lower layer call the layers above it.
package callback

import (
	"slices"
	"sync"
)

// List is a list of functions. The zero value is empty. It is safe for concurrent use.
type List struct {
	mu  sync.Mutex
	all []*func()
}

// Add adds a function until remove is called.
func (l *List) Add(f func()) (remove func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, &f)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.all = slices.DeleteFunc(l.all, func(other *func()) bool { return other == &f })
	}
}

// Call calls the functions, and returns when all have returned.
func (l *List) Call() {
	l.mu.Lock()
	all := slices.Clone(l.all)
	l.mu.Unlock()
	for _, f := range all {
		(*f)()
	}
}
