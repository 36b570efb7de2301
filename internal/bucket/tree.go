package bucket

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"syscall"

	"klogfs/internal/bucket/format"
	"klogfs/logstore/disk"
)

// rootInode is above the inode numbers that a state can have.
const rootInode = 1 << 63

// A tree is a state, and what readers have wanted of it.
type tree struct {
	*format.State
	marks []shardMarks
}

// shardMarks tell whether a shard was asked for, and whether it was requested ahead.
type shardMarks struct{ isWanted, isRequested atomic.Bool }

func newTree(state *format.State) *tree {
	return &tree{State: state, marks: make([]shardMarks, len(state.Shards))}
}

// findDir returns a directory at the root, and the index of its shard.
func (t *tree) findDir(name string) (dir format.Dir, shard int, found bool) {
	shard = sort.Search(len(t.Shards), func(i int) bool { return t.Shards[i].Dirs[0].Name > name }) - 1
	if shard < 0 {
		return dir, 0, false
	}
	dirs := t.Shards[shard].Dirs
	i, found := slices.BinarySearchFunc(dirs, name, func(d format.Dir, name string) int { return cmp.Compare(d.Name, name) })
	if !found {
		return dir, 0, false
	}
	return dirs[i], shard, true
}

// topOf returns the first name of a path.
func topOf(path string) string {
	top, _, _ := strings.Cut(path, "/")
	return top
}

// find returns the file or directory with a path. Those at the root need no request.
func (d *Disk) find(t *tree, path string) (*format.File, error) {
	if path == "" {
		return &format.File{Dir: true, Inode: rootInode}, nil
	}
	if f := t.Files[path]; f != nil {
		return f, nil
	}
	dir, index, found := t.findDir(topOf(path))
	switch {
	case !found:
		return nil, syscall.ENOENT
	case dir.Name == path:
		return &format.File{Dir: true, Inode: dir.Inode}, nil
	}
	s, err := d.shard(t, index)
	if err != nil {
		return nil, err
	}
	if f := s.files[path]; f != nil {
		return f, nil
	}
	return nil, syscall.ENOENT
}

// describe returns the information about a file or directory. The time of a directory is when a name in it may have changed.
func (t *tree) describe(path string, f *format.File) disk.Info {
	name := path[strings.LastIndexByte(path, '/')+1:]
	if !f.Dir {
		return describeFile(name, f)
	}
	info := disk.Info{Name: name, Kind: disk.KindDir, Inode: f.Inode, ModTime: t.Time}
	if _, index, found := t.findDir(topOf(path)); found {
		info.ModTime = t.Shards[index].Changed
	}
	return info
}

func describeFile(name string, f *format.File) disk.Info {
	return disk.Info{Name: name, Kind: disk.KindFile, Inode: f.Inode, Size: f.Size(), ModTime: f.Modified}
}

// list returns the entries of a directory, sorted by name.
func (d *Disk) list(t *tree, path string) ([]disk.Info, error) {
	f, err := d.find(t, path)
	switch {
	case err != nil:
		return nil, err
	case !f.Dir:
		return nil, syscall.ENOTDIR
	case path == "":
		return t.listRoot(), nil
	}
	_, index, _ := t.findDir(topOf(path))
	s, err := d.shard(t, index)
	if err != nil {
		return nil, err
	}
	var infos []disk.Info
	for _, below := range s.below(path) {
		if !strings.Contains(below[len(path)+1:], "/") {
			infos = append(infos, t.describe(below, s.files[below]))
		}
	}
	return infos, nil
}

func (t *tree) listRoot() (infos []disk.Info) {
	for _, s := range t.Shards {
		for _, dir := range s.Dirs {
			infos = append(infos, disk.Info{Name: dir.Name, Kind: disk.KindDir, Inode: dir.Inode, ModTime: s.Changed})
		}
	}
	for name, f := range t.Files {
		infos = append(infos, describeFile(name, f))
	}
	slices.SortFunc(infos, func(a, b disk.Info) int { return cmp.Compare(a.Name, b.Name) })
	return infos
}
