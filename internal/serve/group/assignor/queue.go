package assignor

// The orders of a queue, as the factor that makes a key of a load.
const fewestFirst, mostFirst = 1, -1

// A queue is a heap of owners by their load. An owner is in many queues, so a queue notices a new load only when the owner
// is first. Until then, an owner that should have moved forward stays behind.
type queue struct {
	order   int
	entries []entry
}

type entry struct {
	key, index int // the index decides between equal keys
	owner      *owner
}

func (e entry) before(other entry) bool {
	return e.key < other.key || e.key == other.key && e.index < other.index
}

func newQueue(owners []*owner, order int) *queue {
	q := &queue{order: order, entries: make([]entry, len(owners))}
	for i, o := range owners {
		q.entries[i] = entry{order * o.load, i, o}
	}
	for i := len(owners)/2 - 1; i >= 0; i-- {
		q.sink(i)
	}
	return q
}

// first returns the first owner. The queue must not be empty.
func (q *queue) first() *owner {
	for {
		e := &q.entries[0]
		key := q.order * e.owner.load
		if e.key == key {
			return e.owner
		}
		e.key = key
		q.sink(0)
	}
}

func (q *queue) dropFirst() {
	last := len(q.entries) - 1
	q.entries[0] = q.entries[last]
	q.entries = q.entries[:last]
	q.sink(0)
}

// sink moves an entry down to its place.
func (q *queue) sink(i int) {
	for child := 2*i + 1; child < len(q.entries); child = 2*i + 1 {
		if child+1 < len(q.entries) && q.entries[child+1].before(q.entries[child]) {
			child++
		}
		if !q.entries[child].before(q.entries[i]) {
			return
		}
		q.entries[i], q.entries[child] = q.entries[child], q.entries[i]
		i = child
	}
}
