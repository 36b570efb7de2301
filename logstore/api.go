package logstore

import (
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/format"
)

// With these names, the programs of the manual need to import only this package. klogfs itself doesn't use them.

// TopicPartition is the name of a partition: its fields are Topic and Partition.
type TopicPartition = naming.TopicPartition

// ProducerRecord is a record to append.
type ProducerRecord = format.ProducerRecord

// FormatValues is the text with each record's value as a line.
const FormatValues = format.Values
