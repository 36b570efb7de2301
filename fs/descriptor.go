package fs

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A process with privileges can open /dev/fuse, mount it, and hand the descriptor over. klogfs then doesn't know where the mount is,
// so it can't unmount it, and has no child for events. Nor does it know the PID namespace in which the kernel names the callers.

// descriptorOf returns N if a mount point is /dev/fd/N.
func descriptorOf(point string) (fd int, ok bool) {
	number, ok := strings.CutPrefix(point, "/dev/fd/")
	fd, err := strconv.Atoi(number)
	return fd, ok && err == nil && fd > 0
}

// IsHandedOver reports whether a mount point is the descriptor of a mount that another process has made.
func IsHandedOver(point string) bool {
	_, ok := descriptorOf(point)
	return ok
}

func checkDescriptor(point string, fd int) error {
	const major, minor = 10, 229 // those of /dev/fuse
	var st unix.Stat_t
	err := unix.Fstat(fd, &st)
	device := uint64(st.Rdev) //nolint:unconvert // its type depends on the system
	if err != nil || st.Mode&unix.S_IFMT != unix.S_IFCHR || device != unix.Mkdev(major, minor) {
		return fmt.Errorf("%s is not an open descriptor of /dev/fuse: the process that mounts must open that, and pass it on", point)
	}
	return nil
}
