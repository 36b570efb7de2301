package backup

import (
	"context"

	"klogfs/internal/bucket/strict"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/txn"
)

// Medium is the disk of a backup. A directory may change at any time. A bucket shows one state, until it is renewed.
// The zero value is the machine's file system.
type Medium struct {
	// FS is a *strict.Disk for a bucket, and nil for the machine's file system.
	FS disk.FS
	// Flags is what printed commands need to open the same backup. Unless it is empty, it begins with a space.
	Flags string
}

// Disk returns the file system.
func (m Medium) Disk() disk.FS {
	if m.FS == nil {
		return disk.OS{} //nolint:forbidigo // the default
	}
	return m.FS
}

// Bucket returns nil for directories.
func (m Medium) Bucket() *strict.Disk {
	bucket, _ := m.FS.(*strict.Disk)
	return bucket
}

// IsBucket reports whether the backup lies in a bucket.
func (m Medium) IsBucket() bool { return m.Bucket() != nil }

// Failure returns the reason if the bucket couldn't be read. It explains any other error, and voids any result.
func (m Medium) Failure() error {
	if !m.IsBucket() {
		return nil
	}
	return m.Bucket().Err()
}

// TakeDamage returns the files of a log directory whose objects were found damaged since the last call.
func (m Medium) TakeDamage(dir string) []check.Finding {
	if !m.IsBucket() {
		return nil
	}
	return m.Bucket().TakeDamage(dir)
}

// Renew shows what the mirror has committed since. No store may be open in a bucket.
func (m Medium) Renew(ctx context.Context) error {
	if !m.IsBucket() {
		return nil
	}
	return m.Bucket().Renew(ctx)
}

// OpenStore opens log directories without changing them. topics selects the topics, and nil means all. Of several
// brokers' disks, the store shows the best replica of each partition.
func (m Medium) OpenStore(dirs []string, topics func(name string) bool) (*logstore.Store, error) {
	return logstore.Open(dirs, logstore.Options{
		Disk:      m.Disk(),
		ReadOnly:  true,
		MustExist: true,
		ByHand:    true,
		Topics:    topics,
		Isolation: txn.ReadUncommitted,
	})
}

func (m Medium) has(path string) bool {
	_, err := m.Disk().Stat(path)
	return err == nil
}
