package kafkatest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// Node is like Python, for a program in JavaScript. The file packages.txt next to it has a line NAME@VERSION for each package.
func Node(tb testing.TB, program string) *exec.Cmd {
	tb.Helper()
	fixture.Long(tb)
	fixture.Require(tb, "node", "npm")
	dir, err := installModules(filepath.Join(filepath.Dir(program), "packages.txt"))
	if err != nil {
		fixture.Missing(tb, "npm", err.Error())
	}
	cmd := exec.CommandContext(tb.Context(), "node", program)
	cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(dir, "node_modules"))
	cmd.SysProcAttr = killedWithParent()
	return cmd
}

// installModules returns the directory with the packages of a list, and downloads them if necessary.
func installModules(packages string) (string, error) {
	list, err := os.ReadFile(packages)
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(list)
	dir := filepath.Join(cache, "klogfs-test", fmt.Sprintf("node-%x", sum[:8]))
	return dir, download(dir, "node_modules", func(ctx context.Context, target string) error {
		args := []string{"install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", target}
		_, stderr, err := run(ctx, "npm", append(args, strings.Fields(string(list))...)...)
		if err != nil {
			return fmt.Errorf("download the packages in %s with npm: %w\n%s", packages, err, tail(stderr))
		}
		return nil
	})
}
