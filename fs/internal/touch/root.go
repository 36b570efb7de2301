package touch

import (
	"errors"
	"sync"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
)

// root is the root directory of the mount. It is open only during calls, or it would keep the mount busy.
type root struct {
	mu    sync.Mutex
	mount Mount
	fd    int
	users int
}

// acquire returns a descriptor that is valid until release.
func (r *root) acquire() (fd int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.users == 0 {
		if r.fd, err = r.mount.find(); err != nil {
			return -1, err
		}
	}
	r.users++
	return r.fd, nil
}

func (r *root) release() {
	const nextCall = 10 * time.Millisecond
	if r.mount.NeedsCopy { // a copy of the mount is slow to make, and doesn't keep the original busy
		time.AfterFunc(nextCall, r.releaseNow)
	} else {
		r.releaseNow()
	}
}

func (r *root) releaseNow() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.users--
	if r.users == 0 {
		closePath(r.fd)
	}
}

var errNotMounted = errors.New("the mount is no longer in the tree of files")

// Check returns the reason if the child couldn't get into the mount. It sends no request to the mount.
func (m Mount) Check() error {
	fd, err := m.open(string(m.Point))
	if err == nil {
		closePath(fd)
	}
	return err
}

// find opens the root of the mount, also if that was moved, or only a bind mount is left.
func (m Mount) find() (int, error) {
	fd, err := m.open(string(m.Point))
	if err == nil {
		return fd, nil
	}
	others, _ := mountinfo.GetMounts(func(info *mountinfo.Info) (skip, stop bool) { // without them, the first error stands
		return info.Major != 0 || info.Minor != m.Device || info.Root != "/", false
	})
	for _, other := range others {
		if fd, err := m.open(other.Mountpoint); err == nil {
			return fd, nil
		}
	}
	return -1, err
}

// open opens a mount point. After a lazy unmount, that has other files, which must not be touched.
func (m Mount) open(point string) (fd int, err error) {
	if m.NeedsCopy {
		fd, err = system.OpenWritable(point)
	} else {
		fd, err = system.OpenPath(unix.AT_FDCWD, point)
	}
	if err != nil {
		return -1, err
	}
	if !system.IsOnDevice(fd, m.Device) {
		closePath(fd)
		return -1, errNotMounted
	}
	return fd, nil
}
