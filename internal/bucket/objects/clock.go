package objects

import (
	"fmt"
	"time"
)

// ClockError describes how the local clock differs from the time of a service.
func ClockError(service time.Time) error {
	ahead := time.Since(service).Round(time.Second)
	direction := "ahead of"
	if ahead < 0 {
		direction = "behind"
	}
	return fmt.Errorf("the clock of this machine is %v %s the bucket's: set the clock that is wrong, for example with NTP", ahead.Abs(), direction)
}
