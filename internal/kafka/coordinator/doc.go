// Package coordinator decodes the records of Kafka's internal topics to the same JSON as
// Kafka's dump tool: __consumer_offsets, __transaction_state, __share_group_state and
// __cluster_metadata. It also converts those records that klogfs writes to Go structs and back.
//
// A key starts with a type, and a value with a version. Both are an int16. schemas.txt describes
// the other fields. Like Kafka, the package ignores any bytes after them.
//
// For some records, the tool prints text instead of JSON. The caller must do the same:
// <DELETE> for a null value, which is a tombstone, and "Unknown record type 99 at offset 7,
// skipping." or "Error at offset 7, skipping." with Java's reason if this package can't
// decode the key or the value.
package coordinator
