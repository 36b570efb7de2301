package promises

import (
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/logstore"
)

// TestMirrorsOpen opens and restores the mirrors that earlier commits have written.
func TestMirrorsOpen(t *testing.T) {
	if *writer != "" {
		writeMirrors(t, program(*writer))
	}
	mirrorFormat.forEach(t, func(t *testing.T, dir string) {
		compare := func(when, isolation string) {
			m := current.mount(t, dir, "--isolation "+isolation+" mirror")
			wanted(t, dir, isolation).compare(t, when+", "+isolation, m.contents())
			m.stop()
		}
		current.run(t, dir, "klogfs check mirror")
		compare("read-only", uncommitted)
		compare("read-only", committed)
		checkRestore(t, dir, "mirror")
		startMirror(t, filepath.Join(dir, "mirror"))
		compare("first start", uncommitted)
		startMirror(t, filepath.Join(dir, "mirror"))
		compare("second start", committed)
		current.run(t, dir, "klogfs check mirror")
	})
}

// startMirror opens a mirror for writing and closes it. klogfs mirror would need the cluster for that.
func startMirror(t *testing.T, dir string) {
	t.Helper()
	var marker struct{ ClusterID string }
	check(t, readJSON(filepath.Join(dir, "mirror.json"), &marker))
	m, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: marker.ClusterID})
	check(t, err)
	check(t, m.Close())
}

// checkRestore checks that a new broker would get the records, configurations and groups of a mirror.
func checkRestore(t *testing.T, dir, backup string) {
	t.Helper()
	current.run(t, dir, "klogfs restore --accept-loss "+backup+" restored") // the samples end within a transaction
	current.run(t, dir, "klogfs check restored")
	want, configs := contents{}, restoredConfigs(t, dir)
	for name, content := range wanted(t, dir, uncommitted) {
		switch {
		case strings.Contains(name, "__"): // a restore writes new internal topics
		case path.Base(name) == "config":
			for line := range strings.Lines(string(content)) {
				if !configs[name+": "+line] {
					t.Errorf("the restored cluster lacks a line of %s: %s", name, line)
				}
			}
		case path.Base(name) == "status.json": // the end of a log moves if its open transaction is aborted
			want[name] = keepFields(t, content, []string{"topicId", "partitions", "logStartOffset"})
		case name != namesFile && !strings.Contains(name, "/keys/"):
			want[name] = content
		}
	}
	m := current.mount(t, dir, "--isolation "+uncommitted+" restored")
	want.compare(t, "restored", m.contents())
	m.stop()
}

// restoredConfigs returns the settings that a new broker would start with, each after the name of its file in a mount. A
// mount shows them only after a broker has put them into its metadata log.
func restoredConfigs(t *testing.T, dir string) map[string]bool {
	t.Helper()
	configs := map[string]bool{}
	for line := range strings.Lines(current.run(t, dir, "klogfs dump-log --json --cluster-metadata-decoder --files restored/bootstrap.checkpoint")) {
		if strings.Contains(line, `"CONFIG_RECORD"`) {
			var record struct {
				Value struct {
					Data struct{ ResourceName, Name, Value string }
				}
			}
			check(t, json.Unmarshal([]byte(line), &record))
			c := record.Value.Data
			configs[fmt.Sprintf("topics/%s/config: %s=%s\n", c.ResourceName, c.Name, c.Value)] = true
		}
	}
	return configs
}
