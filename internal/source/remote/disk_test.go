package remote

import (
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// TestSizeOfTieredLog has a log of 1 GB, of which the leader's disk has only the last batch. Records that are only in tiered
// storage count for the estimated size of a view, but not for "bytes" in status.json.
func TestSizeOfTieredLog(t *testing.T) {
	const batches, valueBytes = 2000, 512 << 10
	c := newFakeCluster()
	c.add(batch.BuilderOptions{}, 1, strings.Repeat("x", valueBytes))
	c.copies, c.localStart = batches, batches-1
	p := c.open(t, source.Options{})
	text := p.text(format.Values, view.Everything())
	size, err := text.Announce(t.Context())
	if err != nil || size.Exact || size.Bytes < 2*batches*valueBytes {
		t.Errorf("got %+v and %v, want more than twice the text's %d bytes", size, err, batches*valueBytes)
	}
	if cost, err := text.Unmeasured(t.Context(), 0); err != nil || cost < 0.9*batches*valueBytes {
		t.Errorf("measuring would fetch %d bytes, want about %d: %v", cost, batches*valueBytes, err)
	}
	if exact, err := text.IsExact(t.Context()); exact || err != nil {
		t.Errorf("IsExact = %v, %v", exact, err)
	}
}
