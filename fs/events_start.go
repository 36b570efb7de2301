package fs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/touch"
	"klogfs/internal/base/system"
)

// The child that makes events needs a mount that it can change. So root's read-only mount gets a writable superblock, and the
// child works in a writable copy of the mount.

// readOnlyMark is an option that tells such a mount from a read-only bind mount of a writable store. It has no other effect:
// the kernel's limit of pages keeps each read within optimalIO anyway.
var readOnlyMark = fmt.Sprint("max_read=", 2*optimalIO)

// IsChild reports whether a command line is that of a mount's child. The program must then call RunChild.
func IsChild(args []string) bool { return len(args) == 2 && args[1] == touch.Argument }

// RunChild runs the child of a mount, which makes its inotify events.
func RunChild(stdin io.Reader, stdout io.Writer) error {
	_ = system.NameProcess("klogfs-inotify") // only for ps
	return touch.Serve(stdin, stdout)
}

// checkEvents returns the reason if the mount won't be able to make events.
func (m *Mount) checkEvents() error {
	switch {
	case m.isHandedOver:
		return errors.New("a mount that another process has made gets no events")
	case !m.opts.StartsChild || m.can.KnownEnd == nil:
		return errors.New("only the command klogfs mount makes events")
	case !m.store.Writable() && !mountsItself():
		return errors.New("a read-only mount needs root for events")
	case m.opts.checksPermissions() && os.Geteuid() != 0 && uint32(os.Geteuid()) != m.opts.UID:
		return errors.New("a mount whose files belong to another user needs root for events")
	}
	return nil
}

// mountServer mounts the file system. It returns why that can't make events as noEvents.
func (m *Mount) mountServer() (noEvents, err error) {
	noEvents = m.checkEvents()
	if noEvents == nil && !m.store.Writable() {
		if m.server, err = fuse.NewServer(m.kernel, m.point, withWritableSuperblock(m.mountOptions())); err == nil {
			return nil, nil
		}
		noEvents = fmt.Errorf("mount with a writable superblock: %w", err)
	}
	m.server, err = fuse.NewServer(m.kernel, m.point, m.mountOptions())
	return noEvents, err
}

// withWritableSuperblock changes the options of a read-only mount. The flag applies to both the mount and its superblock, and
// the option rw only to the superblock. So the mount is read-only from the start, and also where it is propagated to.
func withWritableSuperblock(o *fuse.MountOptions) *fuse.MountOptions {
	o.DirectMountFlags = system.ReadOnlyMountFlags
	o.DirectMountStrict = true // fusermount3 wouldn't get the flag
	o.Options = slices.DeleteFunc(o.Options, func(option string) bool { return option == "ro" })
	o.Options = append(o.Options, "rw", readOnlyMark)
	return o
}

// startEvents prepares the events of a mount that serves no requests yet. Even without events, the kernel may need the child.
func (m *Mount) startEvents(noEvents error) {
	mount := touch.Mount{Point: touch.Path(m.point), Device: m.inProc.Device, NeedsCopy: !m.store.Writable()}
	if noEvents == nil {
		noEvents = mount.Check()
	}
	m.events = events{can: m.can, log: m.log, failure: noEvents, calls: make(chan struct{}, eventCalls)}
	if noEvents == nil {
		m.events.views = map[viewKey]*watchedView{}
	} else {
		mount.NeedsCopy = false // the child changes nothing then
	}
	if m.opts.StartsChild {
		m.events.child = touch.NewChild(mount)
		m.kernel.SetChild(m.events.child)
	}
}
