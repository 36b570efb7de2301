package main

import (
	"context"
	"strconv"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// dirs is a directory of empty directories with the names 0, 1 and so on. Like the topics of klogfs, they
// are looked up when they are needed.
type dirs struct {
	gofs.Inode
	count   int
	started time.Time
}

var (
	_ gofs.NodeLookuper  = (*dirs)(nil)
	_ gofs.NodeReaddirer = (*dirs)(nil)
)

func idOfDir(i int) gofs.StableAttr {
	const first = 1 << 63 // files have the numbers below
	return gofs.StableAttr{Mode: syscall.S_IFDIR, Ino: first + uint64(i)}
}

// Lookup returns one of the directories.
func (d *dirs) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	i, err := strconv.Atoi(name)
	if err != nil || i < 0 || i >= d.count {
		return nil, syscall.ENOENT
	}
	out.Mode, out.Nlink = syscall.S_IFDIR|0o755, 2
	out.SetTimes(&d.started, &d.started, &d.started)
	out.SetEntryTimeout(nameTimeout)
	out.SetAttrTimeout(nameTimeout)
	return d.NewInode(ctx, &dirs{started: d.started}, idOfDir(i)), 0
}

// Readdir lists the directories.
func (d *dirs) Readdir(context.Context) (gofs.DirStream, syscall.Errno) {
	entries := make([]fuse.DirEntry, d.count)
	for i := range entries {
		id := idOfDir(i)
		entries[i] = fuse.DirEntry{Name: strconv.Itoa(i), Mode: id.Mode, Ino: id.Ino}
	}
	return gofs.NewListDirStream(entries), 0
}
