package remote

import (
	"fmt"
	"os"
	"slices"
	"sort"
	"sync"
	"time"

	"klogfs/internal/base/recycle"
	"klogfs/internal/base/system"
	"klogfs/logstore"
)

// leastRoom is how many bytes of the cache a piece takes at least. That limits the memory for finding them.
const leastRoom = 4 << 10

// ring keeps pieces of logs in a file of a fixed size. New ones overwrite the oldest. The file has no name, so it
// vanishes with the process, and no other user can open it.
type ring struct {
	file  *os.File // nil if limit is 0
	limit int64

	// writing is held while the file is written.
	writing sync.Mutex

	// mu guards the fields below, and all logs.
	mu sync.Mutex
	// head is the position of the next piece. Positions grow forever, and wrap around in the file.
	head   int64
	pieces []*piece // oldest first
}

// cachedLog has the pieces of one log, sorted by offset. They may overlap, but none contains another.
type cachedLog struct {
	pieces []*piece
	// version counts how often all pieces were dropped.
	version int
}

// piece is an extent in the file.
type piece struct {
	log        *cachedLog
	from, next int64
	pos, size  int64
	fetched    time.Time
	gapEnd     int64
}

func newRing(dir string, limit int64) (*ring, error) {
	if limit == 0 {
		return &ring{}, nil
	}
	err := os.MkdirAll(dir, 0o700)
	var file *os.File
	if err == nil {
		file, err = system.CreateUnlinked(dir, "klogfs-cache-")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", logstore.ErrCacheDir, err)
	}
	return &ring{file: file, limit: limit}, nil
}

func (r *ring) close() error {
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}

// size returns the size of the file.
func (r *ring) size() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return min(r.head, r.limit)
}

// version returns what put needs to know whether a log was dropped after this call.
func (r *ring) version(s *cachedLog) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return s.version
}

// put adds an extent to a log, unless it is too large, or was fetched before the log was last dropped.
func (r *ring) put(s *cachedLog, version int, c extent) error {
	size := int64(len(c.batches))
	if max(size, leastRoom) > r.limit {
		return nil
	}
	r.writing.Lock()
	defer r.writing.Unlock()
	p := &piece{log: s, from: c.from, next: c.next, pos: r.reserve(max(size, leastRoom)), size: size, fetched: c.fetched, gapEnd: c.gapEnd}
	if _, err := r.file.WriteAt(c.batches, p.pos%r.limit); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.version == version {
		r.pieces = append(r.pieces, p)
		s.insert(p)
	}
	return nil
}

// reserve returns the position for some bytes, and removes the pieces that were there.
func (r *ring) reserve(size int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if left := r.limit - r.head%r.limit; size > left {
		r.head += left
	}
	r.head += size
	for len(r.pieces) > 0 && r.pieces[0].pos < r.head-r.limit {
		r.pieces[0].log.remove(r.pieces[0])
		r.pieces[0], r.pieces = nil, r.pieces[1:]
	}
	return r.head - size
}

// find returns the piece that has an offset, or nil.
func (r *ring) find(s *cachedLog, offset int64) *piece {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := s.after(offset) - 1; i >= 0 && s.pieces[i].next > offset {
		return s.pieces[i]
	}
	return nil
}

// get reads a piece. It returns false if that was overwritten, or can't be read.
func (r *ring) get(p *piece) (extent, bool) {
	batches := recycle.Get(int(p.size))
	c := extent{from: p.from, next: p.next, batches: batches, size: p.size, fetched: p.fetched, gapEnd: p.gapEnd}
	c.lease = newLease(func() { recycle.Put(batches) })
	_, err := r.file.ReadAt(c.batches, p.pos%r.limit)
	r.mu.Lock()
	defer r.mu.Unlock()
	return c, err == nil && p.pos >= r.head-r.limit
}

// drop removes all pieces of a log.
func (r *ring) drop(s *cachedLog) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.pieces = nil
	s.version++
}

// after returns the index of the first piece that begins after an offset.
func (s *cachedLog) after(offset int64) int {
	return sort.Search(len(s.pieces), func(i int) bool { return s.pieces[i].from > offset })
}

// insert adds a piece. It replaces those that it contains, and those that contain it.
func (s *cachedLog) insert(p *piece) {
	first := s.after(p.from)
	last := first
	for first > 0 && (s.pieces[first-1].next >= p.next || s.pieces[first-1].from == p.from) {
		first--
	}
	for last < len(s.pieces) && s.pieces[last].next <= p.next {
		last++
	}
	s.pieces = slices.Replace(s.pieces, first, last, p)
}

func (s *cachedLog) remove(p *piece) {
	switch i := s.after(p.from) - 1; {
	case i < 0 || s.pieces[i] != p:
	case i == 0: // the usual case, which needs no copy
		s.pieces[0], s.pieces = nil, s.pieces[1:]
	default:
		s.pieces = slices.Delete(s.pieces, i, i+1)
	}
}
