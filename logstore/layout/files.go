package layout

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"klogfs/logstore/disk"
)

// ErrNotSmallFile is returned if something isn't a regular file, or is larger than MaxFileSize.
var ErrNotSmallFile = errors.New("not a regular file of the expected size")

// ErrNotRegular is returned for a FIFO, a directory or a link instead of a regular file.
var ErrNotRegular = errors.New("not a regular file")

// MaxFileSize is the maximum size, in bytes, of a file that is read at once.
const MaxFileSize = 64 << 20

// ReadFile returns the content of a file. It returns ErrNotSmallFile if the file is larger than
// MaxFileSize or isn't a regular file.
func ReadFile(d disk.FS, name string) ([]byte, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if info.Kind != disk.KindFile || info.Size > MaxFileSize {
		return nil, errors.Join(fmt.Errorf("%s of %d bytes is no small file: %w", name, info.Size, ErrNotSmallFile), f.Close())
	}
	b := make([]byte, info.Size)
	n, err := io.ReadFull(io.NewSectionReader(f, 0, info.Size), b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // it was truncated meanwhile
		err = nil
	}
	return b[:n], errors.Join(err, f.Close())
}

// ReadRegular is like ReadFile, but doesn't open anything other than a regular file: it returns
// ErrNotRegular for a link, for example.
func ReadRegular(d disk.FS, name string) ([]byte, error) {
	info, err := d.Stat(name)
	if err != nil {
		return nil, err
	}
	if info.Kind != disk.KindFile {
		return nil, ErrNotRegular
	}
	return ReadFile(d, name)
}

// SuffixTemp is the suffix of the temporary file that ReplaceFile renames to the final name.
const SuffixTemp = ".tmp"

// ReplaceFile replaces the content of a file atomically, even if power fails: it writes and syncs
// a temporary file, then renames it.
func ReplaceFile(d disk.FS, name string, content []byte) error {
	old, err := ReadFile(d, name)
	if err == nil && bytes.Equal(old, content) {
		// A process that wrote the same content may have been killed before it synced the name.
		return d.SyncDir(filepath.Dir(name))
	}
	tmp := name + SuffixTemp
	f, err := d.Create(tmp)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Truncate(int64(len(content)))
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, d.Remove(tmp))
	}
	if err := d.Rename(tmp, name); err != nil {
		return err
	}
	return d.SyncDir(filepath.Dir(name))
}

// RemoveAll removes a directory and everything in it.
func RemoveAll(d disk.FS, dir string) error {
	infos, err := d.List(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, info := range infos {
		name := filepath.Join(dir, info.Name)
		if info.Kind == disk.KindDir {
			errs = append(errs, RemoveAll(d, name))
		} else {
			errs = append(errs, d.Remove(name))
		}
	}
	return errors.Join(append(errs, d.Remove(dir))...)
}

// DeletedName returns a new random name for the directory of a partition that is being deleted
// (UnifiedLog.logDeleteDirName). The name of a long topic is shortened.
func DeletedName(name string) string {
	const maxLength = 255
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	suffix := "." + hex.EncodeToString(id[:]) + "-delete"
	return name[:min(len(name), maxLength-len(suffix))] + suffix
}

// IsDeletedName reports whether a name has the form that DeletedName and Kafka give to deleted
// directories.
func IsDeletedName(name string) bool {
	rest, ok := strings.CutSuffix(name, "-delete")
	const digits = 32
	if !ok || len(rest) < digits+1 || rest[len(rest)-digits-1] != '.' {
		return false
	}
	_, err := hex.DecodeString(rest[len(rest)-digits:])
	return err == nil
}

// IgnoreMissing returns err, or nil if err means that a file doesn't exist.
func IgnoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// WriteFile overwrites a file in place, and syncs it if durable is set. After a crash the file may
// have any content, so use this only for files that are validated when they are read.
func WriteFile(d disk.FS, name string, content []byte, durable bool) error {
	f, err := d.Create(name)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Truncate(int64(len(content)))
	}
	if err == nil && durable {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// WriteSynced writes to an existing file at a position, and syncs it.
func WriteSynced(d disk.FS, name string, b []byte, pos int64) error {
	f, err := d.Edit(name)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, pos)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Suffixes that are added to the names of a segment's files while segments are replaced, by the
// cleaner or a split.
const (
	// SuffixCleaned marks a new file that is incomplete.
	SuffixCleaned = ".cleaned"
	// SuffixSwap marks a complete new file that will replace old ones.
	SuffixSwap = ".swap"
	// SuffixDeleted marks an old file that will be deleted.
	SuffixDeleted = ".deleted"
)

// SyncIfExists syncs a file. It does nothing if the file doesn't exist.
func SyncIfExists(d disk.FS, name string) error {
	f, err := d.Edit(name)
	if err != nil {
		return IgnoreMissing(err)
	}
	return errors.Join(f.Sync(), f.Close())
}
