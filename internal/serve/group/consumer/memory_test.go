package consumer

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// checkHeap checks that a function leaves little on the heap.
func checkHeap(t *testing.T, f func()) {
	t.Helper()
	const little = 256 << 10
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	f()
	runtime.GC()
	runtime.ReadMemStats(&after)
	if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > little {
		t.Errorf("the heap has grown by %d bytes", grown)
	}
}

func TestRepeatedNamesAreNotKept(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		checkHeap(t, func() {
			req := w.client("a").request()
			req.SubscribedTopicNames = make([]string, 100_000)
			w.check(w.send(req).ErrorCode, nil)
		})
	})
}

func TestFormerPartitionsAreNotKept(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		const partitions = 20_000
		w.setTopic("large", partitions)
		checkHeap(t, func() {
			c := w.client("a", "t", "large").beat(partitions + 4)
			c.topics = []string{"t"}
			c.full = true
			w.pass(interval)
			c.beat(4).revoke().beat(4)
			w.owners = nil // the test's own
		})
	})
}

// TestCostlyPatterns has short expressions whose classes of characters take long to compute, or much memory.
func TestCostlyPatterns(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		for i, class := range []string{`\pL`, `\PL`, `(?i)[B-\x{1E942}]`, "(?i)[B-\U0001E942]"} {
			c := w.client(fmt.Sprint(i))
			c.pattern = strings.Repeat(class, mostWide+1)
			resp := c.try()
			w.check(resp.ErrorCode, kerr.InvalidRegularExpression)
			if !strings.Contains(text(resp.ErrorMessage), "ASCII") {
				t.Errorf("%s: %s", class, text(resp.ErrorMessage))
			}
		}
		const many = `\D\S\W` // to print each of these takes milliseconds
		p, err := compile(many)
		if err != nil || !strings.Contains(p.compiled.String(), many) {
			t.Errorf("got %v, %v", p, err)
		}
	})
}
