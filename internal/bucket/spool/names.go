package spool

import (
	"cmp"
	"io"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"klogfs/internal/base/location"
	"klogfs/logstore/disk"
)

// machine has the files that aren't in the bucket.
var machine disk.OS

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: location.Show(name), Err: err}
}

// relative returns the path from the root to a name in the bucket. ok is false if the name is outside the backup.
func (s *Spool) relative(name string) (rest string, ok bool) {
	clean, _ := location.Abs(name) // fails only for a local path
	rest, ok = strings.CutPrefix(clean, s.path)
	return rest, ok && (rest == "" || rest[0] == '/')
}

// lookup returns the node with a name. The caller must hold mu, as for parentOf.
func (s *Spool) lookup(op, name string) (*node, error) {
	rest, ok := s.relative(name)
	if n := s.root.find(rest); ok && n != nil {
		return n, nil
	}
	return nil, pathError(op, name, syscall.ENOENT)
}

// parentOf returns the directory of a name, and the last element.
func (s *Spool) parentOf(op, name string) (dir *node, base string, err error) {
	rest, ok := s.relative(name)
	parent, base := path.Split(rest)
	dir = s.root.find(parent)
	switch {
	case !ok || dir == nil:
		return nil, "", pathError(op, name, syscall.ENOENT)
	case base == "":
		return nil, "", pathError(op, name, syscall.EISDIR)
	case !dir.isDir():
		return nil, "", pathError(op, name, syscall.ENOTDIR)
	}
	return dir, base, nil
}

// link adds a name to a directory, and unlink removes one. The caller must hold mu.
func (s *Spool) link(dir *node, name string, n *node) {
	dir.add(name, n)
	dir.modified = time.Now()
	s.touchName(dir, name)
}

func (s *Spool) unlink(dir *node, name string) {
	dir.remove(name)
	dir.modified = time.Now()
	s.touchName(dir, name)
}

func (s *Spool) newNode() *node {
	s.next.NextInode++
	return &node{inode: s.next.NextInode - 1, modified: time.Now()}
}

// Open implements disk.FS.
func (s *Spool) Open(name string) (disk.File, error) {
	if !s.InBucket(name) {
		return machine.Open(name)
	}
	return s.openExisting(name, false)
}

// Edit implements disk.FS.
func (s *Spool) Edit(name string) (disk.File, error) {
	if !s.InBucket(name) {
		return machine.Edit(name)
	}
	return s.openExisting(name, true)
}

func (s *Spool) openExisting(name string, writable bool) (disk.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := s.lookup("open", name)
	if err != nil {
		return nil, err
	}
	return s.newFile(name, n, writable)
}

