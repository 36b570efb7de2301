package cluster

import (
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/wire"
)

const (
	// produceTimeout is how long a leader waits for its replicas.
	produceTimeout = 10 * time.Second
	// produceQueues is the number of queues for the batches to a broker. Each uses one connection at a time, so that the broker
	// can work on one request while another one waits for replicas.
	produceQueues = 3
)

// outgoing is a batch in a queue.
type outgoing struct {
	replica *Replica
	batch   []byte
	acks    int16
}

// produceQueue returns the queue for a partition's batches.
func (c *Client) produceQueue(r *Replica) *queue[outgoing] {
	index := (crc32.ChecksumIEEE([]byte(r.Topic)) + uint32(r.Number)) % produceQueues
	key := queueKey{r.Broker.Address, wire.Produce, int(index), r.TopicID == [16]byte{}}
	return queueFor(c, key, func(b *wire.Broker) *queue[outgoing] {
		return &queue[outgoing]{broker: b, kind: key.kind, byName: key.byName, rules: produceRules{c.requestRoom()}}
	})
}

// produceRules implements queueRules for batches.
type produceRules struct{ room int }

func (produceRules) newRequest() (kmsg.Request, int16) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.TimeoutMillis = int32(produceTimeout.Milliseconds())
	return req, produceWithIDs
}

// fill takes only the oldest batch of each partition, because a request can't have two.
func (rules produceRules) fill(empty kmsg.Request, parts []*part[outgoing]) (taken []*part[outgoing]) {
	req := empty.(*kmsg.ProduceRequest)
	req.Acks = parts[0].value.acks
	room := rules.room
	seen := map[naming.TopicPartition]bool{}
	topics := topicIndexes{}
	for _, p := range parts {
		r := p.value.replica
		isOldest := !seen[r.name()]
		seen[r.name()] = true
		size := partitionSize(r.Topic) + len(p.value.batch)
		if len(taken) > 0 && (!isOldest || size > room || p.value.acks != req.Acks) {
			continue
		}
		i, isNew := topics.find(r)
		if isNew {
			req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: r.Topic, TopicID: r.TopicID})
		}
		t := &req.Topics[i]
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: r.Number, Records: p.value.batch})
		room -= size
		taken = append(taken, p)
	}
	return taken
}

func (r *Replica) name() naming.TopicPartition {
	return naming.TopicPartition{Topic: r.Topic, Partition: r.Number}
}

// topicIndexes has the places of the topics in a request.
type topicIndexes map[namedID]int

type namedID struct {
	name string
	id   [16]byte
}

// find returns the place of a replica's topic. A new one comes last.
func (t topicIndexes) find(r *Replica) (index int, isNew bool) {
	key := namedID{r.Topic, r.TopicID}
	index, ok := t[key]
	if !ok {
		index = len(t)
		t[key] = index
	}
	return index, !ok
}
