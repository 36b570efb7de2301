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
	err = r.visit(dir, string(c.Path), c.Action)
	if c.Repeats {
		_ = r.visit(dir, string(c.Path), LookUp) // the mount refuses it
	}
	if err == nil || errors.Is(err, syscall.ENOENT) {
		return nil
	}
	return fmt.Errorf("%s: %w", c.Path, err)
}

func (r *root) visit(root int, path string, action Action) error {
	name := ""
	if action == Unlink {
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
	switch action {
	case Touch:
		return system.TouchModTime(file)
	case Open:
		return system.Reopen(file)
	case Unlink:
		return unix.Unlinkat(file, name, 0)
	default:
		return nil
	}
}

func closePath(fd int) {
	_ = syscall.Close(fd) // it only names a file
}
