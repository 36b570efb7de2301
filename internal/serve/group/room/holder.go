package room

import "container/heap"

// A Holder is a connection. It is guarded by the lock of its room.
type Holder struct {
	room *Room
	// seats is the first seat of a list, and bytes their size.
	seats  *Seat
	bytes  int64
	closed bool
	// rank is the holder's index in the ranking, while it has seats.
	rank int
}

// NewHolder returns the holder for a new connection.
func (r *Room) NewHolder() *Holder { return &Holder{room: r} }

// Close says that the connection has ended. Its members stay, unless the room needs their memory.
func (h *Holder) Close() {
	h.room.mu.Lock()
	defer h.room.mu.Unlock()
	h.closed = true
	if h.seats != nil {
		heap.Fix(&h.room.holders, h.rank)
	}
}

// place makes the seat the first of a holder.
func (s *Seat) place(h *Holder, bytes int64) {
	s.leave()
	s.holder = h
	s.bytes = bytes
	s.next = h.seats
	h.seats = s
	h.bytes += bytes
	s.room.used += bytes
	if s.next == nil {
		heap.Push(&s.room.holders, h)
		return
	}
	s.next.previous = s
	heap.Fix(&s.room.holders, h.rank)
}

// leave takes the seat from its holder.
func (s *Seat) leave() {
	h := s.holder
	if h == nil {
		return
	}
	if s.previous == nil {
		h.seats = s.next
	} else {
		s.previous.next = s.next
	}
	if s.next != nil {
		s.next.previous = s.previous
	}
	h.bytes -= s.bytes
	s.room.used -= s.bytes
	s.holder = nil
	s.previous = nil
	s.next = nil
	s.bytes = 0
	if h.seats == nil {
		heap.Remove(&s.room.holders, h.rank)
	} else {
		heap.Fix(&s.room.holders, h.rank)
	}
}

// ranking is a heap of the holders that have seats. The first one is the first to lose them.
type ranking []*Holder

func (r *ranking) Len() int { return len(*r) }

func (r *ranking) Less(i, j int) bool {
	a, b := (*r)[i], (*r)[j]
	if a.closed != b.closed {
		return a.closed
	}
	return a.bytes > b.bytes
}

func (r *ranking) Swap(i, j int) {
	all := *r
	all[i], all[j] = all[j], all[i]
	all[i].rank = i
	all[j].rank = j
}

// Push implements heap.Interface.
func (r *ranking) Push(x any) {
	h := x.(*Holder)
	h.rank = len(*r)
	*r = append(*r, h)
}

// Pop implements heap.Interface.
func (r *ranking) Pop() any {
	last := len(*r) - 1
	h := (*r)[last]
	(*r)[last] = nil
	*r = (*r)[:last]
	return h
}
