// Package logdir manages a log directory: its owner, its lock, its marker and checkpoint files, and the
// state of its disk.
//
// To replace a small file, klogfs writes and syncs a new file, renames it, and syncs the directory. On a full disk, it uses
// reserved space. It syncs a file's name before any data that depends on that file. For a finished segment, klogfs syncs the log,
// the indexes, their directory, and finally the recovery point.
//
// If a mount ends on a full disk with all records synced, it gives .lock a size of 1. That tells klogfs umount that nothing is
// lost.
package logdir

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
	"klogfs/logstore/disk"
	"klogfs/logstore/locks"
)

// Dir is a log directory.
type Dir struct {
	Path string
	// ID is directory.id from meta.properties. It is empty if there is none.
	ID string
	// Own is true if we may write to the directory. Otherwise, it belongs to a broker.
	Own bool
	// Foreign is true if klogfs has never written to the directory.
	Foreign bool
	// Mirror is true if the directory is a copy of a cluster. Only the process that copies it may write to it.
	Mirror bool
	// New is true if the directory was missing or contained no log before the store was opened.
	New bool
	// Clean is true if the last shutdown was clean.
	Clean atomic.Bool
	// Listing is when the directory was last listed, if another process writes to it.
	Listing Listing
	// Entries has what the last listing has found, and Files the files at the root that were read then. Only
	// the goroutine that lists the directories uses them and Listing.
	Entries, Files []disk.Info
	// Changes is held for reading while work in the background changes files, and for writing while a mirror takes a snapshot.
	// It comes before all locks of partitions but PartitionCleaning, and is never held during a download.
	Changes sync.RWMutex

	disk disk.FS
	log  *slog.Logger
	lock io.Closer // nil if the directory isn't locked
	// marked is true if the directory has a marker file.
	marked atomic.Bool
	marker markerFile

	// writing is held while checkpoint files are replaced. It guards filesMatch, which is true if
	// the files match checkpoints, and written. calls counts the calls of WriteCheckpoints. The files have the
	// offsets for the first written ones.
	writing     locks.Mutex[locks.LogDirWriting]
	filesMatch  bool
	checkpoints atomic.Pointer[Checkpoints]
	calls       atomic.Int64
	written     int64
	cleaned     cleaned

	// renumbered is true if the file system has changed an inode number.
	renumbered atomic.Bool
	// failed is the error of the last write if the disk has caused it.
	failed atomic.Pointer[error]

	reserve  reserve
	full     fullness
	presence presence
}

// New returns the log directory at path.
func New(d disk.FS, log *slog.Logger, path string) *Dir { return &Dir{Path: path, disk: d, log: log} }

// CheckInodes checks whether the file system changes inode numbers.
//
// If the inode number of a segment changes, a broker has replaced the segment. But some network file
// systems return another number at each call, so that all segments would seem to be replaced.
// CheckInodes detects this by the inode number of the log directory. Then file sizes and times are
// compared instead.
func (d *Dir) CheckInodes() error {
	if d.renumbered.Load() {
		return nil
	}
	first, err := d.disk.Stat(d.Path)
	if err != nil {
		return err
	}
	second, err := d.disk.Stat(d.Path)
	if err == nil && first.Inode != second.Inode && !d.renumbered.Swap(true) {
		d.log.Info("file system changes its inode numbers, comparing sizes and times of files instead", slog.String("log-dir", d.Path))
	}
	return err
}

// Renumbered reports whether the file system changes inode numbers.
func (d *Dir) Renumbered() bool { return d.renumbered.Load() }

// FileNumber returns a number that identifies a file among the files that had its name at
// different times. The file must not change any more.
func (d *Dir) FileNumber(info disk.Info) uint64 {
	if !d.renumbered.Load() {
		return info.Inode
	}
	return uint64(info.ModTime.UnixNano() + info.Size)
}

// diskErrors are errors of a failing disk. A full disk doesn't count.
var diskErrors = []error{unix.EIO, unix.EROFS, unix.ENODEV, unix.ENXIO, system.ErrDamagedFileSystem}

// Failed returns the error of a failing disk, or nil.
func (d *Dir) Failed() error {
	if cause := d.failed.Load(); cause != nil {
		return *cause
	}
	return nil
}

// RecordWriteResult stores the result of a write. After an error of the disk, all partitions in
// the directory are offline until a write succeeds.
func (d *Dir) RecordWriteResult(err error) {
	if err == nil {
		d.noteWritten()
		if d.failed.Load() != nil && d.failed.Swap(nil) != nil {
			d.log.Info("log directory works again", slog.String("log-dir", d.Path))
		}
		return
	}
	for _, failure := range diskErrors {
		if errors.Is(err, failure) {
			cause := fmt.Errorf("log directory %s has failed: %w", d.Path, failure)
			if d.failed.Swap(&cause) == nil {
				d.log.Error("log directory has failed, its partitions are offline", slog.String("log-dir", d.Path), slog.Any("cause", err))
			}
			return
		}
	}
}
