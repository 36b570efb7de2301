// Package directory reads a copy of a bucket's objects from a directory, as rclone or aws s3 sync write it.
package directory

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/bucket/objects"
)

// Store is a read-only objects.Store without versions. Its value is the path of the directory.
type Store string

var _ objects.Store = Store("")

// Name implements objects.Store.
func (s Store) Name() string { return string(s) }

// Read implements objects.Store.
func (s Store) Read(ctx context.Context, key, _ string, position, n int64) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	name := filepath.Join(string(s), key)
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, s.missing(name)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	size := max(0, info.Size()-position)
	if n != objects.Whole {
		size = min(size, n)
	}
	content := make([]byte, size)
	got, err := f.ReadAt(content, position)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return content[:got], nil
}

// missing returns the error for a file that doesn't exist. If the disk was unmounted, that is no damage.
func (s Store) missing(name string) error {
	if !location.IsCopy(string(s)) {
		return fmt.Errorf("read %s: the whole copy is gone: mount its disk again", name)
	}
	return fmt.Errorf("read %s: %w", name, objects.ErrNotFound)
}

// List implements objects.Store. It lists only one folder, which is all that readers need.
func (s Store) List(_ context.Context, prefix string, _ int) iter.Seq2[objects.Info, error] {
	return s.list(prefix, "")
}

// Versions implements objects.Store.
func (s Store) Versions(_ context.Context, prefix string) iter.Seq2[objects.Info, error] {
	return s.list(prefix, "")
}

// KeyAfter implements objects.Store.
func (s Store) KeyAfter(_ context.Context, prefix, after string) (string, error) {
	for info, err := range s.list(prefix, after) {
		return info.Key, err
	}
	return "", nil
}

func (s Store) list(prefix, after string) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		folder, _ := path.Split(prefix)
		entries, err := os.ReadDir(filepath.Join(string(s), folder))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			yield(objects.Info{}, err)
			return
		}
		for _, entry := range entries {
			key := folder + entry.Name()
			if !strings.HasPrefix(key, prefix) || key <= after {
				continue
			}
			info, err := os.Stat(filepath.Join(string(s), key))
			switch {
			case errors.Is(err, fs.ErrNotExist): // it was just deleted
			case err != nil:
				yield(objects.Info{}, err)
				return
			case info.Mode().IsRegular():
				if !yield(objects.Info{Key: key, Size: info.Size(), Stored: info.ModTime()}, nil) {
					return
				}
			}
		}
	}
}

// Now implements objects.Store.
func (Store) Now() time.Time { return time.Now() }

// Locks implements objects.Store.
func (Store) Locks(context.Context) (bool, error) { return false, nil }

// Create fails.
func (Store) Create(context.Context, string, []byte, time.Time) error { return syscall.EROFS }

// Delete fails.
func (Store) Delete(context.Context, []string) error { return syscall.EROFS }

// Lock fails.
func (Store) Lock(context.Context, string, string, time.Time) error { return syscall.EROFS }
