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
//	                   and sizes (view_size.go, measuring.go)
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
package fs
