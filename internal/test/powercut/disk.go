package powercut

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Disk is a mounted ext4 file system on a recorded block device.
type Disk struct {
	// Dir is the mount point.
	Dir       string
	start     *os.File // initial content
	recording *os.File
	server    *exec.Cmd
	stdin     io.Closer
}

// Needs has the requirements of a Disk for fixture.Require.
var Needs = []string{"/dev/fuse", "root", "mkfs.ext4", "/dev/loop-control"}

// Format returns the content of a disk with a new ext4 file system.
func Format(t testing.TB) *os.File {
	t.Helper()
	const size = 64 << 20
	content, err := newMemory("disk", size)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("mkfs.ext4", "-q", "-b", "4096", "-J", "size=4", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", "/proc/self/fd/3")
	cmd.ExtraFiles = []*os.File{content}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v\n%s", err, out)
	}
	return content
}

// Start mounts a disk with the given content and records all writes. server is a command
// whose main function is Serve.
func Start(t testing.TB, server string, content *os.File) *Disk {
	t.Helper()
	d := &Disk{Dir: t.TempDir(), start: content}
	point := t.TempDir()
	device, err := d.serve(server, point)
	t.Cleanup(func() {
		if d.stdin != nil { // the test failed before Stop
			_ = unix.Unmount(d.Dir, unix.MNT_DETACH)
			_ = d.stdin.Close()
			_ = d.server.Wait()
		}
	})
	if err != nil {
		t.Fatalf("serve a disk: %v", err)
	}
	defer func() { _ = device.Close() }() // the loop device has it open
	loop, err := newLoop(device)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = loop.Close() }() // the file system has it open
	if err := unix.Mount(loop.Name(), d.Dir, "ext4", 0, "commit=1,errors=remount-ro"); err != nil {
		t.Fatalf("mount %s: %v", loop.Name(), err)
	}
	return d
}

// serve starts the process that serves the block device, and opens the device.
func (d *Disk) serve(server, point string) (*os.File, error) {
	info, err := d.start.Stat()
	if err != nil {
		return nil, err
	}
	content, err := newMemory("disk", info.Size())
	if err != nil {
		return nil, err
	}
	defer func() { _ = content.Close() }() // the server has it open
	if err := copyData(content, d.start); err != nil {
		return nil, err
	}
	d.recording, err = newMemory("recording", 0)
	if err != nil {
		return nil, err
	}
	d.server = exec.Command(server, point, d.Dir)
	d.server.ExtraFiles = []*os.File{content, d.recording}
	d.server.Stderr = os.Stderr
	stdin, err := d.server.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := d.server.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := d.server.Start(); err != nil {
		return nil, err
	}
	d.stdin = stdin
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		return nil, err
	}
	device, err := os.OpenFile(filepath.Join(point, deviceName), os.O_RDWR, 0)
	// The open file is still usable.
	return device, errors.Join(err, unix.Unmount(point, unix.MNT_DETACH))
}

// Stop unmounts the disk and returns the recording.
func (d *Disk) Stop() (*Recording, error) {
	if err := unix.Unmount(d.Dir, 0); err != nil {
		return nil, fmt.Errorf("unmount %s: %w", d.Dir, err)
	}
	err := errors.Join(d.stdin.Close(), d.server.Wait())
	d.stdin = nil
	written, readErr := io.ReadAll(io.NewSectionReader(d.recording, 0, d.Now()))
	if err := errors.Join(err, readErr, d.recording.Close()); err != nil {
		return nil, fmt.Errorf("stop the disk of %s: %w", d.Dir, err)
	}
	return newRecording(d.start, written), nil
}

// newLoop returns a loop device over a file. The kernel detaches the file when the device is
// closed and unmounted.
func newLoop(file *os.File) (*os.File, error) {
	control, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = control.Close() }() // nothing is written to it
	for {
		number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			return nil, fmt.Errorf("find a free loop device: %w", err)
		}
		name := fmt.Sprintf("/dev/loop%d", number)
		const major = 7 // number of loop devices
		if err := unix.Mknod(name, unix.S_IFBLK|0o600, int(unix.Mkdev(major, uint32(number)))); err != nil && !errors.Is(err, unix.EEXIST) {
			return nil, fmt.Errorf("create %s, which is missing in containers: %w", name, err)
		}
		loop, err := os.OpenFile(name, os.O_RDWR, 0)
		if err != nil {
			return nil, err
		}
		err = unix.IoctlLoopConfigure(int(loop.Fd()), &unix.LoopConfig{
			Fd: uint32(file.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR},
		})
		if err == nil {
			return loop, nil
		}
		_ = loop.Close()                 // nothing was written
		if !errors.Is(err, unix.EBUSY) { // another process may have taken the device
			return nil, fmt.Errorf("configure %s: %w", loop.Name(), err)
		}
	}
}
