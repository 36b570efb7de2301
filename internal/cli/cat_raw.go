package cli

import (
	"time"

	"klogfs/logstore/disk"
)

// rawDisk is the disk for a store in raw/ of a mount. A store lists a directory again when its time has changed, but
// the directories of a mount always have the same time. So a follower would miss new partitions and segments.
type rawDisk struct{ disk.OS }

// Stat gives directories a time that changes every few seconds. Most changes are noticed sooner: a new topic of a
// klogfs store changes its marker file, and a roll changes the inode number of the old segment.
func (d rawDisk) Stat(name string) (disk.Info, error) {
	const period = 3 * time.Second
	info, err := d.OS.Stat(name)
	if info.Kind == disk.KindDir {
		info.ModTime = time.Now().Truncate(period).Add(-period) // a store distrusts a recent time, and lists again and again
	}
	return info, err
}
