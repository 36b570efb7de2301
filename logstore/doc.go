// Package logstore stores records in topics and partitions, in the log directories of Apache Kafka, and
// applies retention and compaction. It also reads the log directory of a running broker without
// changing it. The package doesn't need FUSE: package fs builds on it.
//
// Open returns a Store. Its CreateTopic creates a topic, and its Partition returns a partition, which
// has methods to append and read records, also as text.
//
// Only the names that examples/library/main.go and logstore/example_test.go use are promised to other
// programs. All other names of this module can change in any release, even if they are exported.
//
// This package manages the log directories and the topics, and runs retention and compaction. The
// packages below it do the rest. A record passes through them in this order:
//
//   - produce checks it, encodes it as part of a batch, and lets a partitioner choose the partition.
//   - partition assigns its offset, and decides when a new segment begins.
//   - segment writes the batch to the log file, adds it to the indexes, and makes it visible to readers.
//   - record and view read it, as a record or as text. keys finds it by its key, and groups remembers
//     which consumer groups have read it.
//   - clean deletes it when its key has a newer record, or partition deletes it when its retention ends.
//
// check verifies a log directory, and raw and manifest make copies of it. config, layout and logdir have its settings, its
// files and its owner, and disk reads and writes them. inbucket has what differs for a directory in a bucket.
//
// Appends never wait for readers. Readers see a batch either completely or not at all.
//
// A Store has these locks. A goroutine that holds one of them may only take later ones:
//
//  1. numbering, while a partition is added to a topic or deleted from it.
//  2. retaining, during a retention pass.
//  3. changing, while topics change, or refreshing, while a broker's directories are listed.
//  4. catalog.mu, briefly for each lookup. It comes after all locks of partitions.
//
// Package locks has the order of all locks.
package logstore
