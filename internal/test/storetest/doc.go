// Package storetest tests whole stores under difficult conditions: crashes, full disks,
// disk faults, damaged files, random operations and many goroutines. It has only tests and
// benchmarks. Run short tests, with go test -short, to try only some of the cases.
package storetest
