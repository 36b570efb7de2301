package assignor

import (
	"cmp"
	"slices"
)

// Uniform balances the numbers of partitions: no member has a partition that a member with at least two fewer could take.
// Members keep their previous partitions as far as that allows.
func Uniform(members []Member) [][]Partition {
	owners := make([]*owner, len(members))
	for i := range members {
		owners[i] = &owner{Member: &members[i], held: map[*pool][]Partition{}}
	}
	byID := slices.SortedFunc(slices.Values(owners), func(a, b *owner) int { return cmp.Compare(a.ID, b.ID) })
	pools, poolOf := makePools(byID)
	kept := keepPrevious(byID, poolOf)
	for _, p := range pools {
		p.handOut(kept)
	}
	for moved := true; moved; {
		moved = balance(byID, pools)
	}
	result := make([][]Partition, len(members))
	for i, o := range owners {
		for _, held := range o.held {
			result[i] = append(result[i], held...)
		}
		slices.SortFunc(result[i], Compare)
	}
	return result
}

// An owner is a member with the partitions that it has so far.
type owner struct {
	*Member
	// held has no empty lists. The last partition of a list is the first to be given away.
	held map[*pool][]Partition
	load int
}

func (o *owner) take(p *pool, partition Partition) {
	o.held[p] = append(o.held[p], partition)
	o.load++
}

func (o *owner) give(p *pool, to *owner) {
	last := len(o.held[p]) - 1
	to.take(p, o.held[p][last])
	o.held[p] = o.held[p][:last]
	o.load--
	if last == 0 {
		delete(o.held, p)
	}
}

// keepPrevious gives the owners those of their previous partitions that they can still have, and returns them all.
func keepPrevious(owners []*owner, poolOf map[TopicID]*pool) map[Partition]bool {
	kept := map[Partition]bool{}
	for _, o := range owners {
		// In this order, an owner gives away some partitions of each topic, and not whole topics.
		previous := slices.SortedFunc(slices.Values(o.Previous), func(a, b Partition) int {
			return cmp.Or(cmp.Compare(a.Number, b.Number), Compare(a, b))
		})
		for _, partition := range previous {
			exists := partition.Number >= 0 && partition.Number < o.Subscription.Partitions[partition.Topic]
			if exists && !kept[partition] {
				kept[partition] = true
				o.take(poolOf[partition.Topic], partition)
			}
		}
	}
	return kept
}

// balance moves partitions from the owners with the most to those with the fewest, and reports whether it has moved any.
// A move can make others possible that it has already ruled out.
func balance(owners []*owner, pools []*pool) (moved bool) {
	for _, p := range pools {
		p.takers = newQueue(p.subscribers, fewestFirst)
	}
	for givers := newQueue(owners, mostFirst); len(givers.entries) > 0; {
		giver := givers.first()
		p := giver.neediestPool()
		if p != nil && p.takers.first().load <= giver.load-2 {
			giver.give(p, p.takers.first())
			moved = true
		} else {
			givers.dropFirst()
		}
	}
	return moved
}

// neediestPool returns, of the pools that the owner has partitions of, the one whose next taker has the fewest. It may be nil.
func (o *owner) neediestPool() (neediest *pool) {
	need := func(p *pool) int { return p.takers.first().load }
	for p := range o.held {
		if neediest == nil || cmp.Or(cmp.Compare(need(p), need(neediest)), cmp.Compare(p.number, neediest.number)) < 0 {
			neediest = p
		}
	}
	return neediest
}
