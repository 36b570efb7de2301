package manifest

import (
	"fmt"
	"strings"
	"testing"
)

// TestFormat pins the name and the hash. Backups have them, and must pass in every later release.
func TestFormat(t *testing.T) {
	var log strings.Builder
	for i := range 20000 {
		fmt.Fprintln(&log, i)
	}
	sum, err := Hash(strings.NewReader(log.String()), 7, 100000, Samples)
	m := Manifest{Modified: 1800000000, First: 3, Last: 7, Size: 100000, End: 90, Samples: Samples, Sum: sum}
	const name = ".klogfs-manifest_1800000000_3_7_100000_90_8_5a64b4d47500dc47"
	parsed, ok := Parse(name)
	if err != nil || !ok || parsed != m {
		t.Errorf("got %s, %+v, %v", m.Name(), parsed, err)
	}
	for _, other := range []string{prefix, IncompleteFile, name + ".Xa3bQ1", name + "~"} {
		if Is(other) {
			t.Errorf("%s counts as a manifest", other)
		}
	}
}
