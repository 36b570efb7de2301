package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestBrokersTopicConfig checks that klogfs shows the configuration of a broker's topic, with and
// without a mount.
func TestBrokersTopicConfig(t *testing.T) {
	require(t, "/dev/fuse")
	logs := fixture.Unpack(t, "logs")
	point := mount(t, logs)
	const want = "cleanup.policy=compact"
	if config, err := os.ReadFile(filepath.Join(point, "topics", "compacted", "config")); err != nil || !strings.Contains(string(config), want+"\n") {
		t.Errorf("config: %q, %v", config, err)
	}
	for _, from := range [][]string{{"--log-dirs", logs}, {"--mount", point}} {
		out, err := exec.Command("klogfs", append([]string{"topic", "describe", "--topic", "compacted"}, from...)...).Output()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("describe %s: %v\n%s", from[0], err, out)
		}
	}
}
