// Package disk is the interface between a store and its file system.
//
// The interface is small, so that tests can implement it with a file system that fails on
// demand, or that loses everything that was not synced. So durability can be tested without
// cutting the power of a machine.
package disk

import (
	"io"
	"time"
)

// FS is the file system of a store. Names are paths, as in package os. Errors wrap the
// errno of the system: errors.Is works with fs.ErrNotExist and with syscall.ENOSPC. An FS
// is safe for concurrent use.
type FS interface {
	// Open opens a file read-only. If possible, it doesn't update the access time.
	Open(name string) (File, error)
	// Edit opens an existing file for reading and writing.
	Edit(name string) (File, error)
	// Create opens a file for reading and writing. It creates the file if it is missing,
	// and keeps its content otherwise. It doesn't sync the directory.
	Create(name string) (File, error)
	// Mkdir creates a directory and its missing parents.
	Mkdir(name string) error
	// Restrict makes a directory accessible only to its owner. Files and directories
	// created in it later may be read by the users who may read the directory at that time.
	Restrict(name string) error
	// Rename renames a file or directory, and atomically replaces newName.
	Rename(oldName, newName string) error
	// Link gives a file a second name. Not all file systems can do that.
	Link(oldName, newName string) error
	// Remove removes a file or an empty directory.
	Remove(name string) error
	// List returns the entries of a directory, sorted by name.
	List(name string) ([]Info, error)
	// ListDirs is like List, but leaves out regular files, sizes and times. So it is fast even if the
	// directory is large.
	ListDirs(name string) ([]Info, error)
	// Stat returns information about a file. It doesn't follow symbolic links.
	Stat(name string) (Info, error)
	// SyncDir makes changes to the names in a directory durable.
	SyncDir(name string) error
	// Lock locks a whole file for writing with fcntl, as a broker does. It creates the file
	// if it is missing. It returns ErrLocked if another process has locked the file.
	// Closing the result unlocks it.
	Lock(name string) (io.Closer, error)
	// Locked reports whether any process, including this one, has locked a file. It neither
	// locks nor creates the file.
	Locked(name string) (bool, error)
	// Free returns the free space in bytes of the file system that contains a directory, or
	// math.MaxInt64 if it is unknown.
	Free(name string) int64
}

// File is an open file. ReadAt may be called concurrently. The caller must synchronize
// writes.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes the content and the size durable.
	Sync() error
	// Truncate changes the size of the file.
	Truncate(size int64) error
	// Stat returns information about the open file.
	Stat() (Info, error)
	// NextData returns the first position at or after off that is not in a hole, or the
	// file's size if there is none.
	NextData(off int64) (int64, error)
	// Fd returns the file descriptor, which is valid until Close, or −1 if there is none.
	// The kernel can read from it without copying.
	Fd() int
}

// Info describes a file or directory.
type Info struct {
	// Name is the last element of the path.
	Name string
	// Size is in bytes.
	Size int64
	// ModTime is the time of the last change to the content.
	ModTime time.Time
	// Kind is the type of the file.
	Kind Kind
	// Inode is the inode number.
	Inode uint64
}

// Kind is the type of a directory entry.
type Kind int8

// The kinds of directory entries. KindOther includes symbolic links and pipes.
const (
	KindOther Kind = iota
	KindFile
	KindDir
)
