//go:build !race

package match

import "testing"

// The race detector makes sync.Pool drop items, and package regexp then allocates.
func TestMatchDoesNotAllocate(t *testing.T) {
	for _, tt := range matchTests {
		p, text := mustCompile(t, tt.opts, tt.expressions...), append(orders(100), tt.yes[0]...)
		if n := testing.AllocsPerRun(100, func() { p.Match(text) }); n != 0 && !p.expressions[0].binary {
			t.Errorf("%s: %v allocations", tt.name, n)
		}
	}
}
