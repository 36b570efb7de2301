package search

import "math/bits"

// A turn is the place of a stream's next record in the output. It has all that a comparison needs: with thousands of
// partitions, each look at a head would miss the processor's cache.
type turn struct {
	timestamp int64
	// stream is the index of the head. It decides between equal timestamps.
	stream int
}

func (t turn) before(other turn) bool { return t.oneIfBefore(other) == 1 }

// oneIfBefore returns 1 or 0. It subtracts the turns as numbers of 128 bits, because the processor couldn't predict a branch.
func (t turn) oneIfBefore(other turn) int {
	const sign = 1 << 63
	_, borrow := bits.Sub64(uint64(t.stream)^sign, uint64(other.stream)^sign, 0)
	_, borrow = bits.Sub64(uint64(t.timestamp)^sign, uint64(other.timestamp)^sign, borrow)
	return int(borrow)
}

// A queue is a binary heap. The earliest turn is first.
type queue []turn

// replace removes the turn at an index, and adds one that isn't before its parent.
func (q queue) replace(i int, t turn) {
	for child := 2*i + 1; child < len(q); i, child = child, 2*child+1 {
		if child+1 < len(q) {
			child += q[child+1].oneIfBefore(q[child])
		}
		if t.before(q[child]) {
			break
		}
		q[i] = q[child]
	}
	q[i] = t
}

func (q queue) with(t turn) queue {
	q = append(q, t)
	for i := len(q) - 1; i > 0 && t.before(q[(i-1)/2]); i = (i - 1) / 2 {
		q[i], q[(i-1)/2] = q[(i-1)/2], t
	}
	return q
}

func (q queue) withoutFirst() queue {
	last := len(q) - 1
	if last > 0 {
		q[:last].replace(0, q[last])
	}
	return q[:last]
}
