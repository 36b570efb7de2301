package registry

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

const (
	// So many missing schemas are remembered for a partition. Binary data can look like millions of IDs, and each would take
	// a request. Such keys are common, and few topics have many schemas for keys.
	mostMissingKeys, mostMissingValues = 8, 64
	// mostAsked is how many bytes of schemas are remembered if finders are asked. Otherwise the catalog limits them.
	mostAsked = 64 << 20
)

// An answer is a schema, or the reason why it is missing.
type answer struct {
	// id is zero for a schema from a file. name stands for either in messages.
	id     schema.ID
	name   string
	schema *schema.Schema
	err    error
	// sum is a checksum of the schema or the error.
	sum string

	decoder shortcut[schema.Decoder]
	encoder shortcut[schema.Encoder]
	// These are set after a warning: of a record that isn't decoded, that seems to have another schema, or a header.
	logged, loggedDoubt, loggedHeader atomic.Bool
}

func newAnswer(id schema.ID, s *schema.Schema, err error) *answer {
	a := &answer{id: id, name: id.String(), schema: s}
	if err != nil {
		a.err = schema.LookupError{ID: id, Cause: err}
		a.sum = shortSum(sha256.Sum256([]byte(err.Error())))
	} else {
		a.sum = shortSum(s.Sum())
	}
	return a
}

func shortSum(sum [sha256.Size]byte) string { return hex.EncodeToString(sum[:16]) }

// answers holds an edition's answers for keys, or those for values.
type answers struct {
	e    *edition
	file *answer                // nil unless the user has named a file for them
	last atomic.Pointer[answer] // what get has returned last
	// subject is nil until data for the file has begun like an ID.
	subject atomic.Pointer[latestVersion]
	// missing is how many of them are errors.
	missing     atomic.Int32
	mostMissing int32

	mu   sync.RWMutex
	byID map[schema.ID]*answer
	// size is that of the schemas in bytes.
	size int
	// unavailable is set if a source didn't tell whether it has one of the missing schemas.
	unavailable bool
	// frozen is nil until a limit is reached. Then it has the contents of the topic at that time, which give the
	// same answers for all other IDs without remembering them.
	frozen *contents
}

func (all *answers) areForKeys() bool { return all == &all.e.keys }

// of is like get, but faster if the last record had the same ID.
func (all *answers) of(id schema.WireID) *answer {
	if a := all.last.Load(); a != nil && id.Is(&a.id) {
		return a
	}
	return all.get(id.Parse())
}

// known is like get, but returns nil instead of waiting for a schema.
func (all *answers) known(id schema.ID) *answer {
	a := all.last.Load()
	if a != nil && a.id == id {
		return a
	}
	all.mu.RLock()
	mayWait := all.byID[id] == nil && all.frozen == nil
	all.mu.RUnlock()
	if mayWait {
		return nil
	}
	return all.get(id)
}

// get returns the answer for an ID, which is always the same.
func (all *answers) get(id schema.ID) *answer {
	all.mu.RLock()
	a, frozen := all.byID[id], all.frozen != nil
	all.mu.RUnlock()
	switch {
	case a != nil:
	case frozen:
		a = all.add(id, nil)
	default:
		all.e.r.shown.add(id)
		s, err := all.e.r.findFor(id, all.e.tp, all.areForKeys())
		a = all.add(id, newAnswer(id, s, err))
	}
	all.last.Store(a)
	return a
}

// add returns the answer for an ID. That is the given one, unless another goroutine was faster, or the answers are frozen.
func (all *answers) add(id schema.ID, a *answer) *answer {
	all.mu.Lock()
	defer all.mu.Unlock()
	switch {
	case all.byID[id] != nil:
		return all.byID[id]
	case all.frozen != nil:
		if a = all.frozenAnswer(id); a.err != nil {
			return a
		}
	case all.byID == nil:
		all.byID = map[schema.ID]*answer{}
	}
	if all.byID[id] = a; a.err == nil {
		all.e.inUse.Store(true)
		all.size += a.schema.Size()
	} else {
		all.missing.Add(1)
		all.unavailable = all.unavailable || errors.Is(a.err, format.ErrUnavailable)
	}
	if all.frozen == nil && (all.missing.Load() == all.mostMissing || all.size > mostAsked && len(all.e.r.asked.finders) > 0) {
		all.frozen = all.e.r.topic.known.Load()
	}
	return a
}

var errNotAsked = errors.New("not looked up, because too many others are missing or large")

// frozenAnswer returns the answer of the frozen contents. The caller must hold mu.
func (all *answers) frozenAnswer(id schema.ID) *answer {
	s, err := all.frozen.find(id, all.e.tp, all.areForKeys())
	if err != nil && len(all.e.r.asked.finders) > 0 {
		err = errNotAsked
		if all.unavailable {
			err = schema.Unavailable(err)
		}
	}
	return newAnswer(id, s, err)
}

// hold reports whether a new edition would give the same answers. A schema that has disappeared doesn't count.
func (all *answers) hold(known func() contents) bool {
	all.mu.RLock()
	given, frozen := slices.Collect(maps.Values(all.byID)), all.frozen
	all.mu.RUnlock()
	if frozen != nil && *frozen != known() || all.hasNewVersion() {
		return false
	}
	return !slices.ContainsFunc(given, func(a *answer) bool {
		s, err := all.e.r.find(a.id, all.e.tp, all.areForKeys(), known)
		if a.err == nil {
			return err == nil && (!s.Equal(a.schema) || all.isOwn(s) != all.isOwn(a.schema))
		}
		return err == nil || newAnswer(a.id, nil, err).sum != a.sum
	})
}
