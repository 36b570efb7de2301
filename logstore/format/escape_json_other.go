//go:build !amd64

package format

func escapeWords(dst, s []byte) (written, read int) { return escapeWordsGeneric(dst, s) }
