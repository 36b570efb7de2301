package match

import "golang.org/x/sys/cpu"

// scan is like scanGeneric, but may also stop at an earlier window that doesn't pass.
func scan(b []byte, n int, probes []probe) int {
	switch {
	case n >= 64 && cpu.X86.HasAVX512BW && cpu.X86.HasAVX512VBMI:
		return scanAVX512(b, n, probes)
	case n >= 32 && cpu.X86.HasAVX2:
		return scanAVX2(b, n, probes)
	}
	return scanGeneric(b, n, probes)
}

// scanAVX512 is like scanAVX2, for 64 windows at a time.
//
//go:noescape
func scanAVX512(b []byte, n int, probes []probe) int

// scanAVX2 probes 32 windows at a time, so n must be at least 32. It doesn't check that b holds n windows.
//
//go:noescape
func scanAVX2(b []byte, n int, probes []probe) int
