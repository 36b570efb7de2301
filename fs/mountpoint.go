package fs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/location"
	"klogfs/internal/base/system"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

// fsType is the file system type of klogfs mounts.
const fsType = "fuse.klogfs"

// KernelOptions are the values that Options.Extra can have.
var KernelOptions = []string{"dev", "nodev", "suid", "nosuid", "exec", "noexec", "sync", "dirsync", "default_permissions"}

// canonical returns an absolute path without symbolic links. It doesn't look inside the last
// element, which may be a dead mount.
func canonical(path string) (string, error) {
	const maxLinks = 40 // as in the kernel
	for range maxLinks {
		abs, err := filepath.Abs(path)
		if err != nil {
			return "", err
		}
		dir, err := disk.Resolve(filepath.Dir(abs))
		if err != nil {
			return "", err
		}
		point := filepath.Join(dir, filepath.Base(abs))
		if path = linkTarget(point); path == "" {
			return point, nil
		}
	}
	return "", fmt.Errorf("%s: %w", path, syscall.ELOOP)
}

// linkTarget returns the target of a symbolic link. It returns "" for anything else, and on
// errors: later checks report them.
func linkTarget(path string) string {
	target, err := os.Readlink(path)
	if err != nil || filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(filepath.Dir(path), target)
}

// mountedAt returns the topmost klogfs mount at a path, alive or dead, nil if there is none.
func mountedAt(point string) (*mountinfo.Info, error) {
	mounts, err := mountinfo.GetMounts(func(info *mountinfo.Info) (skip, stop bool) {
		return info.Mountpoint != point || info.FSType != fsType, false
	})
	if err != nil || len(mounts) == 0 {
		return nil, err
	}
	return mounts[len(mounts)-1], nil
}

// WritableSource returns the Name of the store that is mounted for writing at a path, without a request to the mount. It
// returns "" for any other path.
func WritableSource(path string) string {
	point, err := canonical(path)
	if err != nil {
		return ""
	}
	if mounted, _ := mountedAt(point); mounted != nil && isWritable(mounted) { // nil after an error
		return mounted.Source
	}
	return ""
}

// IsMounted reports whether the store with a Name is mounted for writing anywhere, also by a bind mount.
func IsMounted(source string) bool {
	mounts, _ := mountinfo.GetMounts(mountinfo.FSTypeFilter(fsType)) // none after an error
	return slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool { return m.Source == source && isWritable(m) })
}

func isWritable(m *mountinfo.Info) bool {
	options := strings.Split(m.VFSOptions, ",")
	return options[0] == "rw" && !slices.Contains(options, readOnlyMark)
}

// CheckMountPoint checks that this machine can mount, and that a path can be a mount point. The
// path needn't exist, but its parent must. It isn't created. A dead klogfs mount at the path is
// removed. CheckMountPoint returns the path without symbolic links.
//
// It returns ErrNoFUSE if FUSE isn't available, and another error for a file, for the mount point
// of another file system, for a log directory or a path inside one, and for a path that contains
// one of logDirs.
func CheckMountPoint(path string, logDirs []string) (string, error) {
	if err := system.CheckMount(); err != nil {
		return "", err
	}
	if fd, ok := descriptorOf(path); ok {
		return path, checkDescriptor(path, fd)
	}
	if err := checkFUSE(); err != nil {
		return "", err
	}
	point, err := canonical(path)
	if err != nil {
		return "", err
	}
	if err := checkPlace(path, point); err != nil {
		return "", err
	}
	if err := checkNesting(point, logDirs); err != nil {
		return "", err
	}
	if err := checkNoLogDir(path, point, logDirs); err != nil {
		return "", err
	}
	return point, checkWritable(path, point)
}

// checkPlace returns an error for a path that exists but isn't a directory, or is already a mount
// point.
func checkPlace(path, point string) error {
	if err := checkFree(path, point); err != nil {
		return err
	}
	info, err := os.Stat(point)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", path)
	}
	return err
}

// checkWritable returns an error if the user can't write to the mount point, or can't create it.
// fusermount3 would refuse it as well, but only after the store was opened.
func checkWritable(path, point string) error {
	dir := point
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		dir = filepath.Dir(dir)
	}
	switch err := unix.Access(dir, unix.W_OK); {
	case errors.Is(err, unix.ENOENT):
		return fmt.Errorf("can't create mount point %s: %s does not exist: correct the path, or create it with mkdir -p", path, dir)
	case errors.Is(err, unix.EACCES):
		return fmt.Errorf("can't mount on %s: no write access to %s: %w", path, dir, err)
	}
	return nil // root can mount on a read-only file system
}

// checkFree returns an error if another file system is mounted at a path, because the new mount
// would hide it. Dead klogfs mounts are removed.
func checkFree(path, point string) error {
	mounts, err := mountinfo.GetMounts(func(info *mountinfo.Info) (skip, stop bool) { return info.Mountpoint != point, false })
	if err != nil || len(mounts) == 0 {
		return err
	}
	top := mounts[len(mounts)-1]
	switch {
	case top.FSType == "autofs": // it waits for this mount
		return nil
	case top.FSType != fsType:
		return fmt.Errorf("%s is the mount point of a file system of type %s: use another directory", path, top.FSType)
	case !isDead(point):
		return fmt.Errorf("%s is already a klogfs mount of %s: unmount it with klogfs umount", path, top.Source)
	}
	if err := Detach(point); err != nil {
		return fmt.Errorf("remove dead mount at %s: %w", path, err)
	}
	return checkFree(path, point)
}

// isDead reports whether the process behind a FUSE mount has ended. For up to a second after
// that, the kernel answers stat(2) from its cache. statfs(2) always asks the process.
func isDead(point string) bool {
	for {
		var st unix.Statfs_t
		err := unix.Statfs(point, &st)
		if !errors.Is(err, unix.EINTR) {
			return errors.Is(err, unix.ENOTCONN) || errors.Is(err, unix.ECONNABORTED)
		}
	}
}

// checkNesting returns an error for a mount inside a log directory or around one. klogfs would
// wait for itself.
func checkNesting(point string, logDirs []string) error {
	for _, dir := range location.ShowAll(logDirs) {
		if location.IsBucket(dir) {
			continue
		}
		real, err := canonical(dir)
		if err != nil {
			return err
		}
		if point == real {
			return fmt.Errorf("%s is the log directory itself: choose another mount point", point)
		}
		if disk.Within(point, real) {
			return fmt.Errorf("%s is inside the log directory %s: choose another mount point", point, dir)
		}
		if disk.Within(real, point) {
			return fmt.Errorf("the log directory %s is inside %s: choose another mount point", dir, point)
		}
	}
	return nil
}

// checkNoLogDir returns an error for a log directory and for any path inside one. The mount would
// hide files from the process that writes them.
func checkNoLogDir(path, point string, logDirs []string) error {
	switch dir := logdir.Around(point); {
	case dir == "":
		return nil
	case dir != point:
		return fmt.Errorf("%s is inside the log directory %s: choose another mount point", path, dir)
	case len(logDirs) == 1 && !logdir.IsLogDir(logDirs[0]):
		return fmt.Errorf("%s is a log directory: did you mean klogfs mount %s %s?", path, usertext.ShellPath(path), usertext.ShellPath(logDirs[0]))
	}
	return fmt.Errorf("%s is a log directory", path)
}
