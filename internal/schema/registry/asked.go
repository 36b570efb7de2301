package registry

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/singleflight"

	"klogfs/internal/base/lru"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// askedMemory is how many bytes of the finders' replies are kept. A schema in use counts twice.
const askedMemory = 64 << 20

// asked asks the finders once for all partitions of a topic.
type asked struct {
	finders []Finder
	asking  singleflight.Group
	replies lru.Cache[string, reply]
}

// A reply has the schemas for the values and keys of a topic.
type reply struct {
	schema *schema.Schema
	err    error
	when   time.Time
}

func (r reply) pick(keys bool) (*schema.Schema, error) {
	if r.err != nil {
		return nil, r.err
	}
	return r.schema.For(keys)
}

func newAsked(finders []Finder) *asked {
	return &asked{finders: finders, replies: lru.NewShared[string, reply](askedMemory)}
}

// replyNames returns the name of the last reply for an ID, and of the one that keys or values have used.
func replyNames(id schema.ID, tp naming.TopicPartition, keys bool) (last, used string) {
	last = tp.Topic + "/" + id.String()
	return last, last + "/" + schema.Owner{Keys: keys}.Field()
}

// find returns a schema for keys or values, or the error of the first finder that is unavailable, or else of the first one.
// Without finders, it returns neither.
//
// A schema that was used stays. But keys don't take an old reply for values, because their subject may have got the same
// number in another context since.
func (a *asked) find(ctx context.Context, id schema.ID, tp naming.TopicPartition, keys bool) (*schema.Schema, error) {
	if len(a.finders) == 0 {
		return nil, nil
	}
	last, used := replyNames(id, tp, keys)
	if r, ok := a.replies.Get(used); ok {
		return r.schema, nil
	}
	r, _, _ := a.asking.Do(last, func() (any, error) { return a.recent(ctx, last, id, tp), nil }) // the reply has the error
	s, err := r.(reply).pick(keys)
	if err == nil {
		a.keep(used, reply{schema: s})
	}
	return s, err
}

// recent returns a reply that is younger than maxAge. While the finders are unavailable, an older schema counts as one.
func (a *asked) recent(ctx context.Context, name string, id schema.ID, tp naming.TopicPartition) reply {
	old, ok := a.replies.Get(name)
	if ok && time.Since(old.when) < maxAge {
		return old
	}
	r := a.ask(ctx, id, tp)
	if old.schema != nil && errors.Is(r.err, format.ErrUnavailable) {
		r = old
	}
	r.when = time.Now()
	a.keep(name, r)
	return r
}

func (a *asked) keep(name string, r reply) {
	size := len(name)
	for s := r.schema; s != nil; s = s.Key {
		size += s.Size()
	}
	a.replies.Add(name, r, int64(size))
}

// forget makes the next call of find ask again.
func (a *asked) forget(id schema.ID, tp naming.TopicPartition, keys bool) {
	last, used := replyNames(id, tp, keys)
	a.replies.Remove(last)
	a.replies.Remove(used)
}

func (a *asked) ask(ctx context.Context, id schema.ID, tp naming.TopicPartition) reply {
	var first error
	for _, find := range a.finders {
		s, err := find(ctx, id, tp)
		if err == nil {
			return reply{schema: s}
		}
		if first == nil || errors.Is(err, format.ErrUnavailable) && !errors.Is(first, format.ErrUnavailable) {
			first = err
		}
	}
	return reply{err: first}
}
