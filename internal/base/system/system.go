// Package system has the calls, constants and paths that differ between Linux and other systems.
//
// Each subject has a file for Linux, and a portable one that needs only POSIX. macOS runs the portable files, and the build
// tag portable selects them on Linux, so that tests can run them. Only stat_darwin.go is for macOS alone.
//
// A portable function is slower than that of Linux, or knows less, and its comment says so. Nothing has tested what survives
// a power failure on other systems. So they refuse to write records that must last, with ErrNeedsLinux.
package system

import (
	"errors"
	"fmt"
)

// ErrNeedsLinux is wrapped by the errors of what klogfs does only on Linux. They match errors.ErrUnsupported, too.
var ErrNeedsLinux error = needsLinux{}

// ErrClaimed is returned by Claim if another process has the name.
var ErrClaimed = errors.New("another process has claimed the name")

type needsLinux struct{}

// Error is the predicate of a sentence.
func (needsLinux) Error() string { return "needs Linux" }

// Unwrap lets programs that can't import this package recognize the error.
func (needsLinux) Unwrap() error { return errors.ErrUnsupported }

// RequireLinux returns nil on Linux. Elsewhere its error says what needs Linux, and what to do instead.
func RequireLinux(what, instead string) error {
	if !Portable {
		return nil
	}
	return fmt.Errorf("%s %w: %s", what, ErrNeedsLinux, instead)
}

// CheckMount returns ErrNeedsLinux if this system has no mounts.
func CheckMount() error {
	return RequireLinux("a mount", "here, use klogfs cat, produce or serve")
}

// CheckMirror returns ErrNeedsLinux if this system may not write a mirror.
func CheckMirror() error {
	return RequireLinux("a mirror", "run it on a Linux machine; here, klogfs cat, check and serve can read its backup")
}

// CheckStore returns ErrNeedsLinux if this system may not write a store on a disk.FS.
func CheckStore(disk any) error {
	if IsExpendable(disk) {
		return nil
	}
	const instead = "here, read it with klogfs cat or klogfs serve --read-only, or write to klogfs serve --temporary"
	return RequireLinux("writing to a store", instead)
}

// Expendable is embedded in a disk.FS that keeps no records for good. Every system may write a store on it.
type Expendable struct{}

func (Expendable) expendable() {}

// IsExpendable reports whether a disk.FS embeds Expendable.
func IsExpendable(disk any) bool {
	_, ok := disk.(interface{ expendable() })
	return ok
}
