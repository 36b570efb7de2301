//go:build !linux

package batch

// dropPages leaves b to the garbage collector.
func dropPages([]byte) {}
