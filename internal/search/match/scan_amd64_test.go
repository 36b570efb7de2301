package match

import (
	"testing"

	"golang.org/x/sys/cpu"
)

// forEachScan runs test with each scan that this CPU can run. So AVX-512 and AVX2 are tested only on machines that have them.
func forEachScan(t *testing.T, test func(*testing.T)) {
	t.Run("native", test)
	had := cpu.X86
	defer func() { cpu.X86 = had }()
	if had.HasAVX512VBMI {
		cpu.X86.HasAVX512VBMI = false
		t.Run("AVX2", test)
	}
	cpu.X86.HasAVX2 = false
	t.Run("generic", test)
}
