//go:build !linux || portable

package system

// Claim reserves nothing. POSIX has no name that ends with its process.
func Claim(string) (release func(), _ error) { return func() {}, nil }
