//go:build !race

package match

import "testing"

// The race detector makes sync.Pool drop items, and a DFA then builds its table again.
func TestMatchDoesNotAllocate(t *testing.T) {
	for _, tt := range matchTests {
		p, text := mustCompile(t, tt.opts, tt.expressions...), append(orders(100), tt.yes[0]...)
		if n := testing.AllocsPerRun(100, func() { p.Match(text) }); n != 0 {
			t.Errorf("%s: %v allocations", tt.name, n)
		}
	}
}
