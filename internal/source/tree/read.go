package tree

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"klogfs/internal/base/timestamp"
	"klogfs/logstore/layout"
)

// OpenFile opens a file of a mount. It avoids os.Open, which asks the mount whether the file can be polled.
// If the mount hung at that moment, the next garbage collection would stop all goroutines.
func OpenFile(path string, flags int) (*os.File, error) {
	fd, err := syscall.Open(path, flags|syscall.O_CLOEXEC, 0o644)
	if errors.Is(err, syscall.EINTR) {
		return OpenFile(path, flags)
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}

// ReadFile returns the content of a file of a mount.
func ReadFile(path string) ([]byte, error) {
	f, err := OpenFile(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	return b, cmp.Or(err, f.Close())
}

// ReadJSON parses a file of a mount.
func ReadJSON(path string, v any) error {
	b, err := ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("parse %s: %w", path, err)
	}
	return nil
}

// ReadNumber returns the number in a file of a mount.
func ReadNumber(path string) (int64, error) {
	text, err := ReadFile(path)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
}

// OffsetForTime is like that of a log, for the directory of a partition in a mount.
func OffsetForTime(dir string, ms int64) (int64, error) {
	target, err := os.Readlink(filepath.Join(dir, "time", timestamp.Format(ms)))
	if errors.Is(err, os.ErrNotExist) {
		if _, err = os.Stat(filepath.Join(dir, "time")); err == nil { // else the partition is gone
			return 0, layout.ErrNoRecord
		}
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(filepath.Base(target), 10, 64)
}

// HasEnded reports whether an error means that the process of the mount has ended.
func HasEnded(err error) bool {
	return errors.Is(err, syscall.ENOTCONN) || errors.Is(err, syscall.ECONNABORTED)
}
