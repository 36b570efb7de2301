// Package space tells how large the machine's file systems are.
package space

import (
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Size describes a file system, in bytes.
type Size struct{ Total, Free int64 }

// Of asks the file system that contains a directory. The kernel never answers that from its cache. The error is
// fs.ErrNotExist unless dir is an absolute path on this machine.
func Of(dir string) (Size, error) {
	if !filepath.IsAbs(dir) {
		return Size{}, fs.ErrNotExist
	}
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Size{}, err
	}
	return Size{Total: int64(st.Blocks) * st.Bsize, Free: int64(st.Bavail) * st.Bsize}, nil
}
