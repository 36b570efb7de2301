package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// canBypass reports whether the log directories of a mount can be read directly, which is several times as fast as
// reading raw/. The user must own them or be root. They must also have the mount's meta.properties, because in another
// container their paths may lead to another store.
func canBypass(raw string, dirs []string) bool {
	for _, dir := range dirs {
		var info syscall.Stat_t
		if user := os.Geteuid(); syscall.Stat(dir, &info) != nil || user != 0 && user != int(info.Uid) {
			return false
		}
	}
	shown, err := layout.ReadFile(disk.OS{}, filepath.Join(raw, layout.MetaPropertiesFile))
	if err != nil || len(dirs) == 0 {
		return false
	}
	own, err := layout.ReadFile(disk.OS{}, filepath.Join(dirs[0], layout.MetaPropertiesFile))
	return err == nil && bytes.Equal(own, shown)
}

// rawDisk is the disk for a store in raw/ of a mount. A store lists a directory again when its modification time changes,
// but that of a mount's directories never does. So a follower would miss new partitions and segments.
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
