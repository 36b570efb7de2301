package mounted

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/disk"
)

// checkVersion returns an error if the mount doesn't have tree.Version. It returns nil if no mount answers, because the
// caller's next request explains that better.
//
// Another klogfs can replace the mount while a command runs. So each change checks again, and so does each poll for new
// records or a status.
func (m *Mount) checkVersion() error {
	link := m.path(tree.VersionLink)
	version, err := os.Readlink(link)
	if errors.Is(err, os.ErrNotExist) && m.isMounted() {
		version, err = os.Readlink(link) // the mount may have begun just now
		if errors.Is(err, os.ErrNotExist) {
			return m.versionError("an older")
		}
	}
	if err == nil && version != tree.Version {
		return m.versionError("another")
	}
	return nil
}

func (m *Mount) isMounted() bool {
	_, err := m.readStatus()
	return err == nil
}

func (m *Mount) versionError(which string) error {
	return fmt.Errorf("%s was mounted by %s version of klogfs: mount again with this one: restart its service, "+
		"or run klogfs umount %s, also for each bind mount, and then repeat klogfs mount", m.name, which, usertext.ShellPath(m.name))
}

// CheckRaw returns an error if a log directory is raw/ of a mount with another version, or with only some topics.
func CheckRaw(dir string) error {
	dir, _ = disk.Resolve(dir) // opening the directory reports that error
	if filepath.Base(dir) != tree.RawDir {
		return nil
	}
	point := filepath.Dir(dir)
	m := &Mount{name: point, point: point}
	if st, err := m.readStatus(); err == nil && st.Selection {
		return fmt.Errorf("%s shows only some topics, so its raw/ is no log directory: give the mount point, or the mount's source", point)
	}
	return m.checkVersion()
}

// TopicLister is the part of a Mount that uses only files that the manual promises.
type TopicLister interface {
	TopicNames(ctx context.Context) ([]string, error)
	Topic(ctx context.Context, name string) (logstore.Topic, error)
}

// OpenAnyVersion is like Open, but accepts a mount of any version. The result needn't be closed.
func OpenAnyVersion(name string) (TopicLister, error) {
	m, err := newMount(name, source.Options{})
	if err != nil {
		return nil, err
	}
	m.status, err = m.readStatus()
	return m, err
}
