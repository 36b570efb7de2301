package match

import "golang.org/x/sys/cpu"

// scan is like scanGeneric, but may also stop at an earlier window that doesn't pass.
func scan(b []byte, n int, probes []probe) int {
	if n < 32 || !cpu.X86.HasAVX2 {
		return scanGeneric(b, n, probes)
	}
	return scanAVX2(b, n, probes)
}

// scanAVX2 probes 32 windows at a time, so n must be at least 32. It doesn't check that b holds n windows.
//
//go:noescape
func scanAVX2(b []byte, n int, probes []probe) int
