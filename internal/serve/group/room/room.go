// Package room limits the memory of the members of all groups, so that no client can keep others out.
//
// Each member has a Seat, which counts for the connection that it last used, its Holder. One holder may take an eighth of
// the room. If the room is full, members are evicted: first those of closed connections, the largest holder's first, and
// then those of a connection that holds far more than the one that asks.
package room

import (
	"log/slog"
	"sync"
	"time"
)

// Room is safe for concurrent use, as are its seats and holders.
type Room struct {
	limit int64
	log   *slog.Logger

	mu      sync.Mutex // no other lock is taken while it is held
	used    int64
	holders ranking
	warned  time.Time
}

// New returns an empty room for a number of bytes.
func New(limit int64, log *slog.Logger) *Room { return &Room{limit: limit, log: log} }

// Used returns how many bytes all seats take.
func (r *Room) Used() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used
}

// share is the most that one holder may take. A holder with up to modest bytes loses nothing while its connection is open.
func (r *Room) share() int64  { return r.limit / 8 }
func (r *Room) modest() int64 { return r.limit / 128 }

// A Seat is the memory of one member.
type Seat struct {
	room  *Room
	evict func()
	// holder is nil if the seat takes no memory. previous and next link the seats of the holder.
	holder         *Holder
	previous, next *Seat
	bytes          int64
	// freed is set once the member has gone, or is being evicted.
	freed bool
}

// NewSeat returns a seat of 0 bytes. If the room needs its memory, it calls evict in a new goroutine, to remove the member.
func (r *Room) NewSeat(evict func()) *Seat { return &Seat{room: r, evict: evict} }

// Resize sets the size of a seat, and gives it to a holder, unless that is nil. If there is no room, it changes nothing and
// returns false. A seat that doesn't grow is never refused.
func (s *Seat) Resize(to *Holder, bytes int64) bool {
	r := s.room
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.freed {
		return true
	}
	if to == nil {
		to = s.holderOrNew()
	}
	fits := s.totalOf(to, bytes) <= r.share()
	switch {
	case bytes <= s.bytes && !fits:
		to = s.holderOrNew()
	case !fits:
		r.warn("the members of one connection take too much memory, refusing more", r.share())
		return false
	case bytes > s.bytes && !r.makeRoom(s, to, bytes):
		r.warn("the members of all groups take too much memory, refusing more", r.limit)
		return false
	}
	s.place(to, bytes)
	return true
}

// Restore sets the size of a seat, even beyond the limits. It is for a member that was admitted before.
func (s *Seat) Restore(bytes int64) {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	if !s.freed {
		s.place(s.holderOrNew(), bytes)
	}
}

// Touch gives a seat to the connection that its member now uses, if that may take so much. A nil holder changes nothing.
func (s *Seat) Touch(to *Holder) {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	if to != nil && to != s.holder && !s.freed && s.totalOf(to, s.bytes) <= s.room.share() {
		s.place(to, s.bytes)
	}
}

// Free gives the memory back. The seat can't be used again.
func (s *Seat) Free() {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	s.free()
}

func (s *Seat) free() {
	s.leave()
	s.freed = true
}

// holderOrNew returns the seat's holder. A member that has used no connection yet is like one of a closed connection.
func (s *Seat) holderOrNew() *Holder {
	if s.holder == nil {
		return &Holder{room: s.room, closed: true}
	}
	return s.holder
}

// totalOf returns what a holder would take if it had the seat, with some size.
func (s *Seat) totalOf(h *Holder, bytes int64) int64 {
	if h == s.holder {
		return h.bytes - s.bytes + bytes
	}
	return h.bytes + bytes
}

// makeRoom evicts other members until a seat can have a size, and reports whether it can.
func (r *Room) makeRoom(s *Seat, to *Holder, bytes int64) bool {
	total := s.totalOf(to, bytes)
	former, size := s.holder, s.bytes
	s.leave() // so that it isn't evicted for itself
	for r.used+bytes > r.limit && len(r.holders) > 0 {
		first := r.holders[0]
		if !first.closed && first.bytes <= max(r.modest(), 2*total) {
			break
		}
		r.warn("the members of all groups take too much memory, removing some", r.limit)
		evicted := first.seats
		evicted.free()
		go evicted.evict()
	}
	fits := r.used+bytes <= r.limit
	if former != nil {
		s.place(former, size)
	}
	return fits
}

// warn logs at most once a second, so that a client can't fill the log either.
func (r *Room) warn(text string, limit int64) {
	if time.Since(r.warned) >= time.Second {
		r.warned = time.Now()
		r.log.Warn(text, slog.Int64("limit", limit))
	}
}
