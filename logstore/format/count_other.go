//go:build !amd64

package format

func countSpecial(b []byte) (quotes, backslashes int, control, ascii bool) {
	return countSpecialGeneric(b)
}
