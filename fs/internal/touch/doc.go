// Package touch makes system calls on the files of a FUSE mount, from a child process. The kernel makes inotify events only for
// such calls. The mount's daemon can't make them itself: a process that is killed while it waits for its own file system
// never ends.
//
//	parent.go   starts the child, and sends it the calls
//	child.go    makes the calls; root.go finds the mount
package touch

// A Mount identifies the mount in which the child works.
type Mount struct {
	Point Path
	// Device is its minor number.
	Device int
	// NeedsCopy makes the child work in a writable copy of the mount. The superblock must be writable.
	NeedsCopy bool
}

// An Action is what the child does with a file.
type Action int

const (
	// LookUp only finds the file.
	LookUp Action = iota
	// Touch sets its modification time, which makes IN_MODIFY.
	Touch
	// Open opens and closes it, which drops its cached pages.
	Open
	// Unlink makes IN_DELETE. The mount must accept it, and remove nothing.
	Unlink
	// CheckSize finds the file, and fails unless the kernel then has the call's Size for it.
	CheckSize
)

// A Call is an Action for one file.
type Call struct {
	Action Action
	// Path begins at the root of the mount.
	Path Path
	// Repeats looks up the path again at the end, and ignores the result. So the mount can remove the name from the kernel.
	Repeats bool
	// Size is for CheckSize.
	Size uint64
}

// A Path is sent as bytes, because JSON's strings can have only UTF-8.
type Path []byte

// The parent sends the Mount and then requests, as JSON. The child answers each request, in any order.
type (
	request struct {
		ID uint64
		Call
	}
	answer struct {
		ID uint64
		// Error is "" after a success, and if the file doesn't exist.
		Error string
	}
)
