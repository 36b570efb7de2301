package backup

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/disk"
	"klogfs/logstore/inventory"
	"klogfs/logstore/logdir"
)

// RequireLogDirs returns an error unless each directory is a log directory. An empty one isn't: it may be the mount
// point of a disk that isn't mounted. A store or a mirror without topics is.
func (m Medium) RequireLogDirs(dirs []string) error {
	d := m.Disk()
	for _, dir := range dirs {
		path, err := location.Abs(dir)
		if err != nil {
			return err
		}
		kind, err := logdir.Identify(d, path)
		if err == nil && kind == logdir.Empty {
			return fmt.Errorf("%s is %w: it is empty; if it is a mount point, mount the disk first", path, logdir.ErrNotLogDir)
		}
		if errors.Is(err, logdir.ErrNotLogDir) {
			return adviseOfChildren(d, path, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RequireUnmerged returns an error if a copy to a file system that ignores case has merged topics, and warnings if it may
// have. The files can be intact nonetheless. topics selects the topics.
func (m Medium) RequireUnmerged(dirs []string, topics func(name string) bool) (warnings []string, _ error) {
	d := m.Disk()
	for _, dir := range dirs {
		entries, err := d.ListDirs(dir)
		if err != nil {
			return nil, err
		}
		ignores, err := inventory.IgnoresCase(d, dir, entries)
		if err != nil {
			return nil, err
		}
		if !ignores {
			continue
		}
		store, err := m.OpenStore(dirs, topics)
		if err != nil {
			return nil, err
		}
		return store.AdoptionWarnings(), store.Close()
	}
	return nil, nil
}

// adviseOfChildren adds the log directories within a directory to an error.
func adviseOfChildren(d disk.FS, parent string, cause error) error {
	const most = 5
	var children []string
	entries, _ := d.ListDirs(parent) // the error has enough without advice
	for _, e := range entries {
		child := filepath.Join(parent, e.Name)
		kind, err := logdir.Identify(d, child)
		if err == nil && kind != logdir.Empty {
			children = append(children, usertext.ShellPath(location.Show(child)))
		}
		if len(children) == most {
			break
		}
	}
	if children == nil {
		return cause
	}
	return fmt.Errorf("%w: give %s instead", cause, strings.Join(children, " or "))
}
