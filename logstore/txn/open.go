package txn

import (
	"cmp"
	"slices"
)

// begunTxn is the beginning of a transaction.
type begunTxn struct {
	producer, first int64
}

func compareBegun(a, b begunTxn) int { return cmp.Compare(a.first, b.first) }

// setOpen replaces the open transactions. Like the other methods here, it needs mu.
func (st *State) setOpen(open map[int64]int64) {
	st.Open = open
	st.begun = make([]begunTxn, 0, len(open))
	for producer, first := range open {
		st.begun = append(st.begun, begunTxn{producer, first})
	}
	slices.SortFunc(st.begun, compareBegun)
}

func (st *State) addOpen(producer, first int64) {
	st.Open[producer] = first
	txn := begunTxn{producer, first}
	i, _ := slices.BinarySearchFunc(st.begun, txn, compareBegun)
	st.begun = slices.Insert(st.begun, i, txn)
}

func (st *State) removeOpen(producer int64) {
	delete(st.Open, producer)
	for len(st.begun) > 0 && st.hasEnded(st.begun[0]) {
		st.begun = st.begun[1:]
	}
	if len(st.begun) > 2*len(st.Open) { // a long transaction keeps the later ones from getting to the front
		st.begun = slices.DeleteFunc(st.begun, st.hasEnded)
	}
}

func (st *State) hasEnded(txn begunTxn) bool {
	first, open := st.Open[txn.producer]
	return !open || first != txn.first
}

// stable returns the last stable offset of a log that ends at an offset.
func (st *State) stable(end int64) int64 {
	if len(st.begun) == 0 {
		return end
	}
	return min(end, st.begun[0].first)
}
