package match

import (
	"os"
	"os/exec"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestNEON runs the tests of the scan for arm64 in an emulator.
func TestNEON(t *testing.T) {
	fixture.Soak(t)
	const emulator = "qemu-aarch64-static"
	fixture.Require(t, "go", emulator)
	// With -trimpath, the test shares the compiled standard library with make dist.
	cmd := exec.CommandContext(t.Context(), "go", "test", "-trimpath", "-count=1", "-vet=asmdecl", "-exec", emulator,
		"-run", "^(TestEveryPosition|TestManyStrings|TestRandom|TestIndex)$", ".")
	cmd.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
