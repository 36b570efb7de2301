package format

import "klogfs/batch"

// ProducerRecord is a record to append (org.apache.kafka.clients.producer.ProducerRecord).
type ProducerRecord struct {
	// Timestamp is in milliseconds since 1970. The zero value and −1 mean the time of the append.
	Timestamp int64
	// Key and Value are nil for null.
	Key, Value []byte
	Headers    []batch.RecordHeader
}

// TimestampOr returns the timestamp that the record gets if it is appended at the time now.
func (r *ProducerRecord) TimestampOr(now int64) int64 {
	if r.Timestamp <= 0 {
		return now
	}
	return r.Timestamp
}
