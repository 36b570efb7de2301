package transactions

import (
	"errors"
	"maps"
	"slices"
	"time"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
)

// write appends a new state to __transaction_state, without a sync. With an error, the transaction is unchanged.
func (t *transaction) write(next coordinator.TransactionState) error {
	next.Updated = time.Now().UnixMilli()
	value, err := next.Value()
	if err == nil {
		err = t.append(value)
	}
	if err == nil {
		t.setState(next)
	}
	return err
}

// writeTombstone removes the transactional ID.
func (t *transaction) writeTombstone() error {
	err := t.append(nil)
	if err == nil {
		t.setState(coordinator.TransactionState{ProducerID: -1})
	}
	return err
}

func (t *transaction) setState(s coordinator.TransactionState) {
	t.count(-1)
	defer t.count(1)
	t.durable = false
	t.state, t.partitions = s, map[naming.TopicPartition]bool{}
	if t.shown.Store(&s); s.Status != coordinator.Ongoing && !t.isDecided() {
		return // a broker may list those of the last transaction
	}
	for _, topic := range s.Topics {
		for _, number := range topic.Partitions {
			t.partitions[naming.TopicPartition{Topic: topic.Topic, Partition: number}] = true
		}
	}
}

// count adds the transaction to the coordinator's numbers, or removes it with −1.
func (t *transaction) count(sign int64) {
	if t.state.Status == coordinator.Ongoing || t.isDecided() {
		t.c.open.Add(sign)
		t.c.bytes.Add(sign * partitionBytes * int64(len(t.partitions)))
	}
}

// byTopic returns partitions as a state lists them.
func byTopic(partitions map[naming.TopicPartition]bool) (topics []coordinator.TransactionTopic) {
	numbers := map[string][]int32{}
	for tp := range partitions {
		numbers[tp.Topic] = append(numbers[tp.Topic], tp.Partition)
	}
	for _, name := range slices.Sorted(maps.Keys(numbers)) {
		slices.Sort(numbers[name])
		topics = append(topics, coordinator.TransactionTopic{Topic: name, Partitions: numbers[name]})
	}
	return topics
}

func (t *transaction) append(value []byte) error {
	p, err := t.stateLog()
	if err == nil {
		_, err = p.Append(format.ProducerRecord{Key: coordinator.TransactionalIDKey(t.id), Value: value})
	}
	return err
}

func (t *transaction) syncState() error {
	p, err := t.stateLog()
	if err != nil {
		return err
	}
	return p.Sync()
}

// stateLog returns the partition for the records of the transaction. They stay in one partition even if the topic grows,
// because only there is their order known. The first call creates the topic.
func (t *transaction) stateLog() (*logstore.Partition, error) {
	const name = naming.TransactionsTopic
	if p, err := t.c.store.FindPartition(naming.TopicPartition{Topic: name, Partition: t.home}); err == nil {
		return p, nil
	}
	err := t.c.store.CreateTopic(name, int32(t.c.config.Number(config.TransactionsPartitions)), map[string]string{
		"cleanup.policy": "compact", "compression.type": "uncompressed", "segment.bytes": t.c.config.Get(config.TransactionsSegmentBytes),
		"max.message.bytes": "1048588", // with a lower default at the next start, a transaction couldn't end
	})
	if err != nil && !errors.Is(err, logstore.ErrTopicExists) {
		return nil, err
	}
	topic, err := t.c.store.Topic(name)
	if err != nil {
		return nil, err
	}
	t.home = coordinator.PartitionFor(t.id, int32(len(topic.Partitions)))
	return t.c.store.FindPartition(naming.TopicPartition{Topic: name, Partition: t.home})
}
