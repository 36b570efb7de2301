package local

import (
	"os"
	"path/filepath"
	"testing"

	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// A broker's disk has the ID of its cluster. A store has none, because its records can be from anywhere.
func TestClusterID(t *testing.T) {
	broker := t.TempDir()
	err := os.WriteFile(filepath.Join(broker, layout.MetaPropertiesFile), []byte("version=1\nnode.id=1\ncluster.id=west\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{broker: "west", t.TempDir(): ""} {
		s, err := Open([]string{dir}, logstore.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Info().ClusterID; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
