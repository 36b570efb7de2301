package inventory

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// IgnoresCase reports whether a log directory finds one of its files by the name in capitals. A copy of a broker's partitions
// may lack these files, so IgnoresCase then tries one of the directory's entries.
func IgnoresCase(d disk.FS, dir string, entries []disk.Info) (bool, error) {
	for _, name := range []string{layout.MetaPropertiesFile, layout.RecoveryPointFile} {
		_, err := d.Stat(filepath.Join(dir, strings.ToUpper(name)))
		if !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	for _, entry := range entries {
		other := strings.ToUpper(entry.Name)
		if other == entry.Name {
			other = strings.ToLower(entry.Name)
		}
		if other == entry.Name || entry.Kind != disk.KindDir {
			continue
		}
		_, err := d.Stat(filepath.Join(dir, other))
		listed := slices.ContainsFunc(entries, func(e disk.Info) bool { return e.Name == other })
		return err == nil && !listed, layout.IgnoreMissing(err)
	}
	return false, nil
}
