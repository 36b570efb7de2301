package assignor

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
)

// A pool has the topics with the same subscribers. For the balance, its partitions are all alike. Most groups have one pool.
type pool struct {
	number      int
	topics      []TopicID
	subscribers []*owner
	takers      *queue
}

// makePools returns the pools, those with the fewest subscribers first, and the pool of each topic.
func makePools(owners []*owner) ([]*pool, map[TopicID]*pool) {
	sharing := map[*Subscription][]*owner{}
	subscriptions := map[TopicID][]*Subscription{}
	keys := map[TopicID][]byte{} // equal for topics with the same subscriptions
	for i, o := range owners {
		if sharing[o.Subscription] == nil {
			for topic := range o.Subscription.Partitions {
				subscriptions[topic] = append(subscriptions[topic], o.Subscription)
				keys[topic] = binary.AppendUvarint(keys[topic], uint64(i))
			}
		}
		sharing[o.Subscription] = append(sharing[o.Subscription], o)
	}
	var pools []*pool
	byKey := map[string]*pool{}
	byTopic := map[TopicID]*pool{}
	for _, topic := range slices.SortedFunc(maps.Keys(keys), compareTopics) {
		p := byKey[string(keys[topic])]
		if p == nil {
			p = &pool{number: len(pools)}
			for _, s := range subscriptions[topic] {
				p.subscribers = append(p.subscribers, sharing[s]...)
			}
			byKey[string(keys[topic])] = p
			pools = append(pools, p)
		}
		p.topics = append(p.topics, topic)
		byTopic[topic] = p
	}
	slices.SortStableFunc(pools, func(a, b *pool) int { return cmp.Compare(len(a.subscribers), len(b.subscribers)) })
	return pools, byTopic
}

// handOut gives each partition that nobody has kept to the subscriber with the fewest.
func (p *pool) handOut(kept map[Partition]bool) {
	takers := newQueue(p.subscribers, fewestFirst)
	for _, topic := range p.topics {
		for number := range p.subscribers[0].Subscription.Partitions[topic] {
			partition := Partition{topic, number}
			if !kept[partition] {
				takers.first().take(p, partition)
			}
		}
	}
}
