package bucket

import (
	"io"
	"syscall"

	"klogfs/logstore/disk"
)

// refuse returns an error if one of the names that an operation would change is in the bucket.
func (d *Disk) refuse(operation string, names ...string) error {
	for _, name := range names {
		if d.InBucket(name) {
			return pathError(operation, name, syscall.EROFS)
		}
	}
	return nil
}

// Edit works only with local names.
func (d *Disk) Edit(name string) (disk.File, error) {
	if err := d.refuse("open", name); err != nil {
		return nil, err
	}
	return disk.OS{}.Edit(name)
}

// Create works only with local names.
func (d *Disk) Create(name string) (disk.File, error) {
	if err := d.refuse("create", name); err != nil {
		return nil, err
	}
	return disk.OS{}.Create(name)
}

// Lock works only with local names.
func (d *Disk) Lock(name string) (io.Closer, error) {
	if err := d.refuse("lock", name); err != nil {
		return nil, err
	}
	return disk.OS{}.Lock(name)
}

// Mkdir works only with local names.
func (d *Disk) Mkdir(name string) error {
	if err := d.refuse("mkdir", name); err != nil {
		return err
	}
	return disk.OS{}.Mkdir(name)
}

// Restrict works only with local names.
func (d *Disk) Restrict(name string) error {
	if err := d.refuse("chmod", name); err != nil {
		return err
	}
	return disk.OS{}.Restrict(name)
}

// Rename works only with local names.
func (d *Disk) Rename(oldName, newName string) error {
	if err := d.refuse("rename", oldName, newName); err != nil {
		return err
	}
	return disk.OS{}.Rename(oldName, newName)
}

// Link works only with local names.
func (d *Disk) Link(oldName, newName string) error {
	if err := d.refuse("link", oldName, newName); err != nil {
		return err
	}
	return disk.OS{}.Link(oldName, newName)
}

// Remove works only with local names.
func (d *Disk) Remove(name string) error {
	if err := d.refuse("remove", name); err != nil {
		return err
	}
	return disk.OS{}.Remove(name)
}

// SyncDir works only with local names.
func (d *Disk) SyncDir(name string) error {
	if err := d.refuse("sync", name); err != nil {
		return err
	}
	return disk.OS{}.SyncDir(name)
}
