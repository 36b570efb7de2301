// Command barefs is the baseline for measuring look-ups of records and lists of topics. It serves a file
// system with a generated file d/o/<n> of 98 bytes for each n, and with a directory dirs that has as many
// directories as -dirs says. It uses the same library and mount options as klogfs, so requests take only the
// time of the kernel and the library.
//
//	barefs [-dirs N] MOUNTPOINT
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	// size is the size of a record in the benchmark data.
	size = 98
	// nameTimeout and recordTimeout are the same as in klogfs.
	nameTimeout   = time.Second
	recordTimeout = time.Hour
)

func main() {
	count := flag.Int("dirs", 1000, "number of directories in dirs")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: barefs [-dirs N] MOUNTPOINT")
		os.Exit(2)
	}
	if err := run(flag.Arg(0), *count); err != nil {
		fmt.Fprintln(os.Stderr, "barefs:", err)
		os.Exit(1)
	}
}

// run serves the file system until it is unmounted or a signal arrives.
func run(point string, count int) error {
	root := &dir{dirs: &dirs{count: count, started: time.Now()}}
	server, err := fuse.NewServer(gofs.NewNodeFS(root, &gofs.Options{NullPermissions: true}), point, &fuse.MountOptions{
		FsName: "barefs", Name: "barefs", DirectMount: true, MaxWrite: 1 << 20, MaxBackground: 64,
		// Records have extended attributes in klogfs, so the kernel asks for those of all files.
		DisableReadDirPlus: true, IgnoreSecurityLabels: true,
		ExtraCapabilities: fuse.CAP_DIRECT_IO_ALLOW_MMAP,
	})
	if err != nil {
		return fmt.Errorf("mount on %s: %w", point, err)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		for range signals {
			if err := server.Unmount(); err != nil {
				fmt.Fprintln(os.Stderr, "barefs:", err)
			}
		}
	}()
	go server.Serve()
	if err := server.WaitMount(); err != nil {
		return fmt.Errorf("mount on %s: %w", point, err)
	}
	fmt.Fprintf(os.Stderr, "barefs: mounted on %s\n", point)
	server.Wait()
	return nil
}

// dir is the root, d or o. A file is as many levels deep as a record in klogfs.
type dir struct {
	gofs.Inode
	depth int
	dirs  *dirs // nil except in the root
}

var (
	_ gofs.NodeLookuper = (*dir)(nil)
	_ gofs.NodeOpener   = (*file)(nil)
	_ gofs.FileReader   = (*handle)(nil)
)

// Lookup returns a subdirectory, or the file of any number.
func (d *dir) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if d.dirs != nil && name == "dirs" {
		out.Mode = syscall.S_IFDIR | 0o755
		return d.NewInode(ctx, d.dirs, gofs.StableAttr{Mode: syscall.S_IFDIR, Ino: 4}), 0
	}
	if d.depth < 2 {
		if name != [...]string{"d", "o"}[d.depth] {
			return nil, syscall.ENOENT
		}
		out.Mode = syscall.S_IFDIR | 0o755
		out.SetEntryTimeout(nameTimeout)
		out.SetAttrTimeout(nameTimeout)
		child := &dir{depth: d.depth + 1}
		return d.NewInode(ctx, child, gofs.StableAttr{Mode: syscall.S_IFDIR, Ino: uint64(child.depth) + 1}), 0
	}
	n, err := strconv.ParseUint(name, 10, 62)
	if err != nil {
		return nil, syscall.ENOENT
	}
	out.Mode, out.Size = syscall.S_IFREG|0o444, size
	out.SetAttrTimeout(recordTimeout)
	return d.NewInode(ctx, &file{n: n}, gofs.StableAttr{Mode: syscall.S_IFREG, Ino: n + 16}), 0
}

// file is one of the numbered files.
type file struct {
	gofs.Inode
	n uint64
}

// Getattr returns the attributes of the file.
func (f *file) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = syscall.S_IFREG|0o444, size
	out.SetTimeout(recordTimeout)
	return 0
}

// Open generates the content.
func (f *file) Open(context.Context, uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	b := make([]byte, size)
	for i := copy(b, strconv.FormatUint(f.n, 10)); i < size; i++ {
		b[i] = '.'
	}
	return &handle{b}, 0, 0
}

// handle is an open file.
type handle struct{ b []byte }

// Read reads from the content.
func (h *handle) Read(_ context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	off = min(off, size)
	return fuse.ReadResultData(h.b[off:min(off+int64(len(dest)), size)]), 0
}
