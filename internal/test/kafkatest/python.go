package kafkatest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"klogfs/internal/test/fixture"
)

// Python returns a command that runs a Python program. The program can import only the standard library and the packages
// in the file requirements.txt next to it. The first test run downloads these to the user's cache directory. If that
// fails, Python calls fixture.Missing. It skips the test in make test.
func Python(tb testing.TB, program string, args ...string) *exec.Cmd {
	tb.Helper()
	fixture.Long(tb)
	fixture.Require(tb, "python3")
	dir, err := installPackages(filepath.Join(filepath.Dir(program), "requirements.txt"))
	if err != nil {
		fixture.Missing(tb, "pip", err.Error())
	}
	python, err := interpreter()
	if err != nil {
		tb.Fatal(err)
	}
	// -S leaves out the packages of the system, and -B writes no files into the source tree.
	cmd := exec.CommandContext(tb.Context(), python, append([]string{"-S", "-B", program}, args...)...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+dir, "PYTHONUTF8=1", "PATH="+filepath.Dir(python)+":"+os.Getenv("PATH"))
	cmd.SysProcAttr = killedWithParent()
	return cmd
}

// interpreter returns the Python for which the packages are installed. Outside the source tree, .python-version doesn't choose it.
var interpreter = sync.OnceValues(func() (string, error) {
	path, _, err := run(context.Background(), "python3", "-c", "import sys; print(sys.executable, end='')")
	return string(path), err
})

// installPackages returns the directory with the packages of a requirements file, and downloads them if necessary.
func installPackages(requirements string) (string, error) {
	list, err := os.ReadFile(requirements)
	if err != nil {
		return "", err
	}
	version, _, err := run(context.Background(), "python3", "--version")
	if err != nil {
		return "", fmt.Errorf("python3 --version: %w", err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(append(version, list...))
	dir := filepath.Join(cache, "klogfs-test", fmt.Sprintf("python-%x", sum[:8]))
	return dir, download(dir, ".", func(ctx context.Context, target string) error {
		_, stderr, err := run(ctx, "python3", "-m", "pip", "install", "--quiet", "--no-deps", "--only-binary", ":all:",
			"--target", target, "--requirement", requirements)
		if err != nil {
			return fmt.Errorf("download the packages in %s with pip: %w\n%s", requirements, err, tail(stderr))
		}
		return nil
	})
}