// Create implements disk.FS.
func (s *Spool) Create(name string) (disk.File, error) {
	if !s.InBucket(name) {
		return machine.Create(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	dir, base, err := s.parentOf("create", name)
	if err != nil {
		return nil, err
	}
	n := dir.children[base]
	if n == nil {
		n = s.newNode()
		n.inline = s.inlineLimit(dir, base)
		s.link(dir, base, n)
	}
	return s.newFile(name, n, true)
}

// Mkdir implements disk.FS.
func (s *Spool) Mkdir(name string) error {
	if !s.InBucket(name) {
		return machine.Mkdir(name)
	}
	rest, ok := s.relative(name)
	if !ok {
		return pathError("mkdir", name, syscall.EROFS)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	dir := s.root
	for base := range strings.FieldsFuncSeq(rest, func(r rune) bool { return r == '/' }) {
		if dir.children[base] == nil {
			n := s.newNode()
			n.children = map[string]*node{}
			s.link(dir, base, n)
		}
		dir = dir.children[base]
		if !dir.isDir() {
			return pathError("mkdir", name, syscall.ENOTDIR)
		}
	}
	return nil
}

// Rename implements disk.FS. Like os.Rename, it doesn't replace a directory.
func (s *Spool) Rename(oldName, newName string) error {
	if !s.InBucket(oldName) && !s.InBucket(newName) {
		return machine.Rename(oldName, newName)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, missing := s.lookup("rename", oldName)
	from, oldBase, fromErr := s.parentOf("rename", oldName)
	to, newBase, toErr := s.parentOf("rename", newName)
	if err := cmp.Or(missing, fromErr, toErr); err != nil {
		return err
	}
	switch replaced := to.children[newBase]; {
	case replaced == n:
		return nil
	case n.isDir() && strings.HasPrefix(to.path()+"/", n.path()+"/"):
		return pathError("rename", newName, syscall.EINVAL)
	case replaced != nil && (replaced.isDir() || n.isDir()):
		return pathError("rename", newName, syscall.EEXIST)
	case replaced != nil:
		s.unlink(to, newBase)
	}
	s.unlink(from, oldBase)
	s.link(to, newBase, n)
	return nil
}

// Link implements disk.FS.
func (s *Spool) Link(oldName, newName string) error {
	if !s.InBucket(oldName) && !s.InBucket(newName) {
		return machine.Link(oldName, newName)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, missing := s.lookup("link", oldName)
	dir, base, err := s.parentOf("link", newName)
	switch err := cmp.Or(missing, err); {
	case err != nil:
		return err
	case n.isDir():
		return pathError("link", oldName, syscall.EPERM)
	case dir.children[base] != nil:
		return pathError("link", newName, syscall.EEXIST)
	}
	s.link(dir, base, n)
	return nil
}

// Remove implements disk.FS.
func (s *Spool) Remove(name string) error {
	if !s.InBucket(name) {
		return machine.Remove(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, missing := s.lookup("remove", name)
	dir, base, err := s.parentOf("remove", name)
	if err := cmp.Or(missing, err); err != nil {
		return err
	}
	if len(n.children) > 0 {
		return pathError("remove", name, syscall.ENOTEMPTY)
	}
	s.unlink(dir, base)
	return nil
}

// List implements disk.FS.
func (s *Spool) List(name string) ([]disk.Info, error) {
	if !s.InBucket(name) {
		return machine.List(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	dir, err := s.lookup("list", name)
	if err != nil {
		return nil, err
	}
	if !dir.isDir() {
		return nil, pathError("list", name, syscall.ENOTDIR)
	}
	infos := make([]disk.Info, 0, len(dir.children))
	for base, n := range dir.children {
		infos = append(infos, n.info(base))
	}
	slices.SortFunc(infos, func(a, b disk.Info) int { return strings.Compare(a.Name, b.Name) })
	return infos, nil
}

// ListDirs implements disk.FS.
func (s *Spool) ListDirs(name string) ([]disk.Info, error) {
	if !s.InBucket(name) {
		return machine.ListDirs(name)
	}
	infos, err := s.List(name)
	var dirs []disk.Info
	for _, info := range infos {
		if info.Kind == disk.KindDir {
			dirs = append(dirs, disk.Info{Name: info.Name, Kind: info.Kind, Inode: info.Inode})
		}
	}
	return dirs, err
}

// Stat implements disk.FS.
func (s *Spool) Stat(name string) (disk.Info, error) {
	if !s.InBucket(name) {
		return machine.Stat(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := s.lookup("stat", name)
	if err != nil {
		return disk.Info{}, err
	}
	return n.info(path.Base(name)), nil
}

// SetModTime sets the modification time of a file in the bucket.
func (s *Spool) SetModTime(name string, modified time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := s.lookup("set the time of", name)
	if err == nil {
		n.modified = modified
		s.touch(n)
	}
	return err
}

// Restrict implements disk.FS. In the bucket, its policy decides.
func (s *Spool) Restrict(name string) error {
	if !s.InBucket(name) {
		return machine.Restrict(name)
	}
	return nil
}

// SyncDir implements disk.FS. In the bucket, only Commit makes anything durable.
func (s *Spool) SyncDir(name string) error {
	if !s.InBucket(name) {
		return machine.SyncDir(name)
	}
	return nil
}

// Lock implements disk.FS. In the bucket it only creates the file, because Commit finds other writers.
func (s *Spool) Lock(name string) (io.Closer, error) {
	if !s.InBucket(name) {
		return machine.Lock(name)
	}
	return s.Create(name)
}

// Locked implements disk.FS.
func (s *Spool) Locked(name string) (bool, error) {
	if !s.InBucket(name) {
		return machine.Locked(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, _ := s.lookup("lock", name) // a missing file isn't locked
	return n != nil && n.handles > 0, nil
}

// Free implements disk.FS. Writes to the bucket wait for room instead of failing.
func (s *Spool) Free(name string) int64 {
	if !s.InBucket(name) {
		return machine.Free(name)
	}
	return math.MaxInt64
}
