package usertext

import "strconv"

// Count returns a number with its noun, such as "1 record" or "2 records".
func Count[T ~int | ~int64](n T, one, many string) string {
	return strconv.FormatInt(int64(n), 10) + " " + Noun(n, one, many)
}

// Noun returns the form of a noun that follows a number.
func Noun[T ~int | ~int64](n T, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
