package txn

import (
	"cmp"
	"slices"
)

// span is the offsets from first to last.
type span struct{ first, last int64 }

// endedIndex finds the transactions that overlap some offsets. It is a tree, because a long transaction can overlap any
// number of short ones. The order of the transactions matters only for its speed.
type endedIndex struct {
	txns []endedTxn
	// levels[0] has a span around each 16 transactions, levels[1] around each 16 of these spans, and so on.
	levels [5][]span
}

const fanOut = 16

func (e *endedTxn) span() span { return span{e.FirstOffset, e.LastOffset} }

// addAll adds transactions in the order of their ends.
func (x *endedIndex) addAll(byProducer map[int64][]endedTxn) {
	var all []endedTxn
	for _, ended := range byProducer {
		all = append(all, ended...)
	}
	slices.SortFunc(all, func(a, b endedTxn) int { return cmp.Compare(a.LastOffset, b.LastOffset) })
	for _, e := range all {
		x.add(e)
	}
}

func (x *endedIndex) add(e endedTxn) {
	i := len(x.txns)
	x.txns = append(x.txns, e)
	for level := range x.levels {
		i /= fanOut
		if i == len(x.levels[level]) {
			x.levels[level] = append(x.levels[level], e.span())
		}
		around := &x.levels[level][i]
		around.first = min(around.first, e.FirstOffset)
		around.last = max(around.last, e.LastOffset)
	}
}

// find returns the transactions whose spans are wanted. A span around a wanted one must be wanted, too.
func (x *endedIndex) find(wanted func(span) bool) (found []endedTxn) {
	var visit func(level, i int)
	visit = func(level, i int) {
		switch {
		case level < 0 && i < len(x.txns) && wanted(x.txns[i].span()):
			found = append(found, x.txns[i])
		case level >= 0 && i < len(x.levels[level]) && wanted(x.levels[level][i]):
			for child := range fanOut {
				visit(level-1, i*fanOut+child)
			}
		}
	}
	top := len(x.levels) - 1
	for i := range x.levels[top] {
		visit(top, i)
	}
	return found
}

// addEarlier adds transactions that ended before those of the state. Like addLater, it needs mu.
func (st *State) addEarlier(earlier map[int64][]endedTxn) {
	for producer, ended := range earlier {
		st.ended[producer] = append(ended, st.ended[producer]...)
	}
	st.byOffset.addAll(earlier)
}

// addLater adds transactions that ended after those of the state.
func (st *State) addLater(later map[int64][]endedTxn) {
	for producer, ended := range later {
		st.ended[producer] = append(st.ended[producer], ended...)
	}
	st.byOffset.addAll(later)
}
