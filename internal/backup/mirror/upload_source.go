package mirror

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"syscall"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/manifest"
)

// machine has the directories that are uploaded.
var machine disk.FS = disk.OS{}

// uploadSource is the directory of a stopped mirror. It is only read.
type uploadSource struct {
	dir       string
	clusterID string
	// identity stays the same when the mirror goes on, or its directory is moved.
	identity string
	// lock is nil if the directory can't be locked without changing it.
	lock io.Closer
	// files has each directory before its entries, and bytes the size of the distinct files.
	files []*localFile
	bytes int64
}

// localFile is a file or a directory, with its path from the root.
type localFile struct {
	disk.Info
	path string
	// first is an earlier hard link to the file, or nil.
	first *localFile
}

func openUploadSource(dir string) (*uploadSource, error) {
	s := &uploadSource{dir: dir}
	if err := s.identify(); err != nil {
		return nil, err
	}
	if err := s.claim(); err != nil {
		return nil, err
	}
	if err := s.list(); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *uploadSource) identify() error {
	file, err := layout.ReadFile(machine, filepath.Join(s.dir, layout.MirrorFile))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("%s is not a mirror, because it has no %s: give a directory that klogfs mirror has written, or kafka://HOST:PORT", s.dir, layout.MirrorFile)
	}
	if err != nil {
		return err
	}
	choices, err := layout.ParseMirror(file)
	if err != nil {
		return fmt.Errorf("open mirror %s: %w", s.dir, err)
	}
	properties, err := layout.ReadFile(machine, filepath.Join(s.dir, layout.MetaPropertiesFile)) // it has the directory's ID
	if err != nil {
		return fmt.Errorf("open mirror %s: %w", s.dir, err)
	}
	s.clusterID = choices.ClusterID
	s.identity = fmt.Sprintf("%x", sha256.Sum256(properties))
	return nil
}

// claim returns an error if the mirror runs. Without a lock, checkUnchanged notices one that starts later.
func (s *uploadSource) claim() error {
	path := filepath.Join(s.dir, logdir.LockFile)
	if _, err := machine.Stat(path); err != nil {
		return layout.IgnoreMissing(err)
	}
	locked, err := machine.Locked(path)
	if err == nil && !locked {
		s.lock, err = machine.Lock(path)
	}
	switch {
	case locked || errors.Is(err, disk.ErrLocked):
		return fmt.Errorf("%s is in use: stop the mirror that writes to it, and upload it then", s.dir)
	case errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS):
		s.lock = nil
		return nil
	}
	return err
}

func (s *uploadSource) close() {
	if s.lock != nil {
		_ = s.lock.Close() // nothing was written
	}
}

// list sets files and bytes.
func (s *uploadSource) list() error {
	if err := s.walk(""); err != nil {
		return err
	}
	seen := map[disk.Info]*localFile{}
	for _, f := range s.files {
		if f.Kind == disk.KindDir {
			continue
		}
		key := f.Info // files on different file systems can have the same inode
		key.Name = ""
		f.first = seen[key]
		if f.first == nil {
			seen[key] = f
			s.bytes += f.Size
		}
	}
	return nil
}

func (s *uploadSource) walk(dir string) error {
	infos, err := machine.List(filepath.Join(s.dir, dir))
	if err != nil {
		return err
	}
	for _, info := range infos {
		path := filepath.Join(dir, info.Name)
		if info.Name == logdir.LockFile || path == "lost+found" || path == uploadFile || manifest.Is(info.Name) {
			continue
		}
		if info.Kind == disk.KindOther {
			return fmt.Errorf("%s is neither a file nor a directory, so it can't be uploaded: replace or remove it", filepath.Join(s.dir, path))
		}
		s.files = append(s.files, &localFile{Info: info, path: path})
		if info.Kind != disk.KindDir {
			continue
		}
		if err := s.walk(path); err != nil {
			return err
		}
	}
	return nil
}

// hash returns a text that changes with any file.
func (s *uploadSource) hash() string {
	h := sha256.New()
	for _, f := range s.files {
		if f.Kind == disk.KindFile {
			fmt.Fprintf(h, "%q %d %d\n", f.path, f.Size, f.ModTime.UnixNano())
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

func (s *uploadSource) checkUnchanged() error {
	now := &uploadSource{dir: s.dir}
	if err := now.list(); err != nil {
		return err
	}
	if now.hash() != s.hash() {
		return s.changedError()
	}
	return nil
}

func (s *uploadSource) changedError() error {
	return fmt.Errorf("%s has changed during the upload: stop what writes to it, then the same command continues", s.dir)
}
