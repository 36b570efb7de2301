package touch

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
)

// Serve is the child. It returns when its input ends, even if calls are in progress.
func Serve(input io.Reader, output io.Writer) error {
	decoder, encoder := json.NewDecoder(input), json.NewEncoder(output)
	var root root
	if err := decoder.Decode(&root.mount); err != nil {
		return fmt.Errorf("%s is only for klogfs mount: %w", Argument, err)
	}
	var answering sync.Mutex
	for {
		var r request
		err := decoder.Decode(&r)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		go func() { // a call can wait long for the lock of its file
			a := answer{ID: r.ID}
			if err := root.call(r.Call); err != nil {
				a.Error = err.Error()
			}
			answering.Lock()
			defer answering.Unlock()
			_ = encoder.Encode(a) // it fails only if the parent has ended
		}()
	}
}

func (r *root) call(c Call) error {
	dir, err := r.acquire()
	if err != nil {
		return err
	}
	defer r.release()
	err = r.visit(dir, c)
	if c.Repeats {
		_ = r.visit(dir, Call{Action: LookUp, Path: c.Path}) // the mount refuses it
	}
	if err == nil || errors.Is(err, syscall.ENOENT) {
		return nil
	}
	return fmt.Errorf("%s: %w", c.Path, err)
}

func (r *root) visit(root int, c Call) error {
	path, name := string(c.Path), ""
	if c.Action == Unlink {
		path, name = filepath.Split(path)
	}
	file, err := system.OpenPath(root, path)
	if err != nil {
		return err
	}
	defer closePath(file)
	if !system.IsOnDevice(file, r.mount.Device) {
		return errors.New("another file system is mounted over it")
	}
	switch c.Action {
	case Touch:
		return system.TouchModTime(file)
	case Open:
		return system.Reopen(file)
	case Unlink:
		return unix.Unlinkat(file, name, 0)
	case CheckSize:
		return checkSize(file, c.Size)
	default:
		return nil
	}
}

func checkSize(file int, want uint64) error {
	size, err := system.CachedSize(file)
	if err == nil && size != want {
		return fmt.Errorf("the kernel has the size %d, not %d", size, want)
	}
	return err
}

func closePath(fd int) {
	_ = syscall.Close(fd) // it only names a file
}
