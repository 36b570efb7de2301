package match

// scan is like scanGeneric, but may also stop at an earlier window that doesn't pass.
func scan(b []byte, n int, probes []probe) int {
	if n >= 32 {
		return scanNEON(b, n, probes)
	}
	return scanGeneric(b, n, probes)
}

// scanNEON probes 32 windows at a time, so n must be at least 32. It doesn't check that b holds n windows.
//
//go:noescape
func scanNEON(b []byte, n int, probes []probe) int
