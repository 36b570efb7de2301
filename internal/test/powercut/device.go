// Package powercut simulates power failures of a disk. The disk has an ext4 file system on a
// block device that records all writes and flushes. A test can then choose a moment, and mount
// the disk as it may be after a power failure: with everything that was flushed until then,
// and with any part of the later writes.
//
// The block device is a loop device over a file in a small FUSE file system. A separate
// process serves this file system. If the test process served it and was killed while it was
// waiting for its own disk, it could never exit.
package powercut

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const (
	// deviceName is the name of the file behind the block device.
	deviceName = "device"
	// entryHeader is the size of the header of each write in a recording. It has the
	// position and the length of the data. The length of a flush is 0.
	entryHeader = 16
)

// The file descriptors that Serve inherits.
const (
	contentFD = 3 + iota
	recordingFD
)

// Serve is the main function of the process that Start starts. It serves the block device
// on a mount point until standard input is closed. Then it unmounts the directory where the
// device is mounted.
func Serve() {
	if err := serve(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "powercut:", err)
		os.Exit(1)
	}
}

func serve(point, dir string) error {
	d := &device{content: os.NewFile(contentFD, "content"), recording: os.NewFile(recordingFD, "recording")}
	root := &gofs.Inode{}
	_, err := gofs.Mount(point, root, &gofs.Options{
		MountOptions: fuse.MountOptions{
			Name: "powercut", FsName: "powercut", DirectMount: true, MaxWrite: 1 << 20, DisableXAttrs: true,
			Logger: log.New(io.Discard, "", 0), // it logs each unmount
		},
		OnAdd: func(ctx context.Context) {
			root.AddChild(deviceName, root.NewPersistentInode(ctx, d, gofs.StableAttr{}), false)
		},
	})
	if err != nil {
		return err
	}
	fmt.Println("ready")
	_, err = io.Copy(io.Discard, os.Stdin)
	// If the test was killed, the disk is still mounted.
	if unmounted := unix.Unmount(dir, unix.MNT_DETACH); !errors.Is(unmounted, unix.EINVAL) {
		err = errors.Join(err, unmounted)
	}
	return err
}

// device is the file behind the block device.
type device struct {
	gofs.Inode
	mu        sync.Mutex
	content   *os.File
	recording *os.File
}

var (
	_ gofs.NodeGetattrer = (*device)(nil)
	_ gofs.NodeOpener    = (*device)(nil)
	_ gofs.NodeReader    = (*device)(nil)
	_ gofs.NodeWriter    = (*device)(nil)
	_ gofs.NodeFsyncer   = (*device)(nil)
)

// Getattr returns the size of the device.
func (d *device) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	info, err := d.content.Stat()
	if err != nil {
		return gofs.ToErrno(err)
	}
	out.Mode, out.Size = 0o600, uint64(info.Size())
	return gofs.OK
}

// Open disables the page cache for the file, so that each write arrives when the block
// layer sends it.
func (d *device) Open(context.Context, uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, gofs.OK
}

// Read reads from the device.
func (d *device) Read(_ context.Context, _ gofs.FileHandle, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	n, err := d.content.ReadAt(dest, off)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, gofs.ToErrno(err)
	}
	return fuse.ReadResultData(dest[:n]), gofs.OK
}

// Write records a write and executes it.
func (d *device) Write(_ context.Context, _ gofs.FileHandle, data []byte, off int64) (uint32, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.record(off, data); err != nil {
		return 0, gofs.ToErrno(err)
	}
	n, err := d.content.WriteAt(data, off)
	return uint32(n), gofs.ToErrno(err)
}

// Fsync records a flush.
func (d *device) Fsync(context.Context, gofs.FileHandle, uint32) syscall.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	return gofs.ToErrno(d.record(0, nil))
}

func (d *device) record(off int64, data []byte) error {
	entry := make([]byte, entryHeader, entryHeader+len(data))
	binary.LittleEndian.PutUint64(entry, uint64(off))
	binary.LittleEndian.PutUint64(entry[8:], uint64(len(data)))
	_, err := d.recording.Write(append(entry, data...))
	return err
}
