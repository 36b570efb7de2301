package location

import (
	"os"
	"path/filepath"
	"strings"
)

// copyBucket stands for the machine's file system in the address of a copy. No real bucket can have this name.
const copyBucket = "_"

// Address returns the address of a bucket, or of a directory with a copy of a bucket's objects. IsBucket is true for both.
// It returns other names unchanged.
func Address(name string) string {
	if IsBucket(name) {
		return Scheme + strings.TrimLeft(name[len(cleanScheme):], "/")
	}
	dir, err := filepath.Abs(name)
	if err != nil || name == "" {
		return name
	}
	inside := ""
	if strings.HasSuffix(dir, "-stray") && !exists(dir) { // a directory that was set aside exists only within the backup
		dir, inside = filepath.Split(dir)
	}
	if !IsCopy(dir) {
		return name
	}
	dir, err = filepath.EvalSymlinks(dir) // a restore's journal knows a backup by its address
	if err != nil {
		return name
	}
	return Scheme + copyBucket + filepath.ToSlash(filepath.Join(dir, inside))
}

// Addresses is like Address for several names.
func Addresses(names []string) (addresses []string) {
	for _, name := range names {
		addresses = append(addresses, Address(name))
	}
	return addresses
}

// IsCopy reports whether a directory of the machine has the objects of a backup in a bucket.
func IsCopy(dir string) bool {
	if exists(dir, "meta.properties") { // a log directory
		return false
	}
	if exists(dir, "klogfs-backup.txt") || exists(dir, "klogfs-backup-begun") {
		return true
	}
	states, _ := os.ReadDir(filepath.Join(dir, "states")) // most directories have none
	return len(states) > 0 && strings.HasPrefix(states[len(states)-1].Name(), "999")
}

func exists(path ...string) bool {
	_, err := os.Stat(filepath.Join(path...))
	return err == nil
}

// OnMachine returns the path of a directory, or of a copy of objects. It returns false for a name in a real bucket.
func OnMachine(name string) (string, bool) {
	path := Show(name)
	return path, !IsBucket(path)
}
