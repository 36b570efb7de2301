//go:build !linux || portable

package system

import "os"

// IsFUSE returns false, because klogfs has no mounts here.
func IsFUSE(string) (bool, error) { return false, nil }

// IsStacked returns true, because that is unknown.
func IsStacked(string) bool { return true }

// MayMount returns false.
func MayMount(uint64) bool { return false }

// Unmount returns ErrNeedsLinux.
func Unmount(string) error { return CheckMount() }

// Detach returns ErrNeedsLinux.
func Detach(string) error { return CheckMount() }

// Ask returns ErrNeedsLinux, because only a mount answers.
func Ask(*os.File, uintptr, []byte) (int, error) { return 0, CheckMount() }

// MarkDir returns ErrNeedsLinux, because only a mount marks its directory.
func MarkDir(*os.File) error { return CheckMount() }

// IsDirMarked returns false.
func IsDirMarked(*os.File) bool { return false }

// IsAccessCall returns false, because the calls of other processes are unknown.
func IsAccessCall(int) bool { return false }

// IsSpliceCall returns false, like IsAccessCall.
func IsSpliceCall(int) bool { return false }

// IsOtherNode returns false, because that is unknown.
func IsOtherNode(int, string, uint32) bool { return false }

// IsThreadOf returns false, like IsOtherNode.
func IsThreadOf(int, int) bool { return false }
