package restore_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// anyCase also finds a name that is in small letters on the disk.
type anyCase struct{ disk.OS }

func (d anyCase) Stat(name string) (disk.Info, error) {
	info, err := d.OS.Stat(name)
	if err == nil {
		return info, nil
	}
	return d.OS.Stat(filepath.Join(filepath.Dir(name), strings.ToLower(filepath.Base(name))))
}

// TestDeletedTopicInOtherCase checks that the topic a doesn't hide the deleted topic A on a file system that ignores case.
func TestDeletedTopicInOtherCase(t *testing.T) {
	t.Parallel()
	root := newSource(t, "a-0").closed()
	s := newSource(t, "A-0")
	s.count("A-0", 2)
	fixture.WriteFile(t, filepath.Join(s.dir, layout.ClusterFile), []byte("{}"))
	name := layout.AsideName(naming.TopicPartition{Topic: "A"}, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	s.must(os.Rename(s.closed(), filepath.Join(root, name)))
	r := run(t, root, restore.Options{Medium: backup.Medium{FS: anyCase{}}, Topics: status.Selection{Include: []string{"A"}}})
	if got := values(t, r.open(), "A-0"); got != "1 2" {
		t.Errorf("A has %q", got)
	}
}
