package backup_test

import (
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/backup"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

func TestRequireOneBackup(t *testing.T) {
	topicID, otherID := layout.NewUUID(), layout.NewUUID()
	broker := func(node, partition string) string {
		dir := t.TempDir()
		fixture.MkdirAll(t, filepath.Join(dir, partition))
		must(t, os.WriteFile(filepath.Join(dir, layout.MetaPropertiesFile), []byte("version=1\nnode.id="+node+"\n"), 0o600))
		return dir
	}
	store := func(id, partition string) string {
		dir := broker("0", partition)
		marker := `{"version":1,"topics":{"t":{"id":"` + id + `","partitions":2}}}`
		must(t, os.WriteFile(filepath.Join(dir, layout.MarkerFile), []byte(marker), 0o600))
		return dir
	}
	for name, tt := range map[string]struct {
		a, b string
		one  bool
	}{
		"disks of a broker":  {broker("1", "t-0"), broker("1", "t-1"), true},
		"two brokers":        {broker("1", "t-0"), broker("2", "t-0"), true},
		"copies of a broker": {broker("1", "t-0"), broker("1", "t-0"), false},
		"disks of a store":   {store(topicID, "t-0"), store(topicID, "t-1"), true},
		"copies of a store":  {store(topicID, "t-0"), store(topicID, "t-0"), false},
		"two stores":         {store(topicID, "t-0"), store(otherID, "t-1"), false},
		"store and broker":   {store(topicID, "t-0"), broker("1", "t-1"), false},
		"two mirrors":        {openMirror(t).Dir(), openMirror(t).Dir(), false},
	} {
		if err := (backup.Medium{}).RequireOneBackup([]string{tt.a, tt.b}); (err == nil) != tt.one {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
