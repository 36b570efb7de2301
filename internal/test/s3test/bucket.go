package s3test

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/bucket/objects"
)

// BucketName is the bucket that each server has.
const BucketName = "backups"

// maxPage limits the keys of a listing, and of a request that deletes.
const maxPage = 1000

// Bucket has the objects of a Memory, or of a server in Go. Its methods let tests see and change them without requests.
type Bucket struct {
	ahead atomic.Int64
	// classes has the storage classes that listings show, by key.
	classes sync.Map

	mu               sync.Mutex
	versions         map[string][]version // oldest first
	sorted           []string             // nil after a key was added; may have removed keys
	lastID           int
	versioned, locks bool
	unconditional    bool
}

type version struct {
	id             string
	content        []byte
	stored, locked time.Time
	deleted        bool // a delete marker
}

// NewBucket returns an empty bucket without versions.
func NewBucket() *Bucket { return &Bucket{versions: map[string][]version{}} }

// Now returns the time by the bucket's clock.
func (b *Bucket) Now() time.Time { return time.Now().Add(time.Duration(b.ahead.Load())) }

// Advance moves the bucket's clock forward, or back.
func (b *Bucket) Advance(d time.Duration) { b.ahead.Add(int64(d)) }

// KeepVersions makes the bucket keep overwritten and deleted objects. With locks, it also has Object Lock.
func (b *Bucket) KeepVersions(locks bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.versioned = true
	b.locks = locks
}

// ListAs makes the listings of a server show a storage class for a key. The object stays readable, like a thawed one.
func (b *Bucket) ListAs(key, class string) { b.classes.Store(key, class) }

// IgnoreConditions lets conditional writes overwrite objects.
func (b *Bucket) IgnoreConditions() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unconditional = true
}

// Keys returns the keys of the current objects, sorted.
func (b *Bucket) Keys() (keys []string) {
	for key, versions := range b.from("") {
		if !versions[len(versions)-1].deleted {
			keys = append(keys, key)
		}
	}
	return keys
}

// Content returns a copy of the current object, or nil.
func (b *Bucket) Content(key string) []byte {
	v, _ := b.get(key, "")
	return bytes.Clone(v.content)
}

// LockedUntil returns the end of the lock of a key's oldest version.
func (b *Bucket) LockedUntil(key string) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	if versions := b.versions[key]; len(versions) > 0 {
		return versions[0].locked
	}
	return time.Time{}
}

// Overwrite stores an object, whether the key has one or not.
func (b *Bucket) Overwrite(key string, content []byte) {
	_ = b.put(key, bytes.Clone(content), false, time.Time{}) // only conditions fail
}

// Remove deletes objects. A bucket with versions only hides them.
func (b *Bucket) Remove(keys ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, key := range keys {
		if b.versioned {
			b.add(key, version{deleted: true})
		} else {
			delete(b.versions, key)
		}
	}
}

// Expire removes the hidden versions that aren't locked, as a lifecycle rule does.
func (b *Bucket) Expire() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, versions := range b.versions {
		current := versions[len(versions)-1]
		kept := slices.DeleteFunc(versions, func(v version) bool { return v.id != current.id && !v.locked.After(b.Now()) })
		b.versions[key] = kept
		if len(kept) == 1 && current.deleted {
			delete(b.versions, key)
		}
	}
}

func (b *Bucket) hasLocks() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.locks
}

func (b *Bucket) put(key string, content []byte, onlyNew bool, lockUntil time.Time) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if onlyNew && !b.unconditional && b.find(key, "") != nil {
		return objects.ErrExists
	}
	v := version{content: content}
	if b.locks {
		v.locked = lockUntil
	}
	b.add(key, v)
	return nil
}

func (b *Bucket) add(key string, v version) {
	older, known := b.versions[key]
	if !known {
		b.sorted = nil
	}
	v.stored = b.Now()
	if b.versioned {
		b.lastID++
		v.id = "v" + strconv.Itoa(b.lastID)
	} else {
		v.id = "null"
		older = nil
	}
	b.versions[key] = append(older, v)
}

func (b *Bucket) find(key, id string) *version {
	versions := b.versions[key]
	i := len(versions) - 1
	if id != "" {
		i = slices.IndexFunc(versions, func(v version) bool { return v.id == id })
	}
	if i < 0 || versions[i].deleted {
		return nil
	}
	return &versions[i]
}

func (b *Bucket) get(key, id string) (version, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if v := b.find(key, id); v != nil {
		return *v, nil
	}
	return version{}, objects.ErrNotFound
}

// lock extends a lock. It reports whether the lock ends later already.
func (b *Bucket) lock(key, id string, until time.Time) (longer bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	v := b.find(key, id)
	switch {
	case v == nil:
		return false, objects.ErrNotFound
	case v.locked.After(until):
		return true, nil
	}
	v.locked = until
	return false, nil
}

// from returns the keys from one on, with their versions. The bucket is locked meanwhile.
func (b *Bucket) from(first string) iter.Seq2[string, []version] {
	return func(yield func(string, []version) bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.sorted == nil {
			b.sorted = slices.Sorted(maps.Keys(b.versions))
		}
		start, _ := slices.BinarySearch(b.sorted, first)
		for _, key := range b.sorted[start:] {
			if versions := b.versions[key]; len(versions) > 0 && !yield(key, versions) {
				return
			}
		}
	}
}
