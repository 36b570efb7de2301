package fs

import "klogfs/internal/source/remote"

// ErrMountPoint is returned by New and CheckMountPoint for a file, for the mount point of another file system,
// and for a path in or around a log directory. Unmount returns it for a path that isn't a klogfs mount.
//
// Deprecated: use [CheckMountPoint]. Any error other than [ErrNoFUSE] means that the path is wrong.
var ErrMountPoint = errMountPoint

// ErrMountOption is returned by CheckOptions for an unknown mount option, and by New if a mount with such an
// option fails.
//
// Deprecated: use [KernelOptions] to check options.
var ErrMountOption = errMountOption

// CheckOptions returns ErrMountOption for an option other than allow_other, ro, rw and those in KernelOptions.
//
// Deprecated: use [KernelOptions] to check options, and Options.AllowOther instead of allow_other.
func CheckOptions(options []string) error { return checkOptions(options) }

// Cluster returns its argument.
//
// Deprecated: no other module can open a cluster. Use the command klogfs mount.
func Cluster(store *remote.Store) Store { return store }
