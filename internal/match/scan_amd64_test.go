package match

import (
	"testing"

	"golang.org/x/sys/cpu"
)

// forEachScan runs test with the scan that suits this CPU, and with the portable one.
func forEachScan(t *testing.T, test func(*testing.T)) {
	t.Run("native", test)
	defer func(had bool) { cpu.X86.HasAVX2 = had }(cpu.X86.HasAVX2)
	cpu.X86.HasAVX2 = false
	t.Run("generic", test)
}
