package open

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
)

// TestParse has the names that need no mount. The script source_forms has the others.
func TestParse(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	for _, dir := range []string{"exists:9092", "@exists", "@both", login.NamedDir()} {
		fixture.MkdirAll(t, dir)
	}
	fixture.WriteFile(t, login.NamedPath("both"), nil)
	for name, want := range map[string]Address{
		"kafka://a:1,b:2": {Cluster: "kafka://a:1,b:2"},
		"KAFKA://a":       {Cluster: "KAFKA://a"}, // opening it tells what is wrong
		"SASL_SSL://a:1":  {Cluster: "SASL_SSL://a:1"},
		"@missing":        {Cluster: "@missing"},
		"@./file":         {Cluster: "@./file"},
		"@both":           {Cluster: "@both"},
		"@exists":         {LogDirs: []string{"@exists"}},
		"@exists/new":     {LogDirs: []string{"@exists/new"}},
		"data":            {LogDirs: []string{"data"}},
		"a, b,":           {LogDirs: []string{"a", "b"}},
		"exists:9092":     {LogDirs: []string{"exists:9092"}},
	} {
		if got, err := Parse(name); err != nil || !cmp.Equal(got, want) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	for name, want := range map[string]string{
		"broker:9092":            "write it as kafka://broker:9092",
		"INTERNAL://a:1,b:2":     "write it as kafka://a:1,b:2",
		"data,kafka://me:secret": "only log directories can be joined",
	} {
		if _, err := Parse(name); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}
