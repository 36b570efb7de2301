package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestStatus checks status.json of the store, a topic and a partition. All fields must be documented. A topic's segments,
// bytes, corruptBatches and offline are those of the root, for its own partitions. If a broker's log over 64 MiB has no usable
// time indexes, only a later status has all timestamps, also those of "future".
func TestStatus(t *testing.T) {
	require(t, "/dev/fuse", "bash")
	point := mount(t, "--create", "-c", "log.segment.bytes=4096", t.TempDir())
	mustRun(t, point, "mkdir topics/a && seq 1000 > a-0/write && seq 1000 > a-0/write")
	page := string(readProject(t, "docs/monitoring.md"))
	status := map[string]map[string]any{}
	for _, dir := range []string{"", "topics/a", "a-0"} {
		text, err := os.ReadFile(filepath.Join(point, dir, "status.json"))
		if err != nil {
			t.Fatal(err)
		}
		var fields map[string]any
		if err := json.Unmarshal(text, &fields); err != nil {
			t.Fatal(err)
		}
		for name := range fields {
			if !strings.Contains(page, "`"+name+"`") {
				t.Errorf("docs/monitoring.md doesn't describe %s of %s/status.json", name, dir)
			}
		}
		if n, _ := fields["segments"].(float64); n < 2 || fields["bytes"].(float64) < 4096 || fields["corruptBatches"] != 0.0 {
			t.Errorf("%s/status.json: %s", dir, text)
		}
		status[dir] = fields
	}
	p := status["a-0"]
	first, last := p["firstTimestamp"].(float64), p["maxTimestamp"].(float64)
	if p["logEndOffset"] != 2000.0 || first <= 0 || last < first {
		t.Errorf("status of the partition: %v", p)
	}
}
