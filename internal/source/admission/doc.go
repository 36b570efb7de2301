// Package admission compares new records with those that a topic has, for klogfs produce and for the files of a mount. It
// sends each key where the topic's other producers send it, and refuses the records that it knows to be wrong.
//
//	router.go       the format.Router of one writer
//	newest.go       how it reads the topic
//	partitioner.go  which partitioner it uses; evidence.go tells what some keys prove
//	copy.go         the partitioner of a copy, which only the lines show
//	tombstone.go    tombstones that would miss their keys
//	schemas.go      keys and values that lack the topic's schema
//	age.go          records that retention would delete at once
package admission
