package cli

import (
	"testing"
	"time"

	"klogfs/internal/source/status"
)

func TestProgressText(t *testing.T) {
	for want, now := range map[string]status.Summary{
		" 25%  250 MB of about 1.0 GB  10 MB/s  1m15s left": {CopiedBytes: 250e6},
		" 16%  150 MB of about 900 MB  a-0: no leader":      {CopiedBytes: 150e6, Problems: []string{"a-0: no leader"}},
	} {
		speed := speedometer{{time.Unix(0, 0), 150e6}}
		now.Bytes = 750e6
		if got := progressText(now, speed.rate(time.Unix(10, 0), now.CopiedBytes)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
