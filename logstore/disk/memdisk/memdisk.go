// Package memdisk is a file system in memory that can crash.
//
// For each file and directory it has two states: the current one, and the durable one. Sync
// makes the content of a file durable, SyncDir the names in a directory. Neither does the
// work of the other.
//
// Kill simulates the end of a process, which loses nothing. Crash simulates a power
// failure, which loses a random part of what was not synced. Fail makes calls return
// errors.
package memdisk

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
	"klogfs/logstore/disk"
)

// Op is a call that changes the disk.
type Op struct {
	// Name is the name of the method: Create, Mkdir, Rename, Link, Remove, SyncDir, Lock,
	// WriteAt, Truncate or Sync.
	Name string
	// Path is the path of the file. For Rename and Link it is the old path.
	Path string
	// Number is the number of the call, starting at 1.
	Number int
}

// Disk is a file system in memory. It is safe for concurrent use.
type Disk struct {
	expendable //nolint:unused // package system looks for its method

	mu     sync.Mutex
	root   *node
	ops    int
	inodes uint64
	clock  int64
	locks  map[*node]bool
	fail   func(Op) error
}

// expendable lets every system write a store on a Disk.
type expendable = system.Expendable //nolint:unused // as above

var _ disk.FS = (*Disk)(nil)

// New returns an empty file system.
func New() *Disk {
	d := &Disk{locks: map[*node]bool{}}
	d.root = d.newNode(true)
	return d
}

// node is a file or a directory.
type node struct {
	inode    uint64
	modified time.Time
	// For a file: the current content, the durable content, and the changes since then.
	data, durable []byte
	pending       []change
	// For a directory: the same for its names.
	dir                 bool
	names, durableNames map[string]*node
	pendingNames        []nameChange
}

// change is a write, or a truncation if data is nil.
type change struct {
	at   int64
	data []byte
}

// nameChange gives a node a name, or removes the name if node is nil. A rename also removes
// the name old.
type nameChange struct {
	name string
	node *node
	old  string
}

func (d *Disk) newNode(dir bool) *node {
	d.inodes++
	n := &node{inode: d.inodes, dir: dir, modified: d.now()}
	if dir {
		n.names, n.durableNames = map[string]*node{}, map[string]*node{}
	}
	return n
}

// now returns the time of a clock that advances by a second at each change.
func (d *Disk) now() time.Time {
	d.clock++
	return time.Unix(d.clock, 0)
}

// Fail makes the disk call f before each change. If f returns an error, the call fails with
// it.
func (d *Disk) Fail(f func(Op) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fail = f
}

// Ops returns the number of calls that changed the disk.
func (d *Disk) Ops() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ops
}

// beforeOp counts a call and returns the error for it. The caller must hold mu.
func (d *Disk) beforeOp(name, file string) error {
	d.ops++
	if d.fail == nil {
		return nil
	}
	if err := d.fail(Op{name, file, d.ops}); err != nil {
		return &fs.PathError{Op: name, Path: file, Err: err}
	}
	return nil
}

// find returns the node of a path, its parent directory and its name there.
func (d *Disk) find(name string) (n, parent *node, base string) {
	n = d.root
	for _, part := range split(name) {
		if n == nil || !n.dir {
			return nil, nil, part
		}
		parent, base = n, part
		n = n.names[part]
	}
	return n, parent, base
}

func split(name string) []string {
	var parts []string
	for name = path.Clean("/" + name); name != "/"; name = path.Dir(name) {
		parts = append(parts, path.Base(name))
	}
	slices.Reverse(parts)
	return parts
}

func notExist(op, name string) error { return &fs.PathError{Op: op, Path: name, Err: unix.ENOENT} }

// link adds a name for a node. The caller must hold mu.
func (d *Disk) link(parent *node, name string, n *node) {
	parent.names[name] = n
	parent.pendingNames = append(parent.pendingNames, nameChange{name: name, node: n})
	parent.modified = d.now()
}

// unlink removes a name. The caller must hold mu.
func (d *Disk) unlink(parent *node, name string) {
	delete(parent.names, name)
	parent.pendingNames = append(parent.pendingNames, nameChange{name: name})
	parent.modified = d.now()
}

// Open opens a file read-only.
func (d *Disk) Open(name string) (disk.File, error) { return d.open(name, false) }

// Edit opens an existing file for reading and writing.
func (d *Disk) Edit(name string) (disk.File, error) { return d.open(name, true) }

func (d *Disk) open(name string, write bool) (disk.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n, _, _ := d.find(name)
	switch {
	case n == nil:
		return nil, notExist("open", name)
	case n.dir && write:
		return nil, &fs.PathError{Op: "open", Path: name, Err: unix.EISDIR}
	}
	return &file{d: d, n: n, name: name, write: write}, nil
}

// Create opens a file and creates it if it is missing.
func (d *Disk) Create(name string) (disk.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.beforeOp("Create", name); err != nil {
		return nil, err
	}
	n, parent, base := d.find(name)
	if n == nil && parent == nil {
		return nil, notExist("open", name)
	}
	if n == nil {
		n = d.newNode(false)
		d.link(parent, base, n)
	}
	return &file{d: d, n: n, name: name, write: true}, nil
}

// Restrict does nothing, because there are no users.
func (d *Disk) Restrict(string) error { return nil }

