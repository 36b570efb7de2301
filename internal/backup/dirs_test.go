package backup_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/backup"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/logdir"
)

func TestRequireLogDirs(t *testing.T) {
	mirror := openMirror(t).Dir()
	unmounted := t.TempDir()
	fixture.MkdirAll(t, filepath.Join(unmounted, "lost+found"))
	must(t, backup.Medium{}.RequireLogDirs([]string{mirror}))
	for want, dirs := range map[string][]string{"it is empty": {mirror, unmounted}, "give " + mirror + " instead": {filepath.Dir(mirror)}} {
		if err := (backup.Medium{}).RequireLogDirs(dirs); !errors.Is(err, logdir.ErrNotLogDir) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", dirs, err, want)
		}
	}
}
