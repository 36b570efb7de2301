package format

import "golang.org/x/sys/cpu"

// countSpecial is like countSpecialGeneric, in one pass.
func countSpecial(b []byte) (quotes, backslashes int, control, ascii bool) {
	if len(b) < 16 || !cpu.X86.HasPOPCNT {
		return countSpecialGeneric(b)
	}
	return countSpecialSSE2(b)
}

// countSpecialSSE2 needs at least 16 bytes.
//
//go:noescape
func countSpecialSSE2(b []byte) (quotes, backslashes int, control, ascii bool)
