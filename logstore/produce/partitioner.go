package produce

import "klogfs/logstore/partitioner"

// PartitionForKey returns the partition for records with a key. It is the same one that Kafka's
// producers choose (org.apache.kafka.clients.producer.internals.BuiltInPartitioner).
func PartitionForKey(key []byte, partitions int) int {
	if key == nil {
		key = []byte{}
	}
	return partitioner.Partitioner{}.Partition(key, partitions, 0)
}
