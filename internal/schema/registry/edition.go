package registry

import (
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/serde"
	"klogfs/logstore/format"
)

// checkPatience is how long a lookup of a file waits to learn whether a missing schema has appeared. If that takes longer,
// a later lookup gets the result.
const checkPatience = 250 * time.Millisecond

// editions has the current edition of a partition.
type editions struct {
	r        *Registry
	tp       naming.TopicPartition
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
	case e.inUse.Load(), e.keys.subject.Load() != nil, e.values.subject.Load() != nil:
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
	e := &edition{r: all.r, tp: all.tp, number: number, serde: all.r.opts.Serdes.For(all.tp.Topic)}
	e.keys.e, e.keys.mostMissing = e, mostMissingKeys
	e.values.e, e.values.mostMissing = e, mostMissingValues
	e.keys.file = all.r.files[e.serde.KeyFile]
	e.values.file = all.r.valueFile(&e.serde)
	return e
}

// edition implements format.Schemas.
type edition struct {
	r      *Registry
	tp     naming.TopicPartition
	number uint64
	serde  serde.Options
	// Keys that only look as if they had IDs are common. They must not keep the schemas of values from being looked up.
	keys, values answers

	inUse atomic.Bool
}

// Edition implements format.Schemas.
func (e *edition) Edition() uint64 { return e.number }

// InUse implements format.Schemas. An envelope has its schema in itself.
func (e *edition) InUse() bool { return e.inUse.Load() || e.serde.ConnectJSON || e.hasFile() }
