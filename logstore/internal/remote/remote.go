// Package remote has what the engine needs for a log directory in a bucket, where each read may cost a request.
package remote

import "klogfs/logstore/disk"

// SummaryFile is the name of a partition's Summary.
const SummaryFile = "log-summary"

// Is reports whether a file is in a bucket. Then reads are costly and can fail for a while, and the directory
// is consistent: no write is ever seen in part.
func Is(d disk.FS, name string) bool {
	bucket, ok := d.(interface{ Remote(name string) bool })
	return ok && bucket.Remote(name)
}
