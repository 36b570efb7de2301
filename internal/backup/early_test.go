package backup_test

import (
	"testing"
	"time"

	"klogfs/internal/backup"
	"klogfs/logstore/layout"
)

// TestKeptSince: each limit of a retention explains a deletion, with a margin for the high watermark and for clocks.
func TestKeptSince(t *testing.T) {
	const now, minute, hour = 1_700_000_000_000, 60_000, 3_600_000
	for name, test := range map[string]struct{ ms, limit, bytes, want int64 }{
		"no limits":          {-1, -1, 1 << 40, backup.AllKept},
		"longer than epoch":  {now, -1, 0, backup.AllKept},
		"age":                {hour, -1, 0, now - hour + minute},
		"short age":          {1000, -1, 0, now - 900},
		"nearly full":        {-1, 100, 95, backup.NoneKept},
		"not full":           {-1, 100, 94, backup.AllKept},
		"not full, with age": {hour, 100, 94, now - hour + minute},
	} {
		got := backup.KeptSince(layout.Retention{Ms: test.ms, Bytes: test.limit}, test.bytes, time.UnixMilli(now))
		if got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}
