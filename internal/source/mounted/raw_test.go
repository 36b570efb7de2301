package mounted

import (
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

func TestCanBypass(t *testing.T) {
	dir := func(id string) string {
		path := t.TempDir()
		fixture.WriteFile(t, filepath.Join(path, layout.MetaPropertiesFile), []byte("directory.id="+id+"\n"))
		return path
	}
	raw := dir("a")
	for name, c := range map[string]struct {
		dirs []string
		want bool
	}{
		"the same":       {[]string{dir("a"), dir("b")}, true},
		"another store":  {[]string{dir("b")}, false},
		"empty":          {[]string{t.TempDir()}, false},
		"one is missing": {[]string{dir("a"), filepath.Join(raw, "missing")}, false},
		"none":           {nil, false},
	} {
		if got := canBypass(raw, c.dirs); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
