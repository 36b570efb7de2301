package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// An allocation is what the initialization of some packages takes from the heap.
type allocation struct{ bytes, objects int }

func (a allocation) exceeds(limit allocation) bool {
	return a.bytes > limit.bytes || a.objects > limit.objects
}

// TestInitAllocatesLittle names the packages that slow down the start of klogfs, which each TAB and each script waits for.
// Do such work at the first use. Libraries have only a limit for their sum, of which JSON Schema's takes half.
func TestInitAllocatesLittle(t *testing.T) {
	fixture.Long(t)
	perPackage := allocation{bytes: 128 << 10, objects: 1200}
	forAll := allocation{bytes: 4 << 20, objects: 36000}
	var sum allocation
	for name, a := range traceInit(t) {
		if strings.HasPrefix(name, "klogfs") && a.exceeds(perPackage) {
			t.Errorf("the initialization of %s allocates %+v, but the limit is %+v", name, a, perPackage)
		}
		sum.bytes += a.bytes
		sum.objects += a.objects
	}
	if sum.bytes == 0 || sum.exceeds(forAll) {
		t.Errorf("the initialization of all packages allocates %+v, but the limit is %+v", sum, forAll)
	}
}

// traceInit builds and runs klogfs, and returns the allocation of each package. The program of this test has other packages.
func traceInit(t *testing.T) map[string]allocation {
	t.Helper()
	program := filepath.Join(t.TempDir(), "klogfs")
	goCommand(t, "build", "-ldflags=-s -w", "-o", program, "klogfs")
	version := exec.Command(program, "--version")
	version.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := version.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, trace)
	}
	packages := map[string]allocation{}
	for line := range strings.Lines(string(trace)) {
		if !strings.HasPrefix(line, "init ") {
			continue
		}
		var name, ignored string
		var a allocation
		_, err := fmt.Sscanf(line, "init %s %s ms, %s ms clock, %d bytes, %d allocs", &name, &ignored, &ignored, &a.bytes, &a.objects)
		if err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		packages[name] = a
	}
	return packages
}

func goCommand(t *testing.T, args ...string) string {
	t.Helper()
	command := exec.Command("go", args...)
	command.Dir = fixture.Root(t)
	out, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", command, err, out)
	}
	return string(out)
}