// Mkdir creates a directory and its missing parents.
func (d *Disk) Mkdir(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.beforeOp("Mkdir", name); err != nil {
		return err
	}
	at := d.root
	for _, part := range split(name) {
		next := at.names[part]
		if next == nil {
			next = d.newNode(true)
			d.link(at, part, next)
		}
		if at = next; !at.dir {
			return &fs.PathError{Op: "mkdir", Path: name, Err: unix.ENOTDIR}
		}
	}
	return nil
}

// Rename renames a file or directory, and atomically replaces newName. A move to another directory is durable at
// once, with the earlier changes of both directories: a journal never keeps only a half of it.
func (d *Disk) Rename(oldName, newName string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.beforeOp("Rename", oldName); err != nil {
		return err
	}
	n, from, oldBase := d.find(oldName)
	_, to, newBase := d.find(newName)
	if n == nil || to == nil {
		return notExist("rename", oldName)
	}
	delete(from.names, oldBase)
	to.names[newBase] = n
	to.modified = d.now()
	if from == to {
		to.pendingNames = append(to.pendingNames, nameChange{name: newBase, node: n, old: oldBase})
		return nil
	}
	for _, dir := range []*node{from, to} {
		dir.durableNames, dir.pendingNames, dir.modified = maps.Clone(dir.names), nil, to.modified
	}
	return nil
}

// Link gives a file a second name.
func (d *Disk) Link(oldName, newName string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.beforeOp("Link", oldName); err != nil {
		return err
	}
	n, _, _ := d.find(oldName)
	existing, parent, base := d.find(newName)
	switch {
	case n == nil || parent == nil:
		return notExist("link", oldName)
	case existing != nil:
		return &fs.PathError{Op: "link", Path: newName, Err: unix.EEXIST}
	}
	d.link(parent, base, n)
	return nil
}

// Remove removes a file or an empty directory.
func (d *Disk) Remove(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.beforeOp("Remove", name); err != nil {
		return err
	}
	n, parent, base := d.find(name)
	switch {
	case n == nil:
		return notExist("remove", name)
	case n.dir && len(n.names) > 0:
		return &fs.PathError{Op: "remove", Path: name, Err: unix.ENOTEMPTY}
	}
	d.unlink(parent, base)
	return nil
}

// List returns the entries of a directory, sorted by name.
func (d *Disk) List(name string) ([]disk.Info, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n, _, _ := d.find(name)
	if n == nil {
		return nil, notExist("open", name)
	}
	if !n.dir {
		return nil, &fs.PathError{Op: "readdir", Path: name, Err: unix.ENOTDIR}
	}
	infos := make([]disk.Info, 0, len(n.names))
	for base, child := range n.names {
		infos = append(infos, child.info(base))
	}
	slices.SortFunc(infos, func(a, b disk.Info) int { return cmp.Compare(a.Name, b.Name) })
	return infos, nil
}

// ListDirs returns the entries of a directory that are not regular files, sorted by name.
func (d *Disk) ListDirs(name string) ([]disk.Info, error) {
	infos, err := d.List(name)
	infos = slices.DeleteFunc(infos, func(info disk.Info) bool { return info.Kind == disk.KindFile })
	for i, info := range infos {
		infos[i] = disk.Info{Name: info.Name, Kind: info.Kind, Inode: info.Inode}
	}
	return infos, err
}

// Stat returns information about a file.
func (d *Disk) Stat(name string) (disk.Info, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n, _, base := d.find(name)
	if n == nil {
		return disk.Info{}, notExist("stat", name)
	}
	return n.info(base), nil
}

func (n *node) info(name string) disk.Info {
	kind := disk.KindFile
	if n.dir {
		kind = disk.KindDir
	}
	return disk.Info{Name: name, Size: int64(len(n.data)), ModTime: n.modified, Kind: kind, Inode: n.inode}
}

// SyncDir makes changes to the names in a directory durable.
func (d *Disk) SyncDir(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.beforeOp("SyncDir", name); err != nil {
		return err
	}
	n, _, _ := d.find(name)
	if n == nil || !n.dir {
		return notExist("sync", name)
	}
	for _, c := range n.pendingNames {
		n.apply(c)
	}
	n.pendingNames = nil
	return nil
}

// apply applies a change to the durable names.
func (n *node) apply(c nameChange) {
	if c.old != "" {
		delete(n.durableNames, c.old)
	}
	if c.node == nil {
		delete(n.durableNames, c.name)
	} else {
		n.durableNames[c.name] = c.node
	}
}

// Lock locks a file and creates it if it is missing.
func (d *Disk) Lock(name string) (io.Closer, error) {
	f, err := d.Create(name)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	n := f.(*file).n
	if d.locks[n] {
		return nil, disk.ErrLocked
	}
	d.locks[n] = true
	return lock{d, n}, nil
}

// Locked reports whether a file is locked.
func (d *Disk) Locked(name string) (bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n, _, _ := d.find(name)
	return d.locks[n], nil
}

// Free returns math.MaxInt64.
func (d *Disk) Free(string) int64 { return math.MaxInt64 }

type lock struct {
	d *Disk
	n *node
}

// Close unlocks the file.
func (l lock) Close() error {
	l.d.mu.Lock()
	defer l.d.mu.Unlock()
	if !l.d.locks[l.n] {
		return errors.New("lock was already closed")
	}
	delete(l.d.locks, l.n)
	return nil
}
