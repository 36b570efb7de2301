package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/keys"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// This file implements source.KeyedTopic. A lookup asks all leaders for their ends, and then fetches what is new. The record that
// the index had before is fetched meanwhile, and a new one is in the cache afterwards. So it usually takes one or two round trips.

const (
	// keyMemory is the default of Options.KeyMemory.
	keyMemory = 256 << 20
	// keysIdleTime is after how long an index that nobody uses is dropped. A refusal is remembered as long.
	keysIdleTime = 5 * time.Minute
)

var _ source.KeyedTopic = (*Topic)(nil)

// topicKeys has the indexes of a topic's keys.
type topicKeys struct {
	// turn is held while they are changed, and while a lookup needs them to be complete. It guards the fields below logs.
	turn *semaphore.Weighted
	// used is when that was last, in nanoseconds since 1970.
	used atomic.Int64
	// logs is nil if the topic has no indexes. isReady is set if they have had all records.
	logs    atomic.Pointer[[]*keyLog]
	isReady atomic.Bool

	idle *time.Timer
	// refusal is nil unless the topic had too many keys.
	refusal error
}

func (k *topicKeys) all() []*keyLog {
	if logs := k.logs.Load(); logs != nil {
		return *logs
	}
	return nil
}

// Compacted implements source.KeyedTopic. Many users may read a topic, but not its configuration.
func (t *Topic) Compacted() (is, isKnown bool) {
	c := t.settings()
	return c.Compact, c.known
}

// AwaitPolicy implements source.KeyedTopic. It takes a round trip only if the answer could make keys/ appear.
func (t *Topic) AwaitPolicy(ctx context.Context) {
	read := func(ctx context.Context) { _, _ = t.readConfig(ctx) } // settings works without
	switch c := t.settings(); {
	case !t.hasAskedConfig.Load():
		t.refreshSettings(ctx, 0)
	case c.known && !c.Compact:
		t.s.keepFresh(ctx, &t.configured, 0, configPatience, read)
	default:
		go t.refreshSettings(t.s.ctx, 0)
	}
}

// AwaitKeys implements source.KeyedTopic. Each lookup reads what it needs, so that its caller can end that.
func (*Topic) AwaitKeys(context.Context) error { return nil }

// KeysStatus implements source.KeyedTopic.
func (t *Topic) KeysStatus() *keys.Status {
	logs := t.keys.all()
	if logs == nil {
		return nil
	}
	st := &keys.Status{Ready: t.keys.isReady.Load()}
	for _, l := range logs {
		log := l.p.state()
		st.Keys += l.index.Values()
		st.Offsets += max(l.next.Load()-log.start, 0)
		st.Total += log.end - log.start
	}
	return st
}

// Keys implements source.KeyedTopic.
func (t *Topic) Keys(ctx context.Context) (list *keys.List, err error) {
	err = t.withKeys(ctx, func(logs []*keyLog) error {
		list, err = t.keyTopic(logs).List()
		return err
	})
	return list, err
}

// FindKey implements source.KeyedTopic.
func (t *Topic) FindKey(ctx context.Context, key []byte) (source.Partition, source.Record, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	known, _ := t.placeOf(t.keys.all(), key) // only a guess
	guess := sync.OnceValues(func() (source.Record, error) { return known.locate(ctx, key) })
	if known.log != nil {
		go guess() //nolint:errcheck // the next call gets the result
	}
	var missing keyPlace
	for {
		var at keyPlace
		err := t.withKeys(ctx, func(logs []*keyLog) (err error) {
			at, err = t.placeOf(logs, key)
			if err != nil || at != missing {
				return err
			}
			// No new record explains why the cleaner has removed this one. Another partition may still have the key.
			if err = at.log.index.Forget(key, at.offset); err == nil {
				at, err = t.placeOf(logs, key)
			}
			return err
		})
		if err != nil {
			return nil, nil, err
		}
		var r source.Record
		if at == known {
			r, err = guess()
		} else {
			r, err = at.locate(ctx, key)
		}
		if !errors.Is(err, layout.ErrNoRecord) {
			return at.log.p, r, err
		}
		missing = at
	}
}

// LastOfKey implements source.KeyedTopic. A write must not fail if the index was dropped since its lookup.
func (t *Topic) LastOfKey(key []byte) (at keys.Place, _ error) {
	if logs := t.keys.all(); logs != nil {
		at, _, _ = t.keyTopic(logs).Newest(key) // it fails only then
	}
	return at, nil
}

// A keyPlace is where an index has the value of a key.
type keyPlace struct {
	log    *keyLog
	offset int64
}

// placeOf returns ErrNoRecord if a key has no value.
func (t *Topic) placeOf(logs []*keyLog, key []byte) (keyPlace, error) {
	if len(logs) == 0 {
		return keyPlace{}, keys.NoKey(key, t.name)
	}
	at, hasValue, err := t.keyTopic(logs).Newest(key)
	if !hasValue {
		return keyPlace{}, cmp.Or(err, keys.NoKey(key, t.name))
	}
	return keyPlace{logs[at.Partition], at.Offset}, nil
}

