// Package kernel stands between the kernel and go-fuse's tree of nodes. It does what nodes can't do for themselves, and knows
// nothing of logs.
//
// FS has each operation once: for_names.go, for_attributes.go and for_files.go. Each of them makes a Request (request.go),
// and passes it to FS.serve (fs.go), which takes the same steps for all. The other files each keep some state:
//
//	nodes.go     the nodes that the kernel knows, with nodes_expiry.go and nodes_eviction.go
//	growing.go   files that grow; events.go makes their inotify events, and growing_size.go keeps their sizes right,
//	             or else growing_kept.go
//	child.go     the requests of the child process, which both need
//	locks.go     flock(2) and fcntl(2)
//	release.go   waiting for the RELEASE of a file that was just closed
//	jobs.go      requests that wait for a bucket
//	metrics.go   counts of requests
package kernel
