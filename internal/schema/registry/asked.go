package registry

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/singleflight"

	"klogfs/internal/schema"
	"klogfs/logstore"
	"klogfs/logstore/cache"
)

// askedMemory is how many bytes of the finders' replies are kept.
const askedMemory = 32 << 20

// asked asks the finders once for all partitions of a topic.
type asked struct {
	finders []Finder
	asking  singleflight.Group
	replies *cache.Cache[string, reply]
}

type reply struct {
	schema *schema.Schema
	err    error
	when   time.Time
}

func newAsked(finders []Finder) *asked {
	return &asked{finders: finders, replies: cache.New[string, reply](askedMemory)}
}

// find returns a schema, or the error of the first finder that is unavailable, or else of the first one. Without finders, it
// returns neither.
func (a *asked) find(ctx context.Context, id schema.ID, tp logstore.TopicPartition) (*schema.Schema, error) {
	if len(a.finders) == 0 {
		return nil, nil
	}
	key := tp.Topic + "/" + id.String()
	found, err, _ := a.asking.Do(key, func() (any, error) {
		r, ok := a.replies.Get(key)
		if !ok || r.err != nil && time.Since(r.when) >= maxAge {
			r = a.ask(ctx, id, tp)
			a.replies.Add(key, r, int64(len(key)+cmp.Or(r.schema, &schema.Schema{}).Size()))
		}
		return r.schema, r.err
	})
	return found.(*schema.Schema), err
}

func (a *asked) ask(ctx context.Context, id schema.ID, tp logstore.TopicPartition) reply {
	var first error
	for _, find := range a.finders {
		s, err := find(ctx, id, tp)
		if err == nil {
			return reply{schema: s}
		}
		if first == nil || errors.Is(err, schema.ErrUnavailable) && !errors.Is(first, schema.ErrUnavailable) {
			first = err
		}
	}
	return reply{err: first, when: time.Now()}
}
