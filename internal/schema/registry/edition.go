package registry

import (
	"sync"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/schema"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// checkPatience is how long a lookup of a file waits to learn whether a missing schema has appeared. If that takes longer,
// a later lookup gets the result.
const checkPatience = 250 * time.Millisecond

// editions has the current edition of a partition.
type editions struct {
	r        *Registry
	tp       logstore.TopicPartition
	last     atomic.Pointer[edition] // nil before the first use
	checking timelimit.Task
}

// current returns the last edition, or a new one if that is outdated.
func (all *editions) current() format.Schemas {
	e := all.last.Load()
	if e == nil {
		all.last.CompareAndSwap(nil, all.newEdition(1))
		return all.last.Load()
	}
	switch {
	case e.keys.missing.Load()+e.values.missing.Load() > 0:
		all.checking.Await(all.r.ctx, 0, timelimit.Of(checkPatience), all.renew)
	case e.inUse.Load():
		all.checking.Await(all.r.ctx, maxAge, timelimit.Of(checkPatience), all.renew)
	}
	return all.last.Load()
}

// renew begins a new edition if an answer of the last one no longer holds.
func (all *editions) renew() {
	e := all.last.Load()
	known := sync.OnceValue(func() contents { return all.r.topic.catchUp(all.r.ctx, 0, 0) })
	if !e.keys.hold(known) || !e.values.hold(known) {
		all.last.Store(all.newEdition(e.number + 1))
	}
}

func (all *editions) newEdition(number uint64) *edition {
	e := &edition{r: all.r, tp: all.tp, number: number}
	e.keys.e, e.keys.mostMissing = e, mostMissingKeys
	e.values.e, e.values.mostMissing = e, mostMissingValues
	return e
}

// edition implements format.Schemas.
type edition struct {
	r      *Registry
	tp     logstore.TopicPartition
	number uint64
	// Keys that only look as if they had IDs are common. They must not keep the schemas of values from being looked up.
	keys, values answers

	inUse atomic.Bool
}

// Edition implements format.Schemas.
func (e *edition) Edition() uint64 { return e.number }

// InUse implements format.Schemas.
func (e *edition) InUse() bool { return e.inUse.Load() }

// HasID implements format.Schemas.
func (e *edition) HasID(r *batch.Record) bool { return schema.HasID(r) }

// AppendKey implements format.Schemas.
func (e *edition) AppendKey(dst []byte, r *batch.Record) ([]byte, error) {
	return e.appendField(dst, r, &e.keys, r.Key, schema.KeyHeader)
}

// AppendValue implements format.Schemas.
func (e *edition) AppendValue(dst []byte, r *batch.Record) ([]byte, error) {
	return e.appendField(dst, r, &e.values, r.Value, schema.ValueHeader)
}

func (e *edition) appendField(dst []byte, r *batch.Record, from *answers, data []byte, header string) ([]byte, error) {
	var payload schema.Payload
	id := schema.Split(r, data, header, &payload)
	if id == nil {
		return dst, nil
	}
	a := from.last.Load()
	if a == nil || !id.Is(&a.id) {
		a = from.get(id.Parse())
	}
	mayBeNumber := from == &e.keys && isLong(data, &payload)
	if mayBeNumber && a.err == nil && a.schema.Foreign { // it could only fit by chance
		return dst, nil
	}
	dst, err := e.r.decoders.decode(dst, a, &payload)
	if err == nil || mayBeNumber {
		return dst, nil
	}
	e.r.warn(a, e.tp, r.Offset, err)
	return dst, err
}

// isLong reports whether a key may be a number from Kafka's LongSerializer. All of them from 2²⁴
// up to 2⁵⁵, such as times, look as if they began with an ID.
func isLong(key []byte, p *schema.Payload) bool { return len(key) == 8 && p.Header == nil }
