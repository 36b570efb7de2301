package cli

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// TestUnmountOutlastsRefresh has a mount that is busy for a while, as it is during a slow refresh of klogfs top.
func TestUnmountOutlastsRefresh(t *testing.T) {
	for busy, want := range map[time.Duration]error{time.Second: nil, time.Minute: syscall.EBUSY} {
		fixture.Synctest(t, func(t *testing.T) {
			start := time.Now()
			err := whileBusy(func() error {
				if time.Since(start) < busy {
					return syscall.EBUSY
				}
				return nil
			})
			if !errors.Is(err, want) {
				t.Errorf("a mount that is busy for %v: %v, want %v", busy, err, want)
			}
		})
	}
}
