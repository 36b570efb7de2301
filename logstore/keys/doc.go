// Package keys finds the newest record of a key in a compacted topic, and lists all keys.
//
//	index.go     an Index has the newest record of each key of a partition; table.go is its hash table
//	budget.go    the memory of all indexes, and the temporary files beyond it
//	topic.go     a Topic combines the indexes of all partitions; list.go lists their keys
//	follower.go  a Follower keeps the index of a log on a disk up to date; stored.go has those of a topic
//
// Package remote fills the indexes of a cluster. A key takes 32 to 64 bytes, whatever its length.
package keys
