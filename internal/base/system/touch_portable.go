//go:build !linux || portable

package system

// ReadOnlyMountFlags has no meaning here.
const ReadOnlyMountFlags = 0

// OpenPath returns ErrNeedsLinux, because only a mount needs it.
func OpenPath(int, string) (int, error) { return -1, CheckMount() }

// OpenWritable returns ErrNeedsLinux.
func OpenWritable(string) (int, error) { return -1, CheckMount() }

// IsOnDevice returns false.
func IsOnDevice(int, int) bool { return false }

// CachedSize returns ErrNeedsLinux.
func CachedSize(int) (uint64, error) { return 0, CheckMount() }

// TouchModTime returns ErrNeedsLinux.
func TouchModTime(int) error { return CheckMount() }

// Reopen returns ErrNeedsLinux.
func Reopen(int) error { return CheckMount() }

// HideFUSEFromChildren returns ErrNeedsLinux.
func HideFUSEFromChildren() error { return CheckMount() }
