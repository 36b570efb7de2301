package format

import "golang.org/x/sys/cpu"

// escapeWords is like escapeWordsGeneric. It is several times as fast for values that are JSON themselves.
func escapeWords(dst, s []byte) (written, read int) {
	if !cpu.X86.HasSSSE3 || !cpu.X86.HasPOPCNT {
		return escapeWordsGeneric(dst, s)
	}
	return escapeWordsSSSE3(dst[:2*len(s)], s, &shuffles)
}

// shuffles has the argument of PSHUFB for each set of bytes of a word that need a backslash. It selects from the
// word and a backslash after it.
var shuffles = func() (all [256][16]byte) {
	for set := range all {
		shuffle := all[set][:0]
		for i := range byte(8) {
			if set>>i&1 != 0 {
				shuffle = append(shuffle, 8)
			}
			shuffle = append(shuffle, i)
		}
	}
	return all
}()

// escapeWordsSSSE3 writes 16 bytes for each word, and doesn't check that dst has room.
//
//go:noescape
func escapeWordsSSSE3(dst, s []byte, shuffles *[256][16]byte) (written, read int)
