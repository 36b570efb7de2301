// Package raw presents the files of a partition's directory as they should look on disk: without
// preallocated bytes, without half-written batches, and without files that only klogfs knows,
// except for the empty ones that tell whether a copy is complete.
package raw
