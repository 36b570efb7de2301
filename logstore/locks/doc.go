// Package locks provides mutexes that must be locked in a fixed order.
//
// Each lock of the engine has a type in this package, such as PartitionMu for the field mu of a
// Partition, and the type has a rank. While a goroutine holds a lock, it may only wait for locks of
// a higher rank. Locks of the same rank are never held together, with one exception: a retention
// pass holds PartitionHeading of several partitions.
//
// Tests with the race detector report locks that are taken out of order, and fail. In other builds
// a Mutex is just a sync.Mutex.
//
// From the lowest rank to the highest, the locks are for:
//
//  1. Readers and followers that a caller opened. They order the calls of one reader.
//  2. Data read from the store's own topics, and the keys of a log.
//  3. Long operations, one of each kind at a time. No append needs these locks. Of the lookups,
//     only those that list a broker's directories do.
//  4. A partition's log, and the files of its log directory.
//  5. What readers learn about a log. TextMeasuring is held while text is measured.
//     Waiting for them can be canceled, and no append needs them.
//  6. Files and memory. The locks with the highest rank are held only briefly: their holder never
//     waits for the disk or for another lock.
//
// The locks of package fs rank below all of these, and those of package batch above.
//
// Memory for decoding (batch.Budget) ranks above all locks: a goroutine that holds some of it must
// not wait for more, or for a lock whose holder may wait for memory. It may wait for schemas,
// because their topic is read with batch.Decoder.Overdraws.
package locks
