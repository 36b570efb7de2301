//go:build !amd64 && !arm64

package match

func scan(b []byte, n int, probes []probe) int { return scanGeneric(b, n, probes) }
