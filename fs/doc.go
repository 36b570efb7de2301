// Package fs serves a store as a file system through FUSE. It knows no rules of the log: a node translates a file operation
// into calls of the store. Four packages below it have the rest, and none of them knows a node's type:
//
//	internal/kernel    takes each request from the kernel, and passes it to a node
//	internal/writing   has the open files that produce
//	internal/caller    looks up the caller of a request in /proc
//	internal/touch     makes inotify events, in a child process
//
// The mount:
//
//	mount.go           mounting, options, unmounting; with mountpoint.go, fusermount.go and descriptor.go
//	writing.go         what package writing needs from it
//	errno.go           errors as errnos; errors_file.go and removals.go tell the user more
//	last_change.go     the times of files whose source has none
//	late.go            waiting for what was just closed; abandon.go: leaving a wait behind
//	open_memory.go     the memory of open files
//	tree.go            all files, for the documentation; readme.go is the README
//
// All nodes:
//
//	node.go            what they have in common; with dir_handle.go, reply.go, caller.go and assertions.go
//	attr.go            inode numbers, modes, timeouts; versions.go gives each content a node
//	node_content.go    small files that are generated at the lookup; node_query.go: at the open
//	node_command.go    small files that run what is written to them
//	node_pending.go    files whose lookup waits for a cluster
//	allow_delete.go    what a mount refuses without --allow-delete
//
// The tree:
//
//	node_root.go         the root, with node_control.go, status.go, metrics.go and traffic.go
//	node_partition.go    a topic-partition, with node_log_start.go and node_schemas.go
//	  node_write.go      files that produce, with node_write_encoder.go and node_write_guest.go
//	  node_view.go       values and other views; view_lookup.go has their nodes, and view_inode.go their numbers
//	  view_size.go       their sizes, with measuring.go and measuring_budget.go; in a cluster, view_round_trips.go and view_pages.go
//	  view_tail.go       the nodes that tail gets; view_splice.go: making cat use read(2)
//	  view_end.go        their end of file; view_outage.go: their stat while a source is unavailable
//	  view_estimates.go  positions that come from an estimate by name
//	  events.go          inotify events for open views; events_start.go: whether a mount can make them
//	  node_follow.go     new records
//	  node_offset.go     records by offset, with xattr.go; node_time.go: by time; node_range.go: ranges of both
//	node_topics.go       topics, with
//	  node_topic_files.go  the files that read all their partitions; node_topic_view.go: their views, from package topictext
//	  node_config.go     their settings, with config_text.go
//	  node_keys.go       their keys; node_key.go: the file of one, with node_key_reader.go
//	node_groups.go       consumer groups, with node_committed.go, node_commit.go, node_unread.go and node_group_status.go
//	node_raw.go          segments
//
// # How a record is written
//
// For echo x >> orders-0/write:
//
//  1. Each request arrives in kernel.FS, which makes a kernel.Request of it, and calls the node.
//  2. LOOKUP finds a writeNode (node_write.go). At OPEN, that asks writing.Files for a handle of lines.
//  3. At WRITE, the handle checks the offset, and passes the bytes to a produce.LineWriter.
//  4. Package format parses the lines, and produce encodes them as batches. Concurrent writers share a batch.
//  5. Package partition assigns the offsets, and rolls the segment if it is full or old.
//  6. Package segment writes the batches to the log file, indexes them, and makes them visible.
//  7. Each close(2) is a FLUSH. If a line is unfinished, caller.File tells whether the close is the last one, and ends it.
//     If only RELEASE can tell, readers wait for that (late.go).
//
// A Kafka client's batch arrives through package serve, and produce validates it.
//
// For a cluster, package remote replaces steps 5 and 6. It numbers the batches for idempotence, keeps up to five in flight, and
// retries them. Package kafka/cluster combines the batches for one broker into shared requests.
//
// # How a record is read
//
// For cat orders-0/values:
//
//  1. LOOKUP finds a viewNode (view_lookup.go). At GETATTR, package caller names the program, and view_size.go decides
//     whether an estimated size will do.
//  2. At READ, the viewHandle (node_view.go) asks a source.TextReader for the bytes at a position. If the size is only an
//     estimate, textfile serves reads near the end from the end of the log.
//  3. Package view looks up the position in its text index to find the batch, and decodes ahead on all cores.
//  4. Package segment reads and verifies the batches.
//  5. Package format turns each record into a line.
//
// For a cluster, package remote replaces steps 3 and 4. It finds the offset for the position, and gets the batches from its
// cache or the leader.
//
// The command klogfs cat reads batches directly, and a source.Watcher tells it where the logs end. From a mount, package
// mounted gets the batches through raw/, or for a cluster through each partition's hidden file fetch.
//
// For a Kafka client's fetch, package replicas finds and verifies the batches, and serve sends them with sendfile.
//
// # Fine points
//
//   - follow can't seek, always has the size 4096, and poll(2) always reports it as ready.
//   - inotify events come at most ten times a second. inotifywait opens nothing, so it wakes only while another program has
//     the view open. After the rmdir of a topic, the kernel makes no event in its directory.
//   - Without events, and to find new topics, a log shipper must poll: mode="polling" in rsyslog, inotify_watcher false in Fluent Bit.
//   - A store keeps the inode numbers of views from one mount to the next. Other sources need a cache directory for that. A store
//     that is rolled back to a disk snapshot reuses them. A topic's view gets a new number whenever the topic grows.
//   - An estimated size can be too small if batches compress very unevenly. The programs that get it still read everything.
//   - In a read-only mount, flock(2) locks out nobody while a view has an estimated size.
package fs
