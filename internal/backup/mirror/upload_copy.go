package mirror

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// sumSuffix ends the name of a file with the SHA-256 of the bytes that an unfinished upload has of another. So the next run
// can tell without a download that a segment has only grown. Smaller files than leastSummed are just sent again.
const (
	sumSuffix   = ".upload-sum"
	leastSummed = 32 << 10
)

// copyAll makes the files in the bucket those of the directory.
func (u *Upload) copyAll() error {
	kinds := map[string]disk.Kind{uploadFile: disk.KindFile}
	for _, f := range u.source.files {
		kinds[f.path] = f.Kind
	}
	isNeeded := func(path string, kind disk.Kind) bool { return kinds[path] == kind }
	isWanted := func(path string, kind disk.Kind) bool {
		return isNeeded(path, kind) || isNeeded(strings.TrimSuffix(path, sumSuffix), kind)
	}
	if err := u.removeAllBut("", isWanted); err != nil {
		return err
	}
	const chunk = 1 << 20
	buffer := make([]byte, min(chunk, max(u.bucket.spool.Status().Limit/8, 1), int64(u.limit.Burst())))
	for _, f := range u.source.files {
		if err := u.copyEntry(f, buffer); err != nil {
			return fmt.Errorf("upload %s: %w", filepath.Join(u.source.dir, f.path), err)
		}
		if u.isCommitDue() {
			u.commitUnfinished()
		}
	}
	return u.removeAllBut("", isNeeded)
}

// removeAllBut removes what is below a directory in the bucket, unless it stays.
func (u *Upload) removeAllBut(dir string, stays func(path string, kind disk.Kind) bool) error {
	d := u.bucket.spool
	infos, err := d.List(u.target(dir))
	if err != nil {
		return err
	}
	for _, info := range infos {
		path := filepath.Join(dir, info.Name)
		if info.Kind == disk.KindDir {
			err = u.removeAllBut(path, stays)
		}
		if err == nil && !stays(path, info.Kind) {
			err = d.Remove(u.target(path))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (u *Upload) copyEntry(f *localFile, buffer []byte) error {
	d := u.bucket.spool
	to := u.target(f.path)
	if f.Kind == disk.KindDir {
		return d.Mkdir(to)
	}
	old, err := d.Stat(to)
	if err == nil && (f.first != nil || u.copies[old.Inode] != nil) { // changing it would change another file, too
		if err := d.Remove(to); err != nil {
			return err
		}
		err = fs.ErrNotExist
	}
	switch {
	case layout.IgnoreMissing(err) != nil:
		return err
	case f.first != nil:
		return d.Link(u.target(f.first.path), to)
	case err == nil && old.Size == f.Size && old.ModTime.Equal(f.ModTime):
		u.kept.Add(f.Size)
		u.copies[old.Inode] = f
		return nil
	}
	return u.copyFile(f, buffer)
}

// fileCopy is a file that is being uploaded.
type fileCopy struct {
	from, to disk.File
	name     string
	// size is the number of bytes that to has, and sum is their hash.
	size int64
	sum  hash.Hash
}

func (u *Upload) copyFile(f *localFile, buffer []byte) (err error) {
	c := &fileCopy{name: u.target(f.path), sum: sha256.New()}
	if c.from, err = machine.Open(filepath.Join(u.source.dir, f.path)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.from.Close()) }()
	if c.to, err = u.bucket.spool.Create(c.name); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.to.Close()) }()
	old, err := c.to.Stat()
	if err != nil {
		return err
	}
	if err := u.resume(c, old.Size); err != nil {
		return err
	}
	for c.size < f.Size {
		if err := u.copyChunk(c, buffer[:min(int64(len(buffer)), f.Size-c.size)]); err != nil {
			return err
		}
	}
	u.copies[old.Inode] = f
	return errors.Join(u.writeSum(c), u.bucket.spool.SetModTime(c.name, f.ModTime))
}

// resume keeps the bytes that an earlier run has sent, if the file still begins with them.
func (u *Upload) resume(c *fileCopy, sent int64) error {
	if sent == 0 {
		return nil
	}
	sum, err := layout.ReadFile(u.bucket.spool, c.name+sumSuffix)
	if err == nil {
		c.size, err = io.Copy(c.sum, io.NewSectionReader(c.from, 0, sent))
	}
	if layout.IgnoreMissing(err) != nil {
		return err
	}
	if c.size == sent && bytes.Equal(sum, c.sum.Sum(nil)) {
		u.kept.Add(sent)
		return nil
	}
	c.size = 0
	c.sum.Reset()
	return errors.Join(layout.IgnoreMissing(u.bucket.spool.Remove(c.name+sumSuffix)), c.to.Truncate(0))
}

// copyChunk copies as many bytes as a buffer has.
func (u *Upload) copyChunk(c *fileCopy, buffer []byte) error {
	b := u.bucket
	u.limit.Wait(b.alive, len(buffer), func() {})
	if err := b.alive.Err(); err != nil {
		return err
	}
	if n, err := c.from.ReadAt(buffer, c.size); n < len(buffer) {
		if errors.Is(err, io.EOF) {
			return u.source.changedError()
		}
		return err
	}
	release, err := b.spool.Reserve(b.alive, int64(len(buffer)))
	if err != nil {
		return err
	}
	_, err = c.to.WriteAt(buffer, c.size)
	release()
	if err != nil {
		return err
	}
	c.sum.Write(buffer)
	c.size += int64(len(buffer))
	u.sent.Add(int64(len(buffer)))
	if !u.isCommitDue() {
		return nil
	}
	if err := u.writeSum(c); err != nil {
		return err
	}
	u.commitUnfinished()
	return nil
}

func (u *Upload) writeSum(c *fileCopy) error {
	if c.size < leastSummed {
		return nil
	}
	return layout.ReplaceFile(u.bucket.spool, c.name+sumSuffix, c.sum.Sum(nil))
}
