package cli

import (
	"testing"
	"time"

	"klogfs/internal/mirror/status"
)

func TestProgressText(t *testing.T) {
	earlier := status.Summary{CopiedBytes: 150e6}
	for want, now := range map[string]status.Summary{
		" 25%  250 MB of about 1.0 GB  10 MB/s  1m15s left": {CopiedBytes: 250e6},
		" 16%  150 MB of about 900 MB  a-0: no leader":      {CopiedBytes: 150e6, Problems: []string{"a-0: no leader"}},
	} {
		now.Updated, now.Bytes = earlier.Updated.Add(10*time.Second), 750e6
		if got := progressText(earlier, now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
