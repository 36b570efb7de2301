// Package keys finds the newest record of a key in a compacted topic, and lists all keys.
//
// Each partition has an Index, which reads the log once and then follows it. For each key, it has a
// hash and the offset of the newest record: in memory up to the limit of a Budget, otherwise in a
// temporary file. A key takes about 16 bytes. A Topic combines the indexes of all partitions.
package keys
