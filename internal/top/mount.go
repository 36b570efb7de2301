package top

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"klogfs/internal/source/activity"
	"klogfs/logstore/layout"
)

// Mount is the Source for a mount point. It keeps no file open, so the store can be unmounted and mounted again.
type Mount string

// Sample implements Source.
func (m Mount) Sample(context.Context) (*activity.Sample, error) {
	var s activity.Sample
	switch err := readJSON(filepath.Join(string(m), activity.SampleFile), &s); {
	case errors.Is(err, syscall.ENOENT):
		return nil, fmt.Errorf("no store is mounted on %s", m)
	case errors.Is(err, syscall.ENOTCONN), errors.Is(err, syscall.ECONNABORTED):
		return nil, fmt.Errorf("the process of the mount on %s has ended", m)
	case err != nil:
		return nil, err
	}
	return &s, nil
}

// Newest implements Source.
func (m Mount) Newest(_ context.Context, tp layout.TopicPartition) (records []activity.Record, err error) {
	err = readJSON(filepath.Join(string(m), tp.String(), activity.NewestFile), &records)
	return records, err
}

// readJSON decodes a file of a mount. It avoids os.Open, which asks the mount whether the file can be polled. If the
// mount hung at that moment, the next garbage collection would stop all goroutines.
func readJSON(path string, v any) error {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if errors.Is(err, syscall.EINTR) {
		return readJSON(path, v)
	}
	if err != nil {
		return &os.PathError{Op: "open", Path: path, Err: err}
	}
	f := os.NewFile(uintptr(fd), path)
	if err := errors.Join(json.NewDecoder(f).Decode(v), f.Close()); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}
