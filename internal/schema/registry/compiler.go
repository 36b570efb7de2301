package registry

import (
	"sync/atomic"
	"weak"

	"golang.org/x/sync/singleflight"

	"klogfs/internal/base/lru"
	"klogfs/internal/schema"
)

// compiledMemory is how many bytes are kept of decoders, and of encoders. The largest one that is allowed must fit.
const compiledMemory = 192 << 20

type sized interface{ Memory() int64 }

// A compiler makes decoders or encoders of schemas, and keeps those that were used last.
type compiler[T sized] struct {
	compile   func(*schema.Schema) (T, error)
	compiling singleflight.Group
	bySum     lru.Cache[string, *compiled[T]]
}

// compiled has the result for a schema, or the reason why it has none.
type compiled[T any] struct {
	result T
	err    error
}

// A shortcut remembers a result, but doesn't keep it in memory.
type shortcut[T any] = atomic.Pointer[weak.Pointer[compiled[T]]]

func newCompiler[T sized](compile func(*schema.Schema) (T, error)) compiler[T] {
	return compiler[T]{compile: compile, bySum: lru.NewShared[string, *compiled[T]](compiledMemory)}
}

// of returns the compiled schema of an answer. last is the answer's shortcut to it.
func (all *compiler[T]) of(a *answer, last *shortcut[T]) *compiled[T] {
	if known := last.Load(); known != nil {
		if c := known.Value(); c != nil {
			return c
		}
	}
	c, _, _ := all.compiling.Do(a.sum, func() (any, error) { // compiled has the error
		c, ok := all.bySum.Get(a.sum)
		if !ok {
			c = new(compiled[T])
			size := int64(a.schema.Size())
			if c.result, c.err = all.compile(a.schema); c.err == nil {
				size += c.result.Memory()
			}
			all.bySum.Add(a.sum, c, size)
		}
		return c, nil
	})
	last.Store(new(weak.Make(c.(*compiled[T]))))
	return c.(*compiled[T])
}
