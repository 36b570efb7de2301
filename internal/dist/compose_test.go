package dist

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
)

// testCompose runs examples/compose.yaml, with one client in another container and one on the host. That host has namespaces
// of its own. So its port 9092 is free, Podman's bridge doesn't change this machine's network, and no process is left.
func testCompose(t *testing.T, dist string) {
	fixture.Soak(t)
	fixture.Require(t, "root", "podman", "podman-compose", "runc", "iptables", "ip", "unshare", "kcat", "jq",
		"/usr/lib/podman/netavark", "/usr/lib/podman/aardvark-dns")
	dir := t.TempDir()
	isolatePodman(t, dir)
	host(t, dir, `unshare --net --pid --mount-proc --kill-child bash -euxo pipefail "$0/internal/dist/testdata/compose.sh" "$0" "$1"`,
		fixture.Root(t), dist)
}

// isolatePodman makes Podman keep its images and its state in a directory.
func isolatePodman(t *testing.T, dir string) {
	for name, variable := range map[string]string{"containers.conf": "CONTAINERS_CONF", "storage.conf": "CONTAINERS_STORAGE_CONF"} {
		settings, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		fixture.WriteFile(t, filepath.Join(dir, name), bytes.ReplaceAll(settings, []byte("DIR"), []byte(dir)))
		t.Setenv(variable, filepath.Join(dir, name))
	}
}