func (t *Topic) keyTopic(logs []*keyLog) keys.Topic {
	topic := keys.Topic{Partitioner: t.s.opts.Partitioner}
	for _, l := range logs {
		topic.Indexes = append(topic.Indexes, l.index)
	}
	return topic
}

// locate fetches the record. It returns ErrNoRecord if the log no longer has it.
func (at keyPlace) locate(ctx context.Context, key []byte) (source.Record, error) {
	p := at.log.p
	found := p.newRecord(at.offset)
	found.isOfKey = true
	c, err := found.fetch(ctx)
	if err == nil {
		err = found.describe(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	var isSame bool
	err = found.visit(ctx, c, func(_ *batch.Header, r *batch.Record) { isSame = bytes.Equal(r.Key, key) })
	if err == nil && !isSame {
		at.log.isDoubtful.Store(true)
		err = fmt.Errorf("offset %d of %s has another key than before: try again: %w", at.offset, p.Name(), syscall.ESTALE)
	}
	return found, err
}

// DeleteKey implements source.KeyedTopic.
func (t *Topic) DeleteKey(ctx context.Context, key []byte) error {
	var parts []*Partition
	err := t.withKeys(ctx, func(logs []*keyLog) error {
		for _, l := range logs {
			hasValue, err := l.index.HasValue(key)
			if err != nil {
				return err
			}
			if hasValue {
				parts = append(parts, l.p)
			}
		}
		return nil
	})
	if err != nil || parts == nil {
		return cmp.Or(err, keys.NoKey(key, t.name))
	}
	t.Prepare(ctx)
	for _, p := range parts {
		if err := produce.AppendTombstone(ctx, p, key); err != nil {
			return err
		}
	}
	return nil
}

// withKeys calls f with indexes that have all that was committed before the call.
func (t *Topic) withKeys(ctx context.Context, f func([]*keyLog) error) error {
	k := &t.keys
	ends, err := t.askKeyEnds(ctx) // lookups share these round trips if they don't wait for each other
	if err != nil {
		return err
	}
	if err := k.turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer k.turn.Release(1)
	if k.refusal != nil {
		return k.refusal
	}
	defer t.noteKeysUsed()
	if err := t.updateWithinBudget(ctx, ends); err != nil {
		return err
	}
	return f(k.all())
}

// updateWithinBudget is like updateKeys, but makes room if the memory is used up. The caller must have the turn.
func (t *Topic) updateWithinBudget(ctx context.Context, ends keyEnds) error {
	k := &t.keys
	isNew := k.all() == nil
	for {
		err := t.updateKeys(ctx, ends)
		if !errors.Is(err, keys.ErrTooMany) {
			return err
		}
		isDropped, isAlone := t.dropOtherKeys()
		if isDropped {
			continue
		}
		t.dropKeys()
		if !isNew { // the cleaner may have removed many of its tombstones
			isNew = true
			continue
		}
		if !isAlone {
			return fmt.Errorf("other topics use the memory for the keys of %s right now: %w", t.name, syscall.EAGAIN)
		}
		k.refusal = fmt.Errorf("topic %s has %w: look up a key with klogfs cat --latest --key KEY -F -x", t.name, err)
		return k.refusal
	}
}

// dropOtherKeys drops the indexes that were used longest ago, unless all are in use. It also reports whether there were none.
func (t *Topic) dropOtherKeys() (isDropped, isAlone bool) {
	var others []*Topic
	for other := range t.s.keyed.Range {
		if other != t {
			others = append(others, other.(*Topic))
		}
	}
	slices.SortFunc(others, func(a, b *Topic) int { return cmp.Compare(a.keys.used.Load(), b.keys.used.Load()) })
	for _, other := range others {
		if other.keys.turn.TryAcquire(1) {
			other.dropKeys()
			other.keys.turn.Release(1)
			return true, false
		}
	}
	return false, others == nil
}

// dropKeys frees the indexes. The caller must have the turn.
func (t *Topic) dropKeys() {
	for _, l := range t.keys.all() {
		l.close()
	}
	t.keys.logs.Store(nil)
	t.keys.isReady.Store(false)
	t.s.keyed.Delete(t)
}

// noteKeysUsed begins the idle time. The caller must have the turn.
func (t *Topic) noteKeysUsed() {
	k := &t.keys
	k.used.Store(time.Now().UnixNano())
	if k.idle == nil {
		k.idle = time.AfterFunc(keysIdleTime, t.dropIdleKeys)
	}
}

func (t *Topic) dropIdleKeys() {
	k := &t.keys
	if k.turn.Acquire(t.s.ctx, 1) != nil {
		return
	}
	defer k.turn.Release(1)
	if left := keysIdleTime - time.Since(time.Unix(0, k.used.Load())); left > 0 {
		k.idle.Reset(left)
		return
	}
	t.dropKeys()
	k.idle = nil
	k.refusal = nil
}
