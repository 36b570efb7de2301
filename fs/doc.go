// Package fs serves a store as a file system through FUSE. Only this package imports go-fuse. It
// knows no rules of the log: a node translates a file operation into calls of the store, and
// toErrno turns errors into errnos.
//
//	store.go           what a mount needs from a store; interrupts.go: waiting for a slow one
//	mount.go           mounting, options, unmounting
//	attr.go            inode numbers, modes, timeouts
//	node_root.go       the root
//	node_partition.go  a topic-partition, with
//	  node_write.go    files that produce
//	  node_view.go     values and other views, with their nodes (view_lookup.go), inode numbers (view_inode.go)
//	                   and sizes (view_size.go, measuring.go; in a cluster, view_round_trips.go and view_pages.go)
//	  node_offset.go   records by offset
//	  node_time.go     records by time
//	node_raw.go        segments
//	node_topics.go     topics, with their configuration (node_config.go) and keys (node_keys.go)
//	node_groups.go     consumer groups, with committed offsets (node_committed.go, node_commit.go)
//	node_content.go    small files that are generated when they are looked up
//	node_command.go    small files that run what is written to them
//	node_pending.go    files whose lookup waits for a cluster
//	requests.go        metrics of requests
//	metrics.go         all metrics as a file
//
// # How a record is written
//
// For echo x >> orders-0/write:
//
//  1. Package fs passes the bytes to the writer of a source.Partition.
//  2. Package format parses the lines, and produce encodes them as batches. Concurrent writers share a batch.
//  3. Package partition assigns the offsets, and rolls the segment if it is full or old.
//  4. Package segment writes the batches to the log file, indexes them, and makes them visible.
//
// A Kafka client's batch arrives through package serve, and produce validates it.
//
// For a cluster, package remote replaces steps 3 and 4. It numbers the batches for idempotence, keeps up to five in flight, and
// retries them. Package kafka/cluster combines the batches for one broker into shared requests.
//
// # How a record is read
//
// For cat orders-0/values:
//
//  1. Package fs asks a source.TextReader for the bytes at a position. If the file's size is only an estimate, textfile
//     serves reads near the end from the end of the log.
//  2. Package view looks up the position in its text index to find the batch, and decodes ahead on all cores.
//  3. Package segment reads and verifies the batches.
//  4. Package format turns each record into a line.
//
// For a cluster, package remote replaces steps 2 and 3. It finds the offset for the position, and gets the batches from its
// cache or the leader.
//
// The command klogfs cat reads batches directly, and a source.Watcher tells it where the logs end. From a mount, package
// mounted gets the batches through raw/, or for a cluster through each partition's hidden file fetch.
//
// For a Kafka client's fetch, package replicas finds and verifies the batches, and serve sends them with sendfile.
package fs
