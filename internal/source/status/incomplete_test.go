package status

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// The mirror's list decides. Without it, as in backups of earlier releases, a topic is whole unless the status shows otherwise.
func TestIncompleteTopics(t *testing.T) {
	const (
		noList   = `{"version": 1}`
		selected = `"selection": {}, `
		// The log was created 60 seconds before the status.
		sinceCreation = `"partitions": {"a-0": {"lagRecords": 5, "lagSeconds": 60}}`
	)
	updated := time.Date(2026, 12, 25, 7, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct{ mirror, status, want string }{
		"a list":                 {`{"incomplete": ["c", "b"]}`, selected + sinceCreation, "b c"},
		"an empty list":          {`{"incomplete": []}`, selected + sinceCreation, ""},
		"a damaged list":         {`{"incompl`, selected + sinceCreation, "a"},
		"never caught up":        {noList, selected + sinceCreation, "a"},
		"no answer":              {noList, selected + `"partitions": {"a-0": {"highWatermark": -1, "lagSeconds": 60}}`, "a"},
		"no lag":                 {noList, selected + `"partitions": {"a-0": {"lagSeconds": 60}}`, ""},
		"behind again":           {noList, selected + `"partitions": {"a-0": {"lagRecords": 5, "lagSeconds": 20}}`, ""},
		"up to date in the past": {noList, selected + `"upToDate": "2026-12-25T06:59:00Z", ` + sinceCreation, ""},
		"created since then":     {noList, selected + `"upToDate": "2026-12-25T06:00:00Z", ` + sinceCreation, "a"},
		"release 0.1.0":          {noList, sinceCreation, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			fixture.WriteFile(t, filepath.Join(dir, layout.MirrorFile), []byte(tt.mirror))
			status := `{"updated": "` + updated.Format(time.RFC3339) + `", ` + tt.status + "}"
			fixture.WriteFile(t, filepath.Join(dir, layout.MirrorStatusFile), []byte(status))
			metadata := filepath.Join(dir, "a-0", layout.PartitionMetadataFile)
			fixture.MkdirAll(t, filepath.Dir(metadata))
			fixture.WriteFile(t, metadata, nil)
			if err := os.Chtimes(metadata, time.Time{}, updated.Add(-time.Minute)); err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(IncompleteTopics(disk.OS{}, dir), " "); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
