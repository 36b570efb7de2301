package open

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/fixture"
)

// TestParse has the names that need no mount. The script source_forms has the others.
func TestParse(t *testing.T) {
	t.Chdir(t.TempDir())
	fixture.MkdirAll(t, "exists:9092")
	for name, want := range map[string]Address{
		"kafka://a:1,b:2": {Cluster: "kafka://a:1,b:2"},
		"KAFKA://a":       {Cluster: "KAFKA://a"}, // opening it tells what is wrong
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
		"SASL_SSL://a:1,b:2":     "write it as kafka://a:1,b:2",
		"data,kafka://me:secret": "only log directories can be joined",
	} {
		if _, err := Parse(name); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}
