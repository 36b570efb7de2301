package backup_test

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openMirror returns a new mirror that this process has locked.
func openMirror(t *testing.T) *logstore.Mirror {
	t.Helper()
	mirror, err := logstore.OpenMirror(filepath.Join(t.TempDir(), "mirror"), logstore.MirrorOptions{ClusterID: "c"})
	must(t, err)
	t.Cleanup(func() { _ = mirror.Close() }) // the test may have closed it
	return mirror
}

func writeJSON(t *testing.T, dir, name string, content any) {
	t.Helper()
	file, err := json.Marshal(content)
	must(t, err)
	fixture.WriteFile(t, filepath.Join(dir, name), file)
}

// writeStatus writes a status as of now.
func writeStatus(t *testing.T, dir string, s status.Summary) {
	t.Helper()
	s.Updated = time.Now()
	s.Selection = &status.Selection{}
	writeJSON(t, dir, layout.MirrorStatusFile, s)
}
