package storetest

import (
	"fmt"
	"sync/atomic"
	"syscall"

	"klogfs/logstore/disk"
)

// faultDisk is the real disk with calls that a test can make fail. It doesn't sync files, because
// that takes most of the time of many tests.
type faultDisk struct {
	disk.OS
	fail atomic.Pointer[func(op, name string) error]
}

// set sets a function that is called before each change, with the name of the call and of the file.
// If it returns an error, the call fails.
func (d *faultDisk) set(fail func(op, name string) error) { d.fail.Store(&fail) }

func (*faultDisk) SyncDir(string) error { return nil }

func (d *faultDisk) ask(op, name string) error {
	if f := d.fail.Load(); f != nil {
		return (*f)(op, name)
	}
	return nil
}

// fill makes the disk full.
func (d *faultDisk) fill() {
	d.set(func(op, _ string) error {
		if op == "create" || op == "write" {
			return syscall.ENOSPC
		}
		return nil
	})
}

// free makes all calls succeed again.
func (d *faultDisk) free() { d.set(func(string, string) error { return nil }) }

func (d *faultDisk) Create(name string) (disk.File, error) {
	if err := d.ask("create", name); err != nil {
		return nil, err
	}
	f, err := d.OS.Create(name)
	if err != nil {
		return nil, err
	}
	return &faultFile{f, d, name}, nil
}

func (d *faultDisk) Edit(name string) (disk.File, error) {
	if err := d.ask("edit", name); err != nil {
		return nil, err
	}
	f, err := d.OS.Edit(name)
	if err != nil {
		return nil, err
	}
	return &faultFile{f, d, name}, nil
}

func (d *faultDisk) Rename(from, to string) error {
	if err := d.ask("rename", to); err != nil {
		return err
	}
	return d.OS.Rename(from, to)
}

type faultFile struct {
	disk.File
	d    *faultDisk
	name string
}

// WriteAt writes half of the bytes before it fails.
func (f *faultFile) WriteAt(b []byte, off int64) (int, error) {
	if err := f.d.ask("write", f.name); err != nil {
		n, _ := f.File.WriteAt(b[:len(b)/2], off)
		return n, fmt.Errorf("write %s: %w", f.name, err)
	}
	return f.File.WriteAt(b, off)
}

func (f *faultFile) Sync() error {
	return f.d.ask("sync", f.name)
}

func (f *faultFile) Truncate(size int64) error {
	if err := f.d.ask("truncate", f.name); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

// countingDisk counts the bytes that are read.
type countingDisk struct {
	disk.OS
	read atomic.Int64
}

func (d *countingDisk) Open(name string) (disk.File, error) {
	f, err := d.OS.Open(name)
	return &countingFile{f, d}, err
}

func (d *countingDisk) Edit(name string) (disk.File, error) {
	f, err := d.OS.Edit(name)
	return &countingFile{f, d}, err
}

type countingFile struct {
	disk.File
	d *countingDisk
}

func (f *countingFile) ReadAt(b []byte, off int64) (int, error) {
	f.d.read.Add(int64(len(b)))
	return f.File.ReadAt(b, off)
}
